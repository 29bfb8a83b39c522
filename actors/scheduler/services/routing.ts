/** Tells proxies when the route of a service changes. */
import { encode } from '../../../protocol/codec.ts'
import type { Route, WorkEvent } from '../../../protocol/routes.ts'
import { subjects } from '../../../protocol/subjects.ts'
import type { SchedulerState } from '../state.ts'
import type { Workload } from '../workload.ts'
import { routeOf } from './traffic.ts'
import { ServiceWorkload } from './workload.ts'

/** Publishes the route if it has changed. */
export function publishRoute(state: SchedulerState, workload: Workload): void {
  if (!(workload instanceof ServiceWorkload)) return
  const { name } = workload.document
  const before = state.routes.get(name)
  const route = routeOf(workload.document, before?.revision ?? 0)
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
