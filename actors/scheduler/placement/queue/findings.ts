/**
 * Looks up what a decision of the queue says about one waiter. The waiter is identified by its
 * `Wait`, which stays the same object from one decision to the next.
 */
import type { Wait } from '../waiter.ts'
import type { Decision, Reservation } from './model.ts'

/**
 * The room that is set aside for the waiter while running tasks free it. Undefined if the waiter
 * has none.
 */
export function reservationOf({ reservations }: Decision, wait: Wait): Reservation | undefined {
  return reservations.find(({ want }) => want.waiter.wait === wait)
}

/**
 * By when the waiter starts, on the wall clock, if no work with a right to its reserved room takes
 * that room. Undefined unless the waiter has a reservation and all tasks in its way have time
 * limits.
 *
 * Example: a gang waits for two tasks whose limits end at 12:10 and 12:30. The result is 12:30.
 */
export function promisedStartMs(decision: Decision, wait: Wait): number | undefined {
  const { startMs = Number.POSITIVE_INFINITY } = reservationOf(decision, wait) ?? {}
  return Number.isFinite(startMs) ? startMs : undefined
}
