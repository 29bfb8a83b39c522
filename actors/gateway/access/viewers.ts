/**
 * A context for each login. It makes calls on behalf of the login, and hides what the login may
 * not see.
 */

import { LRUCache } from 'lru-cache'
import {
  type Acls,
  type Asked,
  type May,
  mayOf,
  noAcls,
  refusalOfLogin,
} from '../../../src/security/acl/index.ts'
import { loginOf } from '../../../src/security/http/index.ts'
import { askMaster } from '../cluster/ask-master.ts'
import { clusterOnBehalfOf } from '../cluster/client.ts'
import { ReadCache } from '../cluster/read-cache.ts'
import type { GatewayContext } from '../context.ts'
import { entryOf } from '../entry-of.ts'
import { endpointOf, type Route } from '../http/paths.ts'
import { CallRefused, refused } from '../http/responses.ts'
import { GroupDeployments } from '../marathon/group-deployments.ts'
import { FilteredMirror } from '../mirror/filtered.ts'
import { withHiddenVariables } from './hidden-variables.ts'

/** Number of logins whose results are cached. */
const viewersMax = 100

const contextsByLogin = new WeakMap<GatewayContext, LRUCache<string, GatewayContext>>()

/**
 * The context of the request's login, which is cached. Without logins, the gateway's own.
 * @throws CallRefused for a member without a team
 */
export function contextForLogin(request: Request, context: GatewayContext): GatewayContext {
  const { principal, tags, readOnly = false } = loginOf(request) ?? {}
  if (principal === undefined) return context
  const refusal = refusalOfLogin(context.acls ?? noAcls, principal, tags)
  if (refusal !== undefined) throw new CallRefused(refusal)
  const viewers = entryOf(contextsByLogin, context, () => new LRUCache({ max: viewersMax }))
  // A name has no colon, and its token may be replaced with one of another kind.
  const key = `${principal}:${readOnly}`
  const cached = viewers.get(key)
  const found =
    cached !== undefined && cached.acls === context.acls
      ? cached
      : createLoginContext(principal, readOnly, context)
  viewers.set(key, found)
  return found
}

function createLoginContext(
  principal: string,
  readOnly: boolean,
  context: GatewayContext,
): GatewayContext {
  const { acls = noAcls, mirror } = context
  const shown = readOnly ? withHiddenVariables : undefined
  const cluster = clusterOnBehalfOf(context.cluster, principal, shown)
  const own = { ...context, cluster, principal }
  const reads = new ReadCache(
    (call) => askMaster(call, own),
    () => cluster.clock.monotonic(),
  )
  const seesAll = !hidesAnything(acls) && !acls.teams.has(principal)
  if (seesAll && !readOnly) return { ...own, reads }
  const filtered = new FilteredMirror(mirror, mayOfLogin(own), shown)
  if (seesAll) return { ...own, reads, mirror: filtered }
  // A deployment would look finished to a login that does not see its services.
  return { ...own, reads, mirror: filtered, groupDeployments: new GroupDeployments() }
}

function hidesAnything({ permissive, rules }: Acls): boolean {
  return permissive === false || [...rules.keys()].some((name) => /^(view|get|access)_/.test(name))
}

type Viewer = Pick<GatewayContext, 'acls' | 'principal'>

/** Whether the ACLs allow something that no master or agent decides. */
export function allows(viewer: Viewer, action: Asked, object?: string): boolean {
  return viewer.principal === undefined || mayOfLogin(viewer)(action, object)
}

/** Throws CallRefused unless the ACLs allow it. */
export function authorize(viewer: Viewer, action: Asked, object?: string): void {
  if (allows(viewer, action, object)) return
  const named = object === undefined ? { action } : { action: `${action} ${object}`, object }
  throw refused('DENIED', { principal: viewer.principal, ...named })
}

/** Endpoints that need `get_endpoints`, as in Mesos, and the names that rules have for them. */
const endpoints: ReadonlyMap<string, string> = new Map([
  ['/containers', '/containers'],
  ['/files/debug', '/files/debug'],
  ['/logging/toggle', '/logging/toggle'],
  // The same values for Prometheus.
  ['/metrics', '/metrics/snapshot'],
  ['/metrics/snapshot', '/metrics/snapshot'],
  ['/monitor/statistics', '/monitor/statistics'],
])

/** Throws CallRefused if the ACLs deny the endpoint. */
export function authorizeEndpoint(context: GatewayContext, route: Route): void {
  const endpoint = endpoints.get(endpointOf(route))
  if (endpoint !== undefined) authorize(context, 'get_endpoints', endpoint)
}

function mayOfLogin({ acls = noAcls, principal }: Viewer): May {
  // Masters treat every login of the gateway as an operator.
  return mayOf({ access: { acls, authenticate: true } }, { principal, kind: 'operator' })
}
