/**
 * The host names and ports that the members of a team may route. Proxies prefer a more exact host
 * name and a longer path, so such a route takes requests away from another team, and a wildcard
 * catches those for names that it does not own. Only what a call adds is checked.
 */
import type { WorkCall } from '../../../protocol/work/index.ts'
import { normalizedPath } from '../../../src/base/input/url-path.ts'
import { defaultPorts, portRanges, type RangeList } from '../../../src/resources/index.ts'
import type { Acls } from '../../../src/security/acl/index.ts'
import { teamOfName } from '../../../src/security/acl/team-shares.ts'
import {
  hostClaim,
  portClaim,
  type RouteDocument,
  type Routed,
  routesOf,
} from '../../../src/workloads/traffic.ts'
import type { ClusterSurvey } from '../core/survey.ts'
import { type Service, versionOf } from '../services/service.ts'
import type { ServicesState } from '../services/state.ts'
import { sharedPorts } from '../services/traffic/unserved.ts'
import { revertTarget } from '../services/updates/versions.ts'
import { serviceOf, servicesOf } from '../services/workload.ts'
import type { Caller } from './handlers.ts'
import { documentsOf } from './namespaces.ts'

const ALL = '*'
/** The usual ports that proxies share among hosts. A route that listens there is for all of them. */
export const SHARED_PORTS = [80, 443, 5080, 5443, 8000, 8443]
/**
 * The SSH port, and the usual ports of brokers, servers and gateways. A proxy on the same host
 * would take such a port while its owner restarts, and give its traffic to the team.
 */
const HOST_PORTS = [22, 4222, 4322, 4323, 4324, 5050, 5051, 6222]
/** So that one team cannot claim all ports of the proxies. */
const PORTS_MAX = 100

export type Reached = Routed & { readonly aliases?: readonly string[] | undefined }

/** What a team has been given, and what others have. All in lower case. */
interface Claims {
  readonly team: string
  /** False for a team from a file, which has no settings. */
  readonly hasSettings: boolean
  readonly shared: readonly number[]
  readonly granted: readonly string[]
  readonly grantedToOthers: readonly string[]
  readonly routedByOthers: readonly string[]
  /** The hosts of roles without a team, which only an administrator or an operator can have routed. */
  readonly routedOutside: readonly string[]
}

/**
 * What the call may not do, as the end of "NAME may not ..."; undefined if its routes are allowed.
 * @param isOwn whether the caller may use the role of a full name
 */
export function foreignHostIn(
  state: ServicesState,
  { acls, reservedPorts = [] }: Caller,
  call: WorkCall,
  isOwn: (name: string) => boolean,
): string | undefined {
  if (call.type !== 'APPLY_WORK' && call.type !== 'REVERT_SERVICE') return undefined
  const services = servicesOf(state)
  const wanted = wantedBy(state, call)
  const teamOf = (name: string) => teamOfName(state, acls, name)
  const others = [...services.values()].filter(({ name }) => !isOwn(name))
  const shared = [...SHARED_PORTS, ...sharedPorts(state)]
  const hostsIn = (all: readonly Service[]) =>
    all.flatMap(routedBy).flatMap((document) => hostsOf(document, shared).map(({ host }) => host))
  for (const team of new Set(Object.keys(wanted).map(teamOf))) {
    const isAbove = (role: string) => `${team}/`.startsWith(`${role}/`)
    const claims: Claims = {
      team: team ?? '',
      hasSettings: acls.teamRoles.get(team ?? '') !== undefined,
      shared,
      granted: grantsTo(acls, isAbove),
      grantedToOthers: grantsTo(acls, (role) => !isAbove(role)).filter((host) => host !== ALL),
      routedByOthers: hostsIn(others),
      routedOutside: hostsIn(others.filter(({ name }) => teamOf(name) === undefined)),
    }
    const isOfTeam = ([name]: readonly [string, unknown]) => teamOf(name) === team
    const before = new Map<string, Routed | undefined>(
      [...services].filter(isOfTeam).map(([name, { document }]) => [name, document]),
    )
    const changed = Object.entries(wanted).filter(isOfTeam)
    const after = new Map([...before, ...changed])
    for (const [name, document] of changed) {
      const refusal =
        refusalOfHosts(claims, before.get(name), document) ??
        refusalOfPorts(state, newPorts(before.get(name), document), reservedPorts)
      if (refusal !== undefined) return refusal
    }
    const known = new Set(partlyRouted(claims, before.values()))
    const partial = partlyRouted(claims, after.values()).find((host) => !known.has(host))
    if (partial !== undefined)
      return `route only some paths of ${partial}, because a wildcard of another team would get the others. Also route its path /`
    const ports = portsIn(after.values())
    if (ports > Math.max(PORTS_MAX, portsIn(before.values())))
      return `route more than ${PORTS_MAX} ports of the proxies in one team`
  }
  return undefined
}

export function grantsTo(acls: Acls, isMeant: (role: string) => boolean): string[] {
  return [...acls.teamRoles].flatMap(([role, team]) =>
    isMeant(role) ? (team?.hosts ?? []).map((host) => host.toLowerCase().replace(/\.$/, '')) : [],
  )
}

/** An update that fails brings the former routes back, and no call is checked then. */
export function routedBy(service: Service): Array<Reached | undefined> {
  const from = service.update?.from
  return [service.document, from === undefined ? undefined : versionOf(service, from)?.settings]
}

