/**
 * Decides how long a service waits for the offer of a better agent: one with fewer of the service's
 * instances.
 *
 * Offers show only a part of what is free. The rest may be on offer to another role, or in a launch
 * that is being written, or cut off because the first offer has used up the role's limit. Instances
 * never move, so a bad choice lasts. Therefore a service does not put an instance beside another
 * while the survey shows room on a better agent.
 *
 * Example: a service runs one instance on agent a, and gets an offer only of a, although b is free.
 * The service declines. After 1.5 s it asks the master for exactly the room on b (demand.ts). After
 * 3 s it gives up, and takes a.
 *
 * A waiter's *patience* is the time for which it may still wait. `Spreading` is the record of one
 * such wait.
 */

import { placesOf } from '../../../src/workloads/fit/attributes.ts'
import { countedAttributes } from '../../../src/workloads/fit/constraints.ts'
import { ownStorage } from '../../../src/workloads/storage.ts'
import type { TaskGroup } from '../core/groups.ts'
import { topRoleOf } from '../core/roles.ts'
import { hostOf } from './queue/capacity.ts'
import type { PlacementState } from './state.ts'
import type { Spreading, Waiter } from './waiter.ts'

/**
 * The usual patience. This covers a few intervals of the allocator, and is less than the 5 s that
 * an update waits for room (`ROOM_MS`).
 */
const PATIENCE_MS = 3000
/**
 * The patience of an instance that gets new volumes, because storage ties the instance to its agent
 * for good.
 */
const STORAGE_PATIENCE_MS = 10_000
/**
 * The patience for the first host of workloads that must share a host (colocated-host.ts). All of
 * them must then live with the choice.
 */
export const FIRST_HOST_PATIENCE_MS = 10_000
/**
 * A service asks for the better agent after this time, because the offer usually comes by itself.
 * In a role with a limit, the service asks at once.
 */
const ASK_AFTER_MS = 1500
/**
 * After a wait in vain, a service takes any offer until it has launched nothing for this long. So
 * 50 instances wait 3 s in all, and not 3 s each.
 */
const IMPATIENCE_MS = 10_000

/**
 * How much longer the group may wait for better offers, ms. This is 0 for a job, for a global
 * service, whose agents are fixed, and for a service with a single instance.
 */
export function patienceOf({ group, isLasting, wait }: Waiter, nowMs: number): number {
  const { members, pending } = group
  if (!isLasting || pending[0]?.agentId !== undefined || members.length + pending.length < 2)
    return 0
  const { spreading } = wait
  if (spreading !== undefined && !mayWaitAgain(spreading, nowMs))
    return Math.max(0, spreading.untilMs - nowMs)
  return getsStorage(group) ? STORAGE_PATIENCE_MS : PATIENCE_MS
}

/**
 * Whether a service that has waited in vain may begin another wait. A service waits at most twice
 * for one launch, or it could decline every offer of a busy cluster. If its first wait ended at 3 s
 * and it has launched nothing, the second may begin at 13 s.
 */
function mayWaitAgain({ untilMs, launchedMs, isRepeated }: Spreading, nowMs: number): boolean {
  if (launchedMs === undefined && isRepeated) return false
  return nowMs >= (launchedMs ?? untilMs) + IMPATIENCE_MS
}

/** Whether one of the group's waiting tasks will get new volumes of its own. */
export function getsStorage({ pending, template }: TaskGroup): boolean {
  return pending.some(
    ({ version, binding }) => binding?.used !== true && ownStorage(template(version)) !== undefined,
  )
}

/**
 * Whether the role's top-level role has a quota limit. One offer may then use up the limit, so that
 * no other agent is offered.
 */
export function isLimited({ surveyor }: PlacementState, role: string): boolean {
  return surveyor.last?.limits.has(topRoleOf(role)) === true
}

/** The service's wait for better agents, if that wait is going on now. */
export function spreadingOf({ wait: { spreading } }: Waiter, nowMs: number): Spreading | undefined {
  return spreading !== undefined && nowMs < spreading.untilMs ? spreading : undefined
}

/**
 * Begins a wait for these places. If a wait is going on, only its places change, and its times
 * stay.
 */
export function awaitPlaces(
  state: PlacementState,
  waiter: Waiter,
  wanted: Pick<Spreading, 'role' | 'version' | 'places'>,
): void {
  const nowMs = state.cx.monotonic()
  const last = waiter.wait.spreading
  const times = spreadingOf(waiter, nowMs) ?? {
    asksMs: isLimited(state, wanted.role) ? nowMs : nowMs + ASK_AFTER_MS,
    untilMs: nowMs + patienceOf(waiter, nowMs),
    isRepeated: last !== undefined && last.launchedMs === undefined,
  }
  waiter.wait.spreading = { ...times, ...wanted }
}

/**
 * Call this for each placed task. A launch with patience left is in a good place, and ends the
 * wait. A launch without patience restarts `IMPATIENCE_MS`, so that the next instances follow
 * without a wait.
 */
export function noteLaunch({ wait }: Waiter, patienceMs: number, nowMs: number): void {
  if (patienceMs > 0) delete wait.spreading
  else if (wait.spreading !== undefined) wait.spreading.launchedMs = nowMs
}

/**
 * Time until any service begins to ask for its places, or stops waiting for them, ms. Infinity if
 * no service waits.
 */
export function nextSpreadingMs(waiters: readonly Waiter[], nowMs: number): number {
  return waiters.reduce((least, waiter) => {
    const spreading = spreadingOf(waiter, nowMs)
    if (spreading === undefined) return least
    const { asksMs, untilMs } = spreading
    return Math.min(least, (nowMs < asksMs ? asksMs : untilMs) - nowMs)
  }, Number.POSITIVE_INFINITY)
}

/**
 * Whether the service's `place` rules count an attribute that some running instances have not
 * recorded. That happens if a user adds `spread = "rack"` after those instances were launched.
 */
export function lacksPlaces({ group, isLasting }: Waiter): boolean {
  if (!isLasting) return false
  const names = countedAttributes(group.place)
  return group.members.some(({ places }) => names.some((name) => !Object.hasOwn(places, name)))
}

/**
 * Records the missing attributes: each running task gets the values that its agent has in the
 * survey.
 */
export function refreshPlaces(state: PlacementState, { group }: Waiter): void {
  const names = countedAttributes(group.place)
  for (const task of group.members) {
    const host = hostOf(state, task.agent_id)
    if (host !== undefined) task.places = placesOf(names, host.agent.offer)
  }
}
