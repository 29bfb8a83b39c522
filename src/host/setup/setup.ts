/** What `meseta init` and `meseta join` check before they change anything, and what they write. */
import { dirname, sep } from 'node:path'
import Type from 'typebox'
import { type Admission, hostNamePattern, serverPortMax } from '../../../protocol/hosts/servers.ts'
import {
  givenPreemption,
  type PreemptionOptions,
  preemptionOverrides,
} from '../../../protocol/master/preemption.ts'
import { CommandError, usage } from '../../base/command-error.ts'
import { hostPortText, parseHostPort } from '../../base/input/address.ts'
import { settingIn } from '../../security/broker/configuration.ts'
import {
  adminName,
  agentName,
  clientPort,
  defaultPort,
  isLoopback,
  proxyName,
  routePort,
} from '../../security/servers/server.ts'
import { parseShared } from '../../security/servers/shared-authority.ts'
import { confirmed } from '../../settings/shared-settings.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { askDaemon, socketOf } from '../files/control.ts'
import type { Host, ServerFile } from '../files/host.ts'
import { requireOriginal } from '../files/identity.ts'
import { configured } from '../files/programs.ts'
import { proxySettings, saveProxyLogin } from '../files/proxy.ts'
import { retirementOf } from '../files/retirement.ts'

/** So that the output of one task cannot fill the disk of a new agent. */
const taskOutputMb = 50

export const setupSettings = {
  name: Type.String({
    description: 'name of this host in the cluster (default: its host name, up to the first dot)',
    default: '',
    placeholder: 'NAME',
  }),
  address: Type.String({
    description:
      'IP address or host name by which the other hosts reach this server (default: detected)',
    default: '',
    placeholder: 'ADDRESS',
  }),
  port: Type.Integer({
    description: 'first of the three ports of this server',
    default: defaultPort,
    minimum: 1,
    maximum: serverPortMax,
    placeholder: 'PORT',
  }),
  agent: Type.Boolean({ description: 'run an agent on this server, too', default: true }),
  ...proxySettings,
  ...preemptionOverrides,
}

/**
 * Stores the given options of preemption for the host's master.
 * @param wasServer its master may be running with the former ones
 */
export function savePreemption(
  host: Host,
  options: PreemptionOptions,
  wasServer: boolean,
  { note }: Terminal,
): void {
  const isChanged = host.configureMaster(Object.fromEntries(givenPreemption(options)))
  if (isChanged && wasServer)
    note(`The options of preemption are now in ${host.config}. Restart this server to apply them.`)
}

/** @throws CommandError USAGE */
export function nameOf(host: Host, given: string): string {
  const [label = ''] = host.ports.machine.hostname().split('.')
  const taken = host.ports.files.exists(host.takenName)
    ? host.ports.files.read(host.takenName).trim()
    : undefined
  if (given === taken)
    throw usage(
      `--name: this machine was a copy of ${given}, and must not take its name`,
      `Choose another. If the original has left the cluster, delete ${host.takenName}.`,
    )
  const usual = label.replaceAll(/[^\w-]/g, '-').slice(0, 50)
  const free = usual === taken ? `${usual.slice(0, 45)}-${host.ports.entropy.hex(2)}` : usual
  const name = given || host.file?.name || free
  if (new RegExp(hostNamePattern).test(name)) return name
  throw usage(
    `--name: must be at most 50 letters, digits, "-" and "_", not ${JSON.stringify(name)}`,
  )
}

/**
 * Checks that the host may be set up for the cluster with this pin.
 * @param pin undefined for a new cluster
 * @throws CommandError USAGE, CONFLICT
 */
export function checkHost(
  host: Host,
  pin: string | undefined,
  options: { readonly yes: boolean; readonly agent: boolean },
): void {
  socketOf(host)
  requireOriginal(host)
  // Servers and tasks run as other users. Secret files get a stricter mode of their own.
  process.umask(0o022)
  for (const directory of [host.directory, dirname(host.config)]) {
    try {
      host.ports.machine.makeWritable(directory)
    } catch (error) {
      throw usage(
        `cannot write to ${directory}: ${(error as Error).message}`,
        'Run the command as root, or name another directory with --dir.',
      )
    }
  }
  const { file, server } = host
  const isOfAnother = file !== undefined && host.ports.certificates.pinOf(file.certificate) !== pin
  if (isOfAnother && server !== undefined) throw ofAnotherCluster(host)
  if (server === undefined && file?.agent && !options.agent)
    throw new CommandError(
      'CONFLICT',
      '--no-agent: this host already runs an agent',
      'Leave the option out. To keep tasks off the host: meseta agent drain',
    )
  if (isOfAnother && file.agent)
    confirmed(
      options,
      `this host's agent leaves the cluster ${file.cluster} for one with other keys, and takes its tasks and volumes along`,
    )
  const config = host.configText
  const [url, login] = ['nats_url', 'nats_credentials'].map((key) =>
    settingIn(config, undefined, key),
  )
  if ((url ?? login) !== undefined && !String(login).startsWith(host.directory + sep))
    confirmed(options, `this replaces the broker and the login that ${host.config} names`)
}

