/**
 * The rules for who may *pass* a reservation, which means to use the reserved room first.
 * `docs/reference/queue.md` has the same rules as a table.
 *
 * An *older job* ran before the reserver began to wait, and has no further tasks to start.
 */
import { topRoleOf } from '../../core/roles.ts'
import type { Waiter } from '../waiter.ts'
import type { ReservedRoom } from './account.ts'
import type { DecisionInput, Want } from './model.ts'
import type { Shares } from './shares.ts'

/**
 * How long jobs may pass a service of their own role that waits for an older job, from the first
 * pass on.
 */
const PASSING_MS = 60_000

/** What the rules need to know about the cluster. */
export interface PassingFacts {
  readonly input: DecisionInput
  readonly shares: Shares
  isGuaranteed(want: Want): boolean
}

/**
 * Whether the waiter moves ahead of a reserver, although the waiter came later. Between different
 * classes of one role, the higher class wins. In all other cases, only a service outranks a job.
 *
 * Example: a job of rank 2 outranks a service of rank 1 in its own role. If their roles differ, the
 * service outranks the job.
 */
export function outranks(waiter: Waiter, reserver: Waiter): boolean {
  const lead = waiter.workload.rank - reserver.workload.rank
  if (waiter.role === reserver.role && lead !== 0) return lead > 0
  return waiter.isLasting && !reserver.isLasting
}

/** Whether the waiter may use room that `holder` has preempted for: as a higher class of its role. */
export function mayUseHeld(waiter: Waiter, holder: Waiter): boolean {
  const isAbove = waiter.role === holder.role && waiter.workload.rank > holder.workload.rank
  return waiter === holder || isAbove
}

/**
 * Whether the task's time limit ends before the reserver can start, so that the task delays nothing
 * (backfill). At 12:00, with a start at 12:30, a limit of 30 minutes ends in time, and a limit of
 * 31 does not. A `kill_grace` that the job sets counts too, or any job could stay as long as it likes.
 * Without a known start, no task ends in time.
 */
export function endsInTime({ waiter }: Want, { startMs }: ReservedRoom, nowMs: number): boolean {
  const { timeLimit, killGrace = 0 } = waiter.group
  if (timeLimit === undefined || !Number.isFinite(startMs)) return false
  return nowMs + (timeLimit + killGrace) * 1000 <= startMs
}

/**
 * Whether the task may use the reserved room. The first rule that applies decides:
 * 1. A task that ends in time may pass, and so may work that outranks the reserver.
 * 2. A service may pass, unless the reserver is a higher class of its own role.
 * 3. A job within its role's guarantee may pass work of another top-level role.
 * 4. Any other job may pass only a service that waits for an older job. A job of another role may
 *    do so if the service is not within its guarantee, and the job's role has no larger share: with
 *    20% against 30%, but not with 40%. A job of the same role may do so for a minute: if the first
 *    job passed at 12:00:00, then until 12:01:00.
 */
export function mayPass(want: Want, reserved: ReservedRoom, facts: PassingFacts): boolean {
  const { waiter } = want
  const { awaitsOlderJob, isGuaranteed, passedMs, want: reservedFor } = reserved.reservation
  const reserver = reservedFor.waiter
  if (endsInTime(want, reserved, facts.input.nowMs) || outranks(waiter, reserver)) return true
  // A service that is down matters more than the start of other work.
  if (waiter.isLasting) return !outranks(reserver, waiter) || waiter.role !== reserver.role
  const isOtherRole = topRoleOf(waiter.role) !== topRoleOf(reserver.role)
  if (isOtherRole && facts.isGuaranteed(want)) return true
  // An older job may run for days, and the room beside that job should not idle for a service so
  // long.
  if (!reserver.isLasting || !awaitsOlderJob) return false
  if (waiter.role !== reserver.role)
    return !isGuaranteed && facts.shares.compareShares(waiter.role, reserver.role) <= 0
  return passedMs === undefined || facts.input.monotonicMs - passedMs < PASSING_MS
}
