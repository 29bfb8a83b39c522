/** Tells proxies when the route of a service changes. */
import type { Route } from '../../../../protocol/network/routes.ts'
import { holdersOf, type RouteHolders } from '../../../../src/workloads/route-claims.ts'
import { portClaim } from '../../../../src/workloads/traffic.ts'
import { publishEvent } from '../../core/requests.ts'
import type { Workload } from '../../core/workload.ts'
import type { ServicesState } from '../state.ts'
import { ServiceWorkload, servicesOf } from '../workload.ts'
import { tlsOf } from './certificates.ts'
import { routeOf } from './traffic.ts'

export function routeHolders(state: ServicesState): RouteHolders {
  state.routeHolders ??= holdersOf(servicesOf(state).values())
  return state.routeHolders
}

export function isRoutedPort(state: ServicesState, listen: number): boolean {
  const holders = routeHolders(state)
  return (['tcp', 'udp'] as const).some((kind) => holders.has(portClaim({ kind, listen })))
}

/** Call this when a route is added, changed or removed: a shadowed one may take its place. */
export function reassignRoutes(state: ServicesState): void {
  state.routeHolders = undefined
  state.cx.after('reassign routes', 0, () => {
    for (const workload of state.workloads.values()) publishRoute(state, workload)
  })
}

/** Publishes the route if it has changed. */
export function publishRoute(state: ServicesState, workload: Workload): void {
  if (!(workload instanceof ServiceWorkload)) return
  const { name } = workload.document
  const before = state.routes.get(name)
  const route = routeOf(workload.document, before?.revision ?? 0, routeHolders(state), (each) =>
    tlsOf(state, name, each),
  )
  if (route === undefined) return void forgetRoute(state, name)
  if (before !== undefined && JSON.stringify(route) === JSON.stringify(before)) return
  const changed: Route = { ...route, revision: nextRevision(state, before) }
  state.routes.set(name, changed)
  publishEvent(state, { type: 'ROUTE_CHANGED', route_changed: { route: changed } })
}

export function forgetRoute(state: ServicesState, service: string): void {
  const before = state.routes.get(service)
  if (before === undefined) return
  state.routes.delete(service)
  const route_removed = { service, revision: nextRevision(state, before) }
  publishEvent(state, { type: 'ROUTE_REMOVED', route_removed })
}

/** Based on the clock, so that a new leader continues above the revisions of the last one. */
function nextRevision({ cx }: ServicesState, before: Route | undefined): number {
  return Math.max(Math.floor(cx.now()), (before?.revision ?? 0) + 1)
}