export function ofAnotherCluster(host: Host): CommandError {
  return new CommandError(
    'CONFLICT',
    `this host is a server of another cluster, ${host.file?.cluster}`,
    `Remove it with "meseta server rm". If that cluster is gone, was restored from a backup or has removed it, stop the daemon and delete ${host.path('server')}. If only the keys were replaced, join with the token of a server and --yes.`,
  )
}

/** @throws CommandError NOT_FOUND, CONFLICT */
export async function checkServerNeeds(
  host: Host,
  { port, start }: { readonly port: number; readonly start: boolean },
): Promise<void> {
  const { machine, programs } = host.ports
  const missing = [
    ...(programs.findBroker() === undefined ? ['nats-server'] : []),
    ...(machine.isInstalled('setpriv') ? [] : ['util-linux']),
  ]
  if (missing.length > 0)
    throw new CommandError(
      'NOT_FOUND',
      `a server needs ${missing.join(' and ')}`,
      `Install it, as with "apt-get install ${missing.join(' ')}".`,
    )
  const place = { address: '', port }
  for (const each of [port, clientPort(place), routePort(place)]) {
    // The daemon gives up the port of a retired server.
    if (each === retirementOf(host)?.server.port && (await askDaemon(host, 'status'))) continue
    const taken = await host.ports.machine.portTaken(each)
    if (taken !== undefined)
      throw new CommandError('CONFLICT', taken, 'Free it, or choose other ports with --port.')
  }
  // A host that starts later may get other settings first.
  if (start) await checkGatewayPort(host)
}

/** @throws CommandError CONFLICT */
async function checkGatewayPort(host: Host): Promise<void> {
  const listen = parseHostPort(String(configured(host, 'gateway', 'listen') ?? '127.0.0.1:5050'))
  // The port is tried on 127.0.0.1, which says nothing about another address.
  if (listen === undefined || !['127.0.0.1', '0.0.0.0', '::'].includes(listen.host)) return
  const taken = await host.ports.machine.portTaken(listen.port)
  if (taken !== undefined)
    throw new CommandError(
      'CONFLICT',
      `the gateway cannot listen: ${taken}`,
      `Free it, or set listen = "${hostPortText(listen.host, 'PORT')}" under [gateway] in ${host.config}.`,
    )
}

/** Other servers could not reach one on loopback, nor could it follow them. */
export function checkReachable(address: string, of: string): void {
  if (isLoopback(address) && !isLoopback(of))
    throw usage(`--address: the server at ${of} cannot reach ${address}`)
}

/** Writes the files of a host. It counts as a server only when the last one is written. */
export function saveHost(
  host: Host,
  { name, certificate }: { readonly name: string; readonly certificate: string },
  { cluster, list, agent_credentials: agent, proxy_credentials: proxy, server }: Admission,
  stage: ServerFile['stage'],
): void {
  host.ports.files.makeDirectory(host.directory)
  // Earlier hosts of this name may have moved.
  const logins = [agentName(name), proxyName(name), ...(server ? [adminName(server)] : [])]
  const moves = logins.map((login) => list.moves?.[login] ?? 0)
  const own = host.record?.moves ?? 0
  host.bindToMachine({ moves: Math.max(own, ...moves), stage: undefined })
  if (proxy !== undefined) saveProxyLogin(host, proxy)
  if (agent !== undefined) host.ports.files.write(host.agentCredentials, agent, 0o600)
  host.saveList(list)
  const isNewAgent = agent !== undefined && !host.file?.agent
  host.saveFile({
    ...host.file,
    ...(isNewAgent && { task_output_max: taskOutputMb }),
    name,
    cluster,
    certificate,
    agent: agent !== undefined,
  })
  if (server !== undefined) {
    const shared = parseShared(server.authority)
    host.saveShared(shared)
    const own = shared.servers.find(({ id }) => id === server.id)!
    // A repeated command leaves a server alone, so the settings must be there first.
    host.writeConfig(own)
    host.saveServer({ ...own, stage })
  }
  host.writeConfig()
}

/** @throws CommandError CONFLICT if the options ask for another server than the host already is */
export function refuseChanges(
  server: ServerFile,
  options: { readonly name: string; readonly address: string },
): void {
  const key = (['name', 'address'] as const).find(
    (each) => options[each] !== '' && options[each] !== server[each],
  )
  if (key !== undefined)
    throw new CommandError(
      'CONFLICT',
      `this host already is a server with the ${key} ${server[key]}`,
      key === 'address'
        ? `To change that: meseta init --address ${options.address}`
        : 'To change that, remove it with "meseta server rm", and let it join again.',
    )
}

/** The flags that ask a present server for what it cannot change. */
export function flagsAgainstServer(
  { file, server }: Host,
  wanted: { readonly cluster?: string; readonly port: number; readonly agent: boolean },
): string[] {
  return [
    ...(wanted.cluster === file?.cluster ? [] : ['--cluster']),
    ...(wanted.port === server?.port ? [] : ['--port']),
    ...(wanted.agent === file?.agent ? [] : ['--agent']),
  ]
}
