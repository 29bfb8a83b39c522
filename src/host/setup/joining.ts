/** How a host gets its logins or new keys from a server, for `meseta join`. */

import type { Admission, JoinRequest } from '../../../protocol/hosts/servers.ts'
import { isLater, serverPaths } from '../../../protocol/hosts/servers.ts'
import { preemptionFlags } from '../../../protocol/master/preemption.ts'
import { CommandError, codeOf, usage } from '../../base/command-error.ts'
import { refuseOldNodes } from '../../cluster/old-nodes.ts'
import { parseJoinToken } from '../../security/servers/join-tokens.ts'
import { pinsOf } from '../../security/servers/replacement.ts'
import type { Address } from '../../security/servers/server.ts'
import { addressText, defaultPort, placesOf } from '../../security/servers/server.ts'
import { parseShared } from '../../security/servers/shared-authority.ts'
import type { Sources, Values } from '../../settings/settings.ts'
import type { yesSetting } from '../../settings/shared-settings.ts'
import type { Terminal } from '../../terminal/terminal.ts'
import { version as release } from '../../version.ts'
import { damageOf, isBrokenServer, requireWhole } from '../files/damage.ts'
import type { Host } from '../files/host.ts'
import { isLost } from '../files/loss.ts'
import { asksForProxy } from '../files/proxy.ts'
import { callServer, listOf, meetServer } from '../files/requests.ts'
import { retireIfReplaced } from '../files/retired-server.ts'
import { moveToRemoved, retirementOf } from '../files/retirement.ts'
import { checkAddress, parseServers } from './addresses.ts'
import { stopDaemon, stopLine } from './launch.ts'
import { requireAnnounced } from './obstacles.ts'
import {
  checkHost,
  checkReachable,
  checkServerNeeds,
  nameOf,
  ofAnotherCluster,
  refuseChanges,
  saveHost,
  type setupSettings,
} from './setup.ts'

export type Joining = Values<typeof setupSettings & typeof yesSetting> & {
  readonly replace: string
  readonly start: boolean
}

const wholeLine = 'Copy the whole line that "meseta init" or "meseta join-token create" printed.'

/** A change of members may come first. */
const admissionTimeoutMs = 180_000

/** Gets the host's logins from a server, and saves them. */
export async function enrol(
  host: Host,
  text: string,
  servers: string,
  given: Joining,
  sources: Sources,
  { note }: Terminal,
): Promise<void> {
  const token = parseJoinToken(text)
  if (!token.ok) throw usage(token.error, wholeLine)
  const { role, pin } = token.value
  const addresses = parseServers(servers, wholeLine)
  if (addresses.length === 0) throw usage('the address of a server is missing', wholeLine)
  const name = nameOf(host, given.name)
  if (role === 'agent' && (!given.agent || given.replace !== '' || given.address !== ''))
    throw usage('--address, --no-agent and --replace need the token of a server')
  if (role === 'agent' && preemptionFlags(given).length > 0)
    throw usage('--preemption and its grace periods need the token of a server')
  const isBroken = isBrokenServer(host)
  if (isBroken && given.replace === '') requireWhole(host)
  if (!isBroken) await retireIfReplaced(host, addresses)
  const options = role === 'server' ? withFormerSettings(host, given, sources) : given
  const present = isBroken ? undefined : host.server
  if (role === 'server' && options.yes && present && pinsOf(host.shared, host.ports)[0] !== pin)
    return fetchNewKeys(host, text, await meetAny(host, addresses, pin))
  checkHost(host, pin, options)
  const { file } = host
  if (present !== undefined) {
    refuseChanges(present, {
      ...options,
      address: options.address && checkAddress(options.address),
    })
    await refuseRemoved(host, addresses, pin)
  }
  // The command is repeated. With an agent's token, a server gets a new login for its agent.
  if (present !== undefined && role === 'server') return
  // A daemon that has started before the damage still has the name and the ports.
  if (isBroken || (file === undefined && damageOf(host) !== undefined)) {
    await meetAny(host, addresses, pin)
    await stopDaemon(host)
  }
  if (role === 'server') await checkServerNeeds(host, options)

  const { server, ca, localAddress } = await meetAny(host, addresses, pin)
  const told = await listOf(host, server, { ca })
  if (told)
    refuseOldNodes([{ node: `the server at ${addressText(server)}`, version: told.release }])
  if (given.start) await requireAnnounced(host, server, told?.servers ?? [])
  const address =
    role === 'server'
      ? checkAddress(options.address || host.ports.machine.lastingInPlaceOf(localAddress))
      : undefined
  if (address !== undefined) checkReachable(address, server.address)
  const { port, replace } = options
  // A server issues the login of its proxy itself.
  const asked = asksForProxy(options)
  const needsProxy = role === 'agent' && present === undefined && (asked ?? file?.proxy)
  // The proxy of a lost host has no login to keep.
  const wish = asked || isLost(host) ? 'asked' : 'kept'
  const list =
    file && host.ports.certificates.pinOf(file.certificate) === pin ? host.list : undefined
  // Another host may have taken the name of a lost one.
  const holdsName = file?.agent && file.name === name && !isLost(host)
  const body: JoinRequest = {
    token: text,
    name,
    release,
    ...(list && { known: { generation: list.generation ?? 0, servers: placesOf(list.servers) } }),
    ...(options.agent && { agent: holdsName ? 'again' : 'new' }),
    ...(needsProxy && { proxy: wish }),
    ...(address !== undefined && { server: { address, port, ...(replace !== '' && { replace }) } }),
  }
  const admission = await askToJoin(host, { server, ca }, body)
  if (needsProxy && admission.proxy_credentials === undefined)
    note(
      'This token admits no proxies, so the proxy keeps its login. After a restore or new keys, join again with the line from: meseta join-token create agent --proxy',
    )
  // Only now, because its replicas may be the last copy of the cluster.
  if (isBroken) setAside(host)
  saveHost(host, { name, certificate: ca }, admission, 'joining')
}

