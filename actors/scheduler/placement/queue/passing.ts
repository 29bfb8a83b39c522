/** Who may use the room of a reservation. `docs/reference/queue.md` prints this table. */
import { topRoleOf } from '../../core/roles.ts'
import type { Waiter } from '../waiter.ts'
import type { Keep } from './account.ts'
import type { Want } from './model.ts'

/** How long jobs of its own role may pass a service that waits for an older job. */
export const PASSING_MS = 60_000

/** What the rules ask about the cluster. */
export interface PassingFacts {
  readonly nowMs: number
  readonly monotonicMs: number
  isGuaranteed(want: Want): boolean
  hasLargerShare(role: string, other: string): boolean
}

/**
 * Whether it moves ahead of reserving work, although it came later. Within a role the class decides,
 * and else a service goes before a job.
 */
export function outranks(waiter: Waiter, holder: Waiter): boolean {
  const lead = waiter.workload.rank - holder.workload.rank
  if (waiter.role === holder.role && lead !== 0) return lead > 0
  return waiter.isLasting && !holder.isLasting
}

/** Whether its time limit ends before the reserving work can start, so that it delays nothing. */
export function endsInTime({ waiter }: Want, { startMs }: Keep, nowMs: number): boolean {
  const { timeLimit } = waiter.group
  return timeLimit !== undefined && Number.isFinite(startMs) && nowMs + timeLimit * 1000 <= startMs
}

export function mayPass(want: Want, keep: Keep, facts: PassingFacts): boolean {
  const { waiter } = want
  const { awaitsOlderJob, isGuaranteed, passedMs, want: reserving } = keep.reservation
  const holder = reserving.waiter
  if (endsInTime(want, keep, facts.nowMs) || outranks(waiter, holder)) return true
  // A service that is down matters more than the start of any other work.
  if (waiter.isLasting) return !outranks(holder, waiter) || waiter.role !== holder.role
  const isOtherRole = topRoleOf(waiter.role) !== topRoleOf(holder.role)
  if (isOtherRole && facts.isGuaranteed(want)) return true
  // An older job may run for days, and the room beside it should not idle for a service that long.
  if (!holder.isLasting || !awaitsOlderJob) return false
  if (waiter.role !== holder.role)
    return !isGuaranteed && !facts.hasLargerShare(waiter.role, holder.role)
  return passedMs === undefined || facts.monotonicMs - passedMs < PASSING_MS
}