/** The hosts that lack the path `/`, below a wildcard that another team has been granted. */
function partlyRouted(
  { shared, grantedToOthers }: Claims,
  documents: Iterable<Routed | undefined>,
): string[] {
  const routed = [...documents].flatMap((document) => hostsOf(document, shared))
  const whole = routed.filter(({ host, claim }) => claim === hostClaim(host, '/'))
  const exact = new Set(whole.map(({ host }) => host))
  const wildcards = [...exact].filter((host) => host.startsWith('*'))
  return routed
    .map(({ host }) => host)
    .filter((host) => !grantedToOthers.includes(host) && !exact.has(host))
    .filter((host) => closestMatch(grantedToOthers, host) > closestMatch(wildcards, host))
}

/** Whether `foreignHostIn` needs a survey of the agents. */
export function addsPorts(state: ServicesState, call: WorkCall): boolean {
  return Object.entries(wantedBy(state, call)).some(
    ([name, each]) => newPorts(serviceOf(state, name)?.document.document, each).length > 0,
  )
}

function refusalOfPorts(
  state: ServicesState,
  routes: readonly RouteDocument[],
  reservedPorts: readonly number[],
): string | undefined {
  const shared = [...sharedPorts(state)]
  const survey = state.placement.surveyor.last
  for (const { kind, listen: port = 0 } of routes) {
    if (kind !== 'udp' && (HOST_PORTS.includes(port) || reservedPorts.includes(port)))
      return `route the port ${port}, which the hosts need for themselves`
    // Proxies have it already, and a grant decides.
    if (kind !== 'udp' && shared.includes(port)) continue
    if (survey === undefined) return `route the port ${port} until a master has listed the agents`
    // A proxy on an agent's host would take it from an instance that restarts, and get its requests.
    const range = portsOfAgents(survey).find(({ begin, end }) => begin <= port && port <= end)
    if (range !== undefined)
      return `route the port ${port}, because agents give the ports ${range.begin}-${range.end} to tasks`
  }
  return undefined
}

function refusalOfHosts(
  claims: Claims,
  before: Routed | undefined,
  after: Routed | undefined,
): string | undefined {
  const present = hostsOf(before, claims.shared)
  const presentClaims = new Set(present.map(({ claim }) => claim))
  const presentHosts = new Set(present.map(({ host }) => host))
  for (const { host, claim, words } of hostsOf(after, claims.shared)) {
    if (presentClaims.has(claim)) continue
    // A shared port gets only the requests that no other route matches, so it blocks nobody.
    if (claim.startsWith('port ') && !claims.hasSettings) continue
    const reason = reasonAgainst(claims, host, !presentHosts.has(host))
    if (reason !== undefined) return `route ${words}${reason}`
  }
  return undefined
}

/** @param isNew false: the service has a route with this host, and another path */
function reasonAgainst(claims: Claims, host: string, isNew: boolean): string | undefined {
  const { team, granted, grantedToOthers, routedByOthers, routedOutside } = claims
  const own = closestMatch(granted, host)
  const inUse = ', which a service of another role uses'
  // Teams that were both given a name share it, each with paths of its own.
  if (granted.includes(host)) return undefined
  if (closestMatch(grantedToOthers, host) > own) return ', which belongs to another team'
  if (host !== ALL && routedByOthers.includes(host)) return inUse
  if (!isNew) return undefined
  const wildcards = routedOutside.filter((each) => each !== ALL)
  if (closestMatch(wildcards, host) > own) return inUse
  if (!host.startsWith('*') || own > 0) return undefined
  const verb = claims.hasSettings ? 'set' : 'add'
  return `. Route exact host names, or ask an administrator for "meseta team ${verb} ${team} --hosts '+${host}'"`
}

/** How exact the best pattern is that covers a name or a pattern; 0 if none does. */
export function closestMatch(patterns: readonly string[], host: string): number {
  let best = 0
  for (const pattern of patterns) {
    if (pattern === host) return Number.POSITIVE_INFINITY
    if (pattern === ALL || (pattern.startsWith('*.') && host.endsWith(pattern.slice(1))))
      best = Math.max(best, pattern.length)
  }
  return best
}

export function wantedBy(
  state: ServicesState,
  call: WorkCall,
): Readonly<Record<string, Reached | undefined>> {
  if (call.type === 'APPLY_WORK') return documentsOf(call).service
  if (call.type !== 'REVERT_SERVICE') return {}
  const { name, version } = call.revert_service
  const service = serviceOf(state, name)?.document
  return { [name]: service && revertTarget(service, version)?.settings }
}

export function hostsOf(document: Routed | undefined, shared: readonly number[]) {
  return routesOf(document).flatMap((route) => {
    const { kind, listen = 0, hosts, path } = route
    const names = hosts.length === 0 && path !== '/' ? [ALL] : hosts
    const named = names.map((name) => ({
      host: name.toLowerCase(),
      path: normalizedPath(path),
      claim: hostClaim(name, path),
      words: name === ALL ? `${path} for all hosts` : name.toLowerCase(),
    }))
    if (kind === 'udp' || !shared.includes(listen)) return named
    const words = `the port ${listen}, which proxies share among all hosts`
    return [...named, { host: ALL, path: '/', claim: portClaim(route), words }]
  })
}

function newPorts(before: Routed | undefined, after: Routed | undefined): RouteDocument[] {
  const present = new Set(routesOf(before).map(portClaim))
  return routesOf(after).filter(
    (each) => each.listen !== undefined && !present.has(portClaim(each)),
  )
}

function portsIn(documents: Iterable<Routed | undefined>): number {
  const routes = [...documents].flatMap((each) => routesOf(each))
  return new Set(routes.filter(({ listen }) => listen !== undefined).map(portClaim)).size
}

/** Agents that are unreachable, or join later, most likely have the default ports. */
function portsOfAgents({ registered, awaited }: ClusterSurvey): RangeList {
  const all = new Set([
    ...registered.flatMap(({ total_resources = [] }) => total_resources),
    ...awaited.flatMap(({ resources = [] }) => resources),
    defaultPorts,
  ])
  return portRanges([...all])
}
