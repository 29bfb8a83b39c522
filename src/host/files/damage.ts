/**
 * Files of a host that are missing or empty, as after a check of its disk. A server writes most of them
 * again from its keys. For the others, the error names the file and the command that replaces it.
 */
import { attempt } from '../../base/attempt.ts'
import { CommandError } from '../../base/command-error.ts'
import { claimsOf } from '../../security/broker/tokens.ts'
import { agentName } from '../../security/servers/server.ts'
import { certificateOf, serverListOf } from '../../security/servers/shared-authority.ts'
import { dirFlag, type Host } from './host.ts'

/** Whether the host is a server that cannot run again. Call `repairFiles` first. */
export function isBrokenServer(host: Host): boolean {
  return isServer(host) && (!host.hasKeys || host.server === undefined)
}

/** A join that was interrupted has keys but no replicas, and is simply repeated. */
function isServer(host: Host): boolean {
  return host.server !== undefined || host.ports.files.exists(host.path('server', 'authority'))
}

/** Writes the files of a server that follow from its keys. */
export function repairFiles(host: Host): void {
  if (!isServer(host) || !host.hasKeys) return
  const { shared } = host
  const name = host.server?.name ?? host.file?.name
  const own = shared.servers.find((each) => each.name === name)
  if (own === undefined) return
  if (host.list === undefined) host.saveList(serverListOf(shared))
  if (host.file === undefined)
    host.saveFile({
      name: own.name,
      cluster: shared.cluster,
      certificate: certificateOf(shared),
      agent: host.ports.files.exists(host.agentCredentials),
      ...(host.ports.files.exists(host.proxyCredentials) && { proxy: true }),
    })
  // Neither stage starts new logs. Only the first server has never had to join them.
  if (host.server === undefined)
    host.saveServer({ ...own, stage: own === shared.servers[0] ? 'member' : 'joining' })
}

/** Undefined if the host has all its files, or has never joined. Call `repairFiles` first. */
export function damageOf(host: Host): CommandError | undefined {
  if (isBrokenServer(host))
    return host.lostFileError(host.hasKeys ? host.path('server', 'server.json') : undefined)
  const { file, server, agentCredentials, proxyCredentials } = host
  const { files } = host.ports
  if (file === undefined)
    return [agentCredentials, proxyCredentials].some((path) => files.exists(path))
      ? rejoinError(host, host.path('host.json'))
      : undefined
  if (file.agent && loginOfAgent(host) === undefined) return rejoinError(host, agentCredentials)
  const needsList = server === undefined && host.login !== undefined
  return needsList && host.list === undefined
    ? rejoinError(host, host.path('servers.json'))
    : undefined
}

/** @throws CommandError NEEDS_OPERATOR */
export function requireWhole(host: Host): void {
  const damage = damageOf(host)
  if (damage !== undefined) throw damage
}

function loginOfAgent({ ports, agentCredentials }: Host): string | undefined {
  return attempt(() => claimsOf(ports.files.read(agentCredentials)).name as string | undefined)
}

function rejoinError(host: Host, path: string): CommandError {
  const name = host.file === undefined && loginOfAgent(host)?.slice(agentName('').length)
  const flags = `${name ? ` --name ${name}` : ''}${dirFlag(host)}`
  const proxy = host.file?.proxy ?? host.ports.files.exists(host.proxyCredentials)
  return new CommandError(
    'NEEDS_OPERATOR',
    `${path} is missing or empty`,
    `Run "meseta join-token create agent${proxy ? ' --proxy' : ''}" on a server, and the line that it prints here${flags && `, with "${flags.trim()}"`}. The agent keeps its tasks and volumes.`,
  )
}
