/**
 * The sources of answers for each login: calls in its name, and data without anything that it may
 * not see.
 */
import { LRUCache } from 'lru-cache'
import { failure } from '../../../protocol/errors.ts'
import {
  type Access,
  type Acls,
  type Action,
  mayOf,
  noAcls,
} from '../../../src/security/acl/index.ts'
import { loginOf } from '../../../src/security/http/index.ts'
import { askMaster } from '../cluster/ask-master.ts'
import { speaking } from '../cluster/client.ts'
import { SharedReads } from '../cluster/read-cache.ts'
import type { Services } from '../context.ts'
import { pageOf, type Route } from '../http/paths.ts'
import { CallRefused } from '../http/responses.ts'
import { JointDeployments } from '../marathon/group-deployments.ts'
import { SeenMirror } from '../mirror/seen.ts'

/** Number of logins whose results are cached. */
const viewersMax = 100

const known = new WeakMap<Services, LRUCache<string, Services>>()

/** The same services for the same login. Without logins, those of the gateway itself. */
export function inNameOf(request: Request, services: Services): Services {
  const principal = loginOf(request)?.principal
  if (principal === undefined) return services
  const viewers = known.get(services) ?? new LRUCache({ max: viewersMax })
  known.set(services, viewers)
  const cached = viewers.get(principal)
  const found =
    cached !== undefined && cached.acls === services.acls ? cached : viewer(principal, services)
  viewers.set(principal, found)
  return found
}

function viewer(principal: string, services: Services): Services {
  const { acls = noAcls, mirror } = services
  const cluster = speaking(services.cluster, principal)
  const own = { ...services, cluster, principal }
  const reads = new SharedReads(
    (call) => askMaster(call, own),
    () => cluster.clock.monotonic(),
  )
  if (!hidesAnything(acls)) return { ...own, reads }
  const seen = new SeenMirror(mirror, mayOf(...asked(own)))
  // A deployment would look finished to a login that does not see its services.
  return { ...own, reads, mirror: seen, joint: new JointDeployments() }
}

function hidesAnything({ permissive, rules }: Acls): boolean {
  return permissive === false || [...rules.keys()].some((name) => /^(view|get|access)_/.test(name))
}

/** Throws CallRefused unless the ACLs allow something that no master or agent decides. */
export function demand(
  services: Pick<Services, 'acls' | 'principal'>,
  action: Action,
  object?: string,
): void {
  const { principal } = services
  if (principal === undefined || mayOf(...asked(services))(action, object)) return
  const named = object === undefined ? { action } : { action: `${action} ${object}`, object }
  throw new CallRefused(failure('DENIED', { principal, ...named }))
}

/** Pages that need `get_endpoints`, as in Mesos, and the names that rules have for them. */
const endpoints: ReadonlyMap<string, string> = new Map([
  ['/containers', '/containers'],
  ['/files/debug', '/files/debug'],
  ['/logging/toggle', '/logging/toggle'],
  // The same values for Prometheus.
  ['/metrics', '/metrics/snapshot'],
  ['/metrics/snapshot', '/metrics/snapshot'],
  ['/monitor/statistics', '/monitor/statistics'],
])

/** Throws CallRefused if the ACLs deny the page. */
export function demandPage(services: Services, route: Route): void {
  const endpoint = endpoints.get(pageOf(route))
  if (endpoint !== undefined) demand(services, 'get_endpoints', endpoint)
}

function asked({
  acls = noAcls,
  principal,
}: Pick<Services, 'acls' | 'principal'>): Parameters<typeof mayOf> {
  // Masters treat every login of the gateway as an operator.
  const access: Access = { acls, authenticate: true }
  return [{ access }, { principal, kind: 'operator' }]
}