/** The printed line has no options, so a retired or broken server keeps those that are not given. */
function withFormerSettings(host: Host, given: Joining, { flags }: Sources): Joining {
  const server = isBrokenServer(host) ? host.server : retirementOf(host)?.server
  if (server === undefined) return given
  return {
    ...given,
    ...(given.port === defaultPort && !flags.has('--port') && { port: server.port }),
    ...(host.file?.agent === false && !flags.has('--agent') && { agent: false }),
  }
}

function setAside(host: Host): void {
  moveToRemoved(host, host.path('server'), host.server ?? { id: host.ports.entropy.hex(4) })
}

interface Met {
  readonly server: Address
  readonly ca: string
}

function askToJoin(host: Host, { server, ca }: Met, body: JoinRequest): Promise<Admission> {
  const call = { method: 'POST', path: serverPaths.join, body } as const
  return callServer<Admission>(host, server, { ca }, { ...call, timeoutMs: admissionTimeoutMs })
}

/** For a server whose cluster has replaced its keys. It keeps its id and its replicas. */
async function fetchNewKeys(host: Host, token: string, met: Met): Promise<void> {
  const { id, name } = host.requireServer()
  const returning = { id, pins: pinsOf(host.shared, host.ports) }
  const { server } = await askToJoin(host, met, { token, name, release, returning })
  if (server === undefined) throw ofAnotherCluster(host)
  host.saveNext(parseShared(server.authority))
}

/** A server does not learn of its removal if it is off until all others that it knows are gone. */
async function refuseRemoved(host: Host, servers: readonly Address[], pin: string): Promise<void> {
  const { id, name } = host.requireServer()
  const met = await meetAny(host, servers, pin).catch(() => undefined)
  const list = met && (await listOf(host, met.server, { ca: met.ca }))
  if (!list || isLater(host.shared, list) || list.servers.some((each) => each.id === id)) return
  throw new CommandError(
    'CONFLICT',
    `the server ${name} was removed from the cluster, and this host still has its files`,
    `Stop it with "${stopLine(host)}", delete ${host.path('server')}, and repeat the command.`,
  )
}

/** The first server that answers and belongs to the token's cluster. */
async function meetAny(host: Host, servers: readonly Address[], pin: string) {
  try {
    return await Promise.any(
      servers.map(async (server) => ({ server, ...(await meetServer(host, server, pin)) })),
    )
  } catch (error) {
    const { errors } = error as AggregateError
    throw errors.find((each) => codeOf(each) === 'DENIED') ?? errors[0]
  }
}
