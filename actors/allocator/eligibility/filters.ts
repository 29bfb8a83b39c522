/**
 * A filter keeps resources that a framework has declined from being offered to it again for a
 * while. The filter blocks only offers that have nothing new. After a decline of 2 CPUs for 5 s,
 * the framework is not offered 1 or 2 CPUs of that agent, but it is offered 3 CPUs at once.
 */

import { contains } from '../../../src/resources/index.ts'
import type { Bundle } from '../bundles/bundle.ts'
import type { Agent, Filter } from '../model.ts'

const REFUSE_SECONDS_DEFAULT = 5
const REFUSE_SECONDS_MAX = 365 * 24 * 3600
/** Limit for one client and agent. Beyond this limit, the filter that ends first is dropped. */
export const FILTERS_MAX = 16

/** The duration of a filter. 0: no filter. A negative value or NaN means the default of 5 s. */
export function refusalMs(refuseSeconds: number): number {
  const seconds = refuseSeconds >= 0 ? refuseSeconds : REFUSE_SECONDS_DEFAULT
  return Math.min(seconds, REFUSE_SECONDS_MAX) * 1000
}

/**
 * Installs a filter, and drops the filters that it makes redundant. A filter of 4 CPUs until 10 s
 * replaces a filter of 2 CPUs until 8 s, but not a filter of 2 CPUs until 12 s.
 */
export function refuse(filters: Map<Agent, Filter[]>, agent: Agent, filter: Filter): void {
  const { refused, untilMs } = filter
  const others = (filters.get(agent) ?? []).filter(
    (other) => other.untilMs > untilMs || !covers(refused, other.refused),
  )
  // A new list has no spare capacity. That matters, because there may be millions of lists.
  const list = [...others, filter]
  if (list.length > FILTERS_MAX) {
    list.sort((a, b) => b.untilMs - a.untilMs)
    list.length = FILTERS_MAX
  }
  filters.set(agent, list)
}

/**
 * The end of a filter that blocks the offer in a run that was queued at `queuedMs`; undefined if no
 * filter does. A filter that ends at 5.0 s still applies to a run that was queued at 4.9 s and
 * starts at 5.1 s, so even the shortest filter affects the next run. Also deletes the agent's
 * filters once all have ended.
 */
export function refusedUntil(
  filters: Map<Agent, Filter[]>,
  agent: Agent,
  offer: Bundle,
  queuedMs: number,
): number | undefined {
  if (filters.size === 0) return undefined
  const list = filters.get(agent)
  if (list === undefined) return undefined
  let ended = 0
  for (const filter of list) {
    if (filter.untilMs < queuedMs) ended++
    else if (covers(filter.refused, offer)) return filter.untilMs
  }
  if (ended === list.length) filters.delete(agent)
  return undefined
}

/** Whether `outer` contains everything in `inner`. */
export function covers(outer: Bundle, inner: Bundle): boolean {
  if (outer.resources === inner.resources) return true
  for (let i = 0; i < inner.millis.length; i++) {
    if (inner.millis[i]! > (outer.millis[i] ?? 0)) return false
  }
  return contains(outer.resources, inner.resources)
}
