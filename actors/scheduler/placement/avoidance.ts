/** Keeps the tasks of jobs off the hosts where they have failed, or where everything fails. */
import { idOf } from '../data/volumes/on-agents.ts'
import { type PlacementRequest, RemainingOffer } from './fit.ts'
import { wholeOffer } from './forecast.ts'
import { placeAll } from './search.ts'
import type { PlacementState } from './state.ts'
import type { Waiter } from './waiting.ts'

/** Whether its place depends on agents that have no offer now. */
export function avoidsHosts({ failingHosts }: PlacementState, waiter: Waiter): boolean {
  const { group, role, isLasting } = waiter
  const isRetry = group.pending.some((each) => group.agentsToAvoid?.(each).length)
  return !isLasting && (isRetry || failingHosts.barred(role, group.members).size > 0)
}

/** Whether the other agents could run these tasks if they were idle. Otherwise waiting is of no use. */
export function fitsElsewhere(
  { surveyor, maintenance }: PlacementState,
  role: string,
  requests: Iterable<PlacementRequest>,
  avoided: ReadonlySet<string>,
): boolean {
  const others = (surveyor.last?.agents ?? [])
    .filter((agent) => !avoided.has(idOf(agent)) && !maintenance.has(idOf(agent)))
    .map((agent) => new RemainingOffer(wholeOffer(agent, role)))
  return Array.isArray(placeAll(requests, others))
}
