/**
 * The order of the queue. The waiters are sorted by their shares of the cluster (shares.ts). The
 * exception is a *reserver*: a waiter that has reserved room, and waits for running tasks to free
 * that room.
 */
import type { Wait, Waiter } from '../waiter.ts'
import type { QueueEntry } from './model.ts'
import { outranks } from './passing.ts'
import type { Shares } from './shares.ts'

/**
 * Returns the waiters, the first in line first.
 *
 * While tasks end to make room for a reserver, the shares of their jobs fall. By shares alone,
 * those jobs would move ahead and take the room again. So only two kinds of waiter go before a
 * reserver:
 * - a waiter that outranks the reserver: a higher class of its role, or else a service before a
 *   job;
 * - a waiter that was ahead in the previous decision, and is still ahead by shares.
 *
 * Reservers are taken in the order of their previous positions.
 *
 * Example: the previous order was A, R, B, and R has reserved. By shares the order is now B, A, R.
 * The result is A, R, B. If B is a service of another role and R is a job, the result is B, A, R.
 * @param entries what the previous decision has noted about each waiter
 */
export function inOrder(
  waiters: readonly Waiter[],
  shares: Shares,
  entries: ReadonlyMap<Wait, QueueEntry>,
): Waiter[] {
  const byShares = shares.sort([...waiters])
  const positionOf = ({ wait }: Waiter) => entries.get(wait)?.position ?? Number.POSITIVE_INFINITY
  const reservers = byShares
    .map((waiter, index) => ({ waiter, index, position: positionOf(waiter) }))
    .filter(({ waiter }) => entries.get(waiter.wait)?.reserving !== undefined)
    .sort((a, b) => a.position - b.position)
  if (reservers.length === 0) return byShares
  // Section 0 has the waiters that go before the first reserver, and section 1 has that reserver.
  // Sections 2 and 3 are the same for the second reserver, and so on. The sort is stable, so the
  // order by shares holds within a section.
  const sections = byShares.map((waiter, index) => {
    const position = positionOf(waiter)
    const at = reservers.findIndex(
      (reserver) =>
        reserver.waiter === waiter ||
        outranks(waiter, reserver.waiter) ||
        (position < reserver.position && index < reserver.index),
    )
    const section =
      at < 0 ? 2 * reservers.length : 2 * at + Number(reservers[at]?.waiter === waiter)
    return { waiter, section }
  })
  return sections.sort((a, b) => a.section - b.section).map(({ waiter }) => waiter)
}

/** The position of a reserver that goes by its shares again. Every waiter of the previous decision was ahead of it. */
export const LAST_POSITION = Number.MAX_SAFE_INTEGER

/**
 * The reservers that lose their position because `served` has got a task: those of its role that a
 * higher class has overtaken, and that a further job of a higher class is about to overtake.
 *
 * Such jobs go before the reserver, and so before all waiters behind the reserver. Without this rule,
 * they would starve other roles. Example: `shop` has a reserver of the class "spare" and a normal array
 * of 1,000 tasks. A new job of `lab` has the smallest share, but is behind the reserver, and so behind
 * the array. After the array's next start, the order is the job of `lab`, the array, and the reserver.
 * @param line the waiters that may still get a turn in this decision
 */
export function demotedBy(
  served: Waiter,
  line: readonly Waiter[],
  entries: ReadonlyMap<Wait, QueueEntry>,
): Waiter[] {
  const isAbove = (job: Waiter, reserver: Waiter) =>
    !job.isLasting && job.role === reserver.role && outranks(job, reserver)
  return line.filter(
    (each) =>
      isAbove(served, each) &&
      entries.get(each.wait)?.reserving !== undefined &&
      line.some((job) => isAbove(job, each)),
  )
}

/**
 * Whether the start of one waiter leaves the order of the others as it is. That holds for different
 * jobs of one owner and role, of which none reserves. Thousands of them then need only one sort.
 */
export function hasFixedOrder(
  line: readonly Waiter[],
  entries: ReadonlyMap<Wait, QueueEntry>,
): boolean {
  const [first] = line
  const isLikeFirst = ({ role, workload, wait }: Waiter) =>
    role === first?.role &&
    workload.document.owner === first.workload.document.owner &&
    entries.get(wait)?.reserving === undefined
  return (
    line.every(isLikeFirst) && new Set(line.map(({ workload }) => workload)).size === line.length
  )
}
