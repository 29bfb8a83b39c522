/** The rule about work that later tasks keep from starting: Q3. */
import {
  type Finding,
  type History,
  isShownToReserve,
  type Moment,
  mayBeBefore,
  type Task,
  type Waiter,
} from './history.ts'
import { outranks, shareOf } from './passing.ts'
import { isArray, type QueuePlan, roleOf, usedBy, type Work } from './plan.ts'
import { fits, isOn, placementsOf, reservableBy, type Use } from './room.ts'
import { isPreempting } from './wait-rules.ts'

/**
 * Q3, no starvation. If only later tasks that run for at most L are in its way, work starts within
 * 4 L + 30 s. The time counts only while the work should go first:
 * - those tasks are of no service, no higher class, and no role with a guarantee of what they use;
 * - their role, or else their owner or job, has the larger share, even with one task less;
 * - nothing else may be before it, except one task or gang that leaves it other hosts. Each role has
 *   a reservation of its own.
 */
export function starvation(history: History, moments: readonly Moment[]): Finding | undefined {
  const waits = new Map<Work, { sinceS: number; owedS: number; longestS: number }>()
  for (const moment of moments.filter(({ starting }) => starting === undefined))
    for (const waiter of moment.waiting) {
      const { work, sinceS } = waiter
      const runS = longestInWay(history.plan, waiter, moment)
      if (runS === undefined || isPreempting(history, moment.atS)) continue
      if (waits.get(work)?.sinceS !== sinceS) waits.set(work, { sinceS, owedS: 0, longestS: 0 })
      const wait = waits.get(work)!
      wait.longestS = Math.max(wait.longestS, runS)
      if (++wait.owedS <= 4 * wait.longestS + 30) continue
      const reason = `for ${wait.owedS} s, only later tasks of at most ${wait.longestS} s have been in the way of ${work.name}`
      return { rule: 'Q3', atS: moment.atS, work, reason }
    }
  return undefined
}

/** The smallest L for which it is owed a start now. Undefined if there is none, or it fits. */
function longestInWay(plan: QueuePlan, waiter: Waiter, moment: Moment): number | undefined {
  const { running, waiting } = moment
  const { work, sinceS } = waiter
  if (fits(plan, work, running)) return undefined
  const yielding = plan.work.filter((other) => yields(plan, other, work, running))
  const rivals = waiting.filter(
    (other) =>
      other !== waiter &&
      fits(plan, other.work, []) &&
      !(isArray(other.work) && yielding.includes(other.work)) &&
      (isShownToReserve(other) || mayBeBefore(other, waiter)),
  )
  if (rivals.length > 1 || rivals.some((other) => isArray(other.work))) return undefined
  const taken = rivals.flatMap((other) => reservableBy(plan, other, running, other.beganS - 1))
  const later = running.filter((task) => task.startS > sinceS && yielding.includes(task.work))
  const hasRoomWithout = (runS: number) => {
    const staying = running.filter((task) => !later.includes(task) || task.work.runS > runS)
    return [[], ...taken].every((reserved) =>
      placementsOf(plan, work, [...staying, ...reserved]).some((place) =>
        place.every(({ host }) => !isOn(reserved, host)),
      ),
    )
  }
  const times = new Set(later.map((task) => task.work.runS))
  return [...times].sort((a, b) => a - b).find(hasRoomWithout)
}

/** Whether the next task of `other` comes after `work`, also when one of its tasks has just ended. */
function yields(plan: QueuePlan, other: Work, work: Work, running: readonly Task[]): boolean {
  const { guarantee } = roleOf(plan, other)
  if (other === work || other.kind === 'service' || outranks(other, work)) return false
  if (other.role !== work.role && usedBy(other).some((name) => name in guarantee)) return false
  const areScheduled = other.kind !== 'framework' && work.kind !== 'framework'
  if (
    areScheduled &&
    other.role === work.role &&
    (outranks(work, other) || work.kind === 'service')
  )
    return true
  const ended = running.find((task) => task.work === other)
  const left = running.filter((task) => task !== ended)
  const partyOf = [
    ({ role }: Work) => role,
    ({ role, kind, name }: Work) => `${role} ${kind === 'framework' ? name : ''}`,
    ({ role, kind, owner }: Work) => `${role} ${kind === 'framework' ? '' : owner}`,
    ({ name }: Work) => name,
  ].find((key) => key(other) !== key(work))!
  const hasMore = (uses: readonly Use[]) => {
    const share = (of: Work) => {
      const own = uses.filter((use) => partyOf(use.work) === partyOf(of))
      return shareOf(plan, own) / roleOf(plan, of).weight
    }
    return share(other) > share(work) || share(work) === 0
  }
  // The scheduler counts only its own tasks.
  const scheduled = left.filter((task) => task.work.kind !== 'framework')
  return hasMore(left) && (!areScheduled || hasMore(scheduled))
}
