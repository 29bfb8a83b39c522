/** The command lines of a host's processes, and the user that they run as. */
import type { FileOwner } from '../../adapters/storage/sync-files.ts'
import { readConfiguration, settingIn } from '../../security/broker/configuration.ts'
import type { ChildOptions } from '../processes/child.ts'
import { type NodeArguments, startCommandLine } from '../processes/command-lines.ts'
import type { Host } from './host.ts'

/** Arguments of `setpriv`. Gateways and brokers may serve ports like 443. */
export function asUser(user: FileOwner | undefined): string[] {
  if (user === undefined) return []
  const capabilities = ['inh-caps', 'ambient-caps'].map((set) => `--${set}=+net_bind_service`)
  const ids = [`--reuid=${user.uid}`, `--regid=${user.gid}`, '--init-groups']
  return [...ids, '--no-new-privs', ...capabilities]
}

export interface NodeCommand extends NodeArguments {
  readonly natsUrl: string
  readonly credentials: string
  /** Settings of the module that the configuration file may override. */
  readonly defaults?: Readonly<Record<string, string>>
  /** Default: the daemon's user. */
  readonly user?: FileOwner | undefined
}

/** For a node that is not simply started with its command. */
export type NodeLaunch = (node: () => NodeCommand) => Pick<ChildOptions, 'command' | 'adopt'>

/** How long a proxy may take to stop. */
export const nodeStopMs = 60_000
/** More than the highest `--stop-grace-max-ms`, for which an agent may wait for its tasks. */
export const agentStopMs = 26 * 60_000

export function nodeCommand(host: Host, node: NodeCommand): string[] {
  const { module, name, natsUrl, credentials, flags, defaults = {}, user } = node
  const unset = Object.entries(defaults)
    .filter(([key]) => configured(host, module, key) === undefined)
    .map(([key, value]) => `--${key.replaceAll('_', '-')}=${value}`)
  // Named, so that a node that cannot read the file fails instead of running without its rules.
  const config = `--config=${host.config}`
  const command = startCommandLine(
    { cluster: `${host.file?.cluster}`, natsUrl, credentials, flags: [config] },
    { module, name, flags: [...flags, ...unset] },
  )
  return user === undefined ? command : ['setpriv', ...asUser(user), ...command]
}

/** The operator's value for an option of a module, if there is one. */
export function configured({ config, ports }: Host, module: string, key: string): unknown {
  try {
    const variable = ports.machine.env[`MESETA_${module}_${key}`.toUpperCase()]
    return variable ?? settingIn(readConfiguration(config, ports.files), module, key)
  } catch {
    // The node reports what is wrong with the file.
    return undefined
  }
}

export const defaultProxyListen = '0.0.0.0:80'

/** The address and port of the host's proxy. */
export function proxyListen(host: Host): string {
  return String(configured(host, 'proxy', 'listen') ?? defaultProxyListen)
}
