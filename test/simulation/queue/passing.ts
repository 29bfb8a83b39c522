/** Who may use reserved room, as `docs/reference/queue.md` says. */
import { isShownToReserve, type Moment, mayBeBefore, type Task, type Waiter } from './history.ts'
import { type QueuePlan, rankOf, resources, roleOf, usedBy, type Work } from './plan.ts'
import {
  amountOf,
  fits,
  isOn,
  type Placement,
  readyOf,
  reservableBy,
  totalOf,
  type Use,
  useAfter,
} from './room.ts'

/** A job must pass only if its time limit ends this much sooner, because its start and its kill take time. */
const backfillMarginS = 20
/** A nomination for which nothing comes free lasts at least this long. */
const lapseSMin = 30

/** The largest fraction that these uses have of any resource. */
export function shareOf(plan: QueuePlan, uses: readonly Use[]): number {
  return Math.max(...resources.map((name) => amountOf(uses, name) / (totalOf(plan, name) || 1)))
}

/** Classes count only among the services and jobs of one role. */
export function outranks(one: Work, other: Work): boolean {
  const areComparable = one.kind !== 'framework' && other.kind !== 'framework'
  return areComparable && one.role === other.role && rankOf(one) > rankOf(other)
}

/** For each guaranteed resource that the work uses, whether it stays within the guarantee. */
function guaranteesOf(plan: QueuePlan, work: Work, uses: readonly Use[]): boolean[] {
  const { guarantee } = roleOf(plan, work)
  return usedBy(work)
    .filter((name) => guarantee[name] !== undefined)
    .map((name) => useAfter(work, uses, name) <= guarantee[name]!)
}

export function isWithinGuarantee(plan: QueuePlan, work: Work, uses: readonly Use[]): boolean {
  const all = guaranteesOf(plan, work, uses)
  return all.length > 0 && all.every(Boolean)
}

/**
 * Whether it may take the room of `holder`, however long it runs: as a higher class, within the
 * guarantee of another role, or as a service that is not of a lower class.
 */
export function mayPass(plan: QueuePlan, work: Work, holder: Work, uses: readonly Use[]): boolean {
  if (outranks(work, holder)) return true
  if (work.role !== holder.role && isWithinGuarantee(plan, work, uses)) return true
  return work.kind === 'service' && !outranks(holder, work)
}

/** The same, except that the masters may defend the room of work that is within a guarantee. */
function mustPass(plan: QueuePlan, work: Work, holder: Work, uses: readonly Use[]): boolean {
  if (outranks(work, holder)) return true
  return mayPass(plan, work, holder, uses) && !isWithinGuarantee(plan, holder, uses)
}

/**
 * Whether the masters may keep this room for the holder: it is another framework, or another
 * framework's tasks run there. A nomination outlasts those tasks until it lapses. It was made before
 * the last of them ended, and lapses when nothing has come free for twice the wait until then.
 */
function mayBeNominated(holder: Waiter, placement: Placement, moment: Moment): boolean {
  const { atS, running, ended } = moment
  const isThere = (task: Task) => isOn(placement, task.host)
  const isForeign = (task: Task) => task.work.kind === 'framework' && isThere(task)
  if (holder.work.kind === 'framework' || running.some(isForeign)) return true
  // The moments are a second apart.
  const overtakers = ended.filter((task) => isForeign(task) && task.startS >= holder.beganS - 1)
  if (overtakers.length === 0) return false
  const madeS = Math.max(...overtakers.map(({ endS }) => endS))
  const lapseS = Math.max(lapseSMin, 2 * (madeS - holder.beganS))
  const ends = ended.filter(isThere).map(({ endS }) => endS)
  let freedS = madeS
  for (const endS of ends.sort((a, b) => a - b))
    if (endS <= freedS + lapseS) freedS = Math.max(freedS, endS)
  return atS <= freedS + lapseS
}

/** Whether its time limit ends well before the reserving work can start. */
function mustBackfill(
  plan: QueuePlan,
  work: Work,
  placement: Placement,
  { atS, running }: Moment,
  earliestS: number,
): boolean {
  const endS = atS + (work.limitS ?? Number.POSITIVE_INFINITY) + backfillMarginS
  return endS < earliestS && Number.isFinite(readyOf(plan, placement, running))
}

/** For each other waiter that may keep room from this one, the places where it may do so. */
export function reservationsAgainst(
  plan: QueuePlan,
  waiter: Waiter,
  moment: Moment,
  holders = moment.waiting,
): Placement[][] {
  const { running } = moment
  return holders.flatMap((holder) => {
    if (holder === waiter || mustPass(plan, waiter.work, holder.work, running)) return []
    if (!isShownToReserve(holder)) {
      if (!mayBeBefore(holder, waiter)) return []
      // Without a known order, two waiters that fit would excuse each other.
      if (mayBeBefore(waiter, holder) && canStart(plan, holder, moment)) return []
    }
    // The moments are a second apart.
    const all = reservableBy(plan, holder, running, holder.beganS - 1)
    // If the holder can count on later tasks without a time limit, its start is not known.
    const staying = running.filter(
      ({ work, startS }) =>
        work.kind === 'service' || work.limitS !== undefined || startS < holder.beganS - 1,
    )
    const earliestS = Math.min(...all.map((each) => readyOf(plan, each, staying)))
    // Nothing backfills where the masters keep the room.
    const kept = all.filter(
      (each) =>
        mayBeNominated(holder, each, moment) ||
        !mustBackfill(plan, waiter.work, each, moment, earliestS),
    )
    return kept.length > 0 ? [kept] : []
  })
}

/** Whether it fits, wherever the waiters that do not fit have reserved. */
function canStart(plan: QueuePlan, waiter: Waiter, moment: Moment): boolean {
  const { running, waiting } = moment
  const hasRoom = (uses: readonly Use[]) => fits(plan, waiter.work, uses)
  if (!hasRoom(running)) return false
  const unfit = waiting.filter(({ work }) => !fits(plan, work, running))
  return holdsBeside(reservationsAgainst(plan, waiter, moment, unfit), running, hasRoom)
}

/**
 * Whether the condition holds beside these uses, whichever place each of the others has reserved. It must
 * also hold once the jobs on the reserved hosts have ended, because their role's guarantee then keeps
 * their room from others.
 */
export function holdsBeside(
  reservations: ReadonlyArray<readonly Placement[]>,
  uses: readonly Use[],
  condition: (uses: readonly Use[]) => boolean,
): boolean {
  if (!condition(uses)) return false
  const [choices = [], ...others] = reservations
  return choices.every((placement) => {
    const ends = (use: Use) =>
      'startS' in use && use.work.kind !== 'service' && isOn(placement, use.host)
    const atItsStart = [...uses.filter((use) => !ends(use)), ...placement]
    return condition(atItsStart) && holdsBeside(others, [...uses, ...placement], condition)
  })
}
