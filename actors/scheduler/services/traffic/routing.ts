/** Tells proxies when the route of a service changes. */
import { encode } from '../../../../protocol/codec.ts'
import type { Route, ShadowedRoute, WorkEvent } from '../../../../protocol/routes.ts'
import { subjects } from '../../../../protocol/subjects.ts'
import { portClaim, type Routed } from '../../../../src/workloads/traffic.ts'
import type { Workload } from '../../core/workload.ts'
import type { SchedulerState } from '../../state.ts'
import type { Service } from '../service.ts'
import { ServiceWorkload, servicePrefix } from '../workload.ts'
import { tlsOf } from './certificates.ts'
import { claimsOfService, holdersOf, type RouteHolders, shadowedClaims } from './route-claims.ts'
import { routeOf } from './traffic.ts'

/** All services, by name. */
export function servicesOf({ workloads }: SchedulerState): Map<string, Service> {
  const services = [...workloads.values()].filter((each) => each instanceof ServiceWorkload)
  return new Map(services.map(({ document }) => [document.name, document]))
}

export function routeHolders(state: SchedulerState): RouteHolders {
  state.routeHolders ??= holdersOf(servicesOf(state).values())
  return state.routeHolders
}

export function isRoutedPort(state: SchedulerState, listen: number): boolean {
  const holders = routeHolders(state)
  return (['tcp', 'udp'] as const).some((kind) => holders.has(portClaim({ kind, listen })))
}

/** The claims that a document adds to the route of a service, and that other services hold. */
export function newShadowedClaims(
  state: SchedulerState,
  name: string,
  document: Routed,
): ShadowedRoute[] {
  const present = state.workloads.get(servicePrefix + name)
  const before =
    present instanceof ServiceWorkload ? claimsOfService(present.document.document) : []
  return shadowedClaims(name, document, routeHolders(state)).filter(
    ({ at }) => !before.includes(at),
  )
}

/** Call this when a route is added, changed or removed: a shadowed one may take its place. */
export function reassignRoutes(state: SchedulerState): void {
  state.routeHolders = undefined
  state.cx.after('reassign routes', 0, () => {
    for (const workload of state.workloads.values()) publishRoute(state, workload)
  })
}

/** Publishes the route if it has changed. */
export function publishRoute(state: SchedulerState, workload: Workload): void {
  if (!(workload instanceof ServiceWorkload)) return
  const { name } = workload.document
  const before = state.routes.get(name)
  const route = routeOf(workload.document, before?.revision ?? 0, routeHolders(state), (each) =>
    tlsOf(state, name, each),
  )
  if (route === undefined) {
    forgetRoute(state, name)
    return
  }
  if (before !== undefined && JSON.stringify(route) === JSON.stringify(before)) return
  const changed: Route = { ...route, revision: nextRevision(state, before) }
  state.routes.set(name, changed)
  publish(state, { type: 'ROUTE_CHANGED', route_changed: { route: changed } })
}

export function forgetRoute(state: SchedulerState, service: string): void {
  const before = state.routes.get(service)
  if (before === undefined) return
  state.routes.delete(service)
  const route_removed = { service, revision: nextRevision(state, before) }
  publish(state, { type: 'ROUTE_REMOVED', route_removed })
}

/** Based on the clock, so that a new leader continues above the revisions of the last one. */
function nextRevision({ cx }: SchedulerState, before: Route | undefined): number {
  return Math.max(Math.floor(cx.now()), (before?.revision ?? 0) + 1)
}

function publish({ cx }: SchedulerState, event: WorkEvent): void {
  cx.publish(subjects(cx.cluster).workEvent, encode(event))
}
