/** Tells proxies when the route of a service changes. */
import { encode } from '../../../protocol/codec.ts'
import type { Route, WorkEvent } from '../../../protocol/routes.ts'
import { subjects } from '../../../protocol/subjects.ts'
import type { Desk, Work } from '../state.ts'
import { routeOf } from './traffic.ts'
import { ServiceWork } from './workload.ts'

/** Publishes the route if it has changed. */
export function tellRoute(desk: Desk, work: Work): void {
  if (!(work instanceof ServiceWork)) return
  const { name } = work.document
  const before = desk.routes.get(name)
  const route = routeOf(work.document, before?.revision ?? 0)
  if (route === undefined) {
    forgetRoute(desk, name)
    return
  }
  if (before !== undefined && JSON.stringify(route) === JSON.stringify(before)) return
  const changed: Route = { ...route, revision: nextRevision(desk, before) }
  desk.routes.set(name, changed)
  publish(desk, { type: 'ROUTE_CHANGED', route_changed: { route: changed } })
}

export function forgetRoute(desk: Desk, service: string): void {
  const before = desk.routes.get(service)
  if (before === undefined) return
  desk.routes.delete(service)
  const route_removed = { service, revision: nextRevision(desk, before) }
  publish(desk, { type: 'ROUTE_REMOVED', route_removed })
}

/** Based on the clock, so that a new leader continues above the revisions of the last one. */
function nextRevision({ cx }: Desk, before: Route | undefined): number {
  return Math.max(Math.floor(cx.now()), (before?.revision ?? 0) + 1)
}

function publish({ cx }: Desk, event: WorkEvent): void {
  cx.publish(subjects(cx.cluster).workEvent, encode(event))
}
