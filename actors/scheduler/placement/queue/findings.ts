/** What a decision says about one waiter. */
import type { Wait } from '../waiter.ts'
import type { Decision, Reservation } from './model.ts'

export function reservationOf({ reservations }: Decision, wait: Wait): Reservation | undefined {
  return reservations.find(({ want }) => want.waiter.wait === wait)
}

/** Whether there is free room for it, so that only an offer is missing. */
export function hasClaim({ claims }: Decision, wait: Wait): boolean {
  return claims.some(({ want }) => want.waiter.wait === wait)
}

/** By when it starts if no work passes it, on the wall clock. Undefined unless time limits say so. */
export function promisedStartMs(decision: Decision, wait: Wait): number | undefined {
  const { startMs = Number.POSITIVE_INFINITY } = reservationOf(decision, wait) ?? {}
  return Number.isFinite(startMs) ? startMs : undefined
}
