/** The rule about what `meseta queue` says: Q5. */
import {
  type Entry,
  type Finding,
  firstLasting,
  type History,
  isShownToReserve,
  type Moment,
  mayBeBefore,
  patienceS,
  toldOf,
  type Waiter,
} from './history.ts'
import { holdsBeside, outranks } from './passing.ts'
import { usedBy } from './plan.ts'
import { fits, fitsOn, isWithinLimit, placementsOf } from './room.ts'
import { isPreempting } from './wait-rules.ts'

type Reason = Entry['reasons'][number]
type Check = (history: History, waiter: Waiter, moment: Moment, reason: Reason) => boolean

/** Whether it lacks room, at least beside what other work may have reserved. */
const lacksRoom: Check = (history, waiter, { running, waiting, atS }) => {
  const { plan } = history
  const others = waiting
    .filter((other) => other !== waiter)
    .map((other) => placementsOf(plan, other.work, []))
    .filter((places) => places.length > 0)
  const hasRoom = holdsBeside(others, running, (uses) => fits(plan, waiter.work, uses))
  return !hasRoom || isPreempting(history, atS)
}

/** For each code, whether it is true. Other codes never are: the plans have no data, no secrets and no slow frameworks. */
const checks: Readonly<Record<string, Check>> = {
  AWAITS_OFFER: () => true,
  NO_ROOM_BESIDE: lacksRoom,
  NO_ROOM(history, waiter, moment, reason) {
    // To say only that a host without GPUs lacks GPUs hides the cause.
    const named = history.plan.hosts.filter(({ name }) => reason.message.includes(`${name}:`))
    const isTooSmall = (host: (typeof named)[number]) =>
      usedBy(waiter.work).some((name) => host.size[name] < waiter.work.size[name])
    if (named.length > 0 && named.every(isTooSmall)) return false
    return lacksRoom(history, waiter, moment, reason)
  },
  FITS_NOWHERE: ({ plan }, { work }) => !fits(plan, work, []),
  QUOTA_REACHED({ plan }, waiter, { running, waiting }) {
    const others = waiting.filter((other) => other !== waiter)
    const reserved = others.flatMap(({ work }) => placementsOf(plan, work, [])[0] ?? [])
    return !isWithinLimit(plan, waiter.work, [...running, ...reserved])
  },
  HOLDS_RESOURCES: ({ plan }, { work }, _moment, { host }) =>
    fits(plan, work, []) &&
    plan.hosts.some((each) => (host ?? each.name) === each.name && fitsOn(each, work, [])),
  QUEUED_BEHIND: (_history, waiter, { waiting }) =>
    waiting.some(
      (other) => other !== waiter && (mayBeBefore(other, waiter) || isShownToReserve(other)),
    ),
  PREEMPTED: ({ tasks }, { work }, { atS }) =>
    tasks.some((task) => task.work === work && task.end === 'killed' && toldOf(task) <= atS),
  PREEMPTS({ plan, tasks }, { work, beganS, entry }, { running, atS }) {
    const lower = tasks.filter((task) => outranks(work, task.work))
    if (entry?.preemptsAtS === undefined)
      return lower.some((task) => task.end === 'killed' && toldOf(task) <= atS)
    // Its search for victims may be 10 s old.
    const staying = running.filter((task) => !lower.includes(task) && task.startS < atS - patienceS)
    // A service begins to wait when its instance gets SIGTERM.
    return entry.preemptsAtS > beganS - (work.savingS ?? 0) + 175 && fits(plan, work, staying)
  },
}

/**
 * Q5, true reasons. `meseta queue` lists all waiting work, and each reason that it gives holds. It says
 * so if an idle cluster could not run the work. Exception: a reason may be out of date for some seconds.
 */
export function falseReason(history: History, moments: readonly Moment[]): Finding | undefined {
  const { plan } = history
  const withoutGuarantees = {
    ...plan,
    roles: plan.roles.map((each) => ({ ...each, guarantee: {} })),
  }
  return firstLasting('Q5', moments, (waiter, moment) => {
    const { work, entry } = waiter
    if (moment.look === undefined || work.kind === 'framework') return undefined
    if (entry === undefined) return 'has waited without being in the queue'
    const untrue = entry.reasons.find((each) => !checks[each.code]?.(history, waiter, moment, each))
    if (untrue !== undefined) return `has had the false reason ${untrue.code}: ${untrue.message}`
    const isSaid = entry.reasons.some(({ code }) =>
      ['FITS_NOWHERE', 'QUOTA_REACHED'].includes(code),
    )
    if (isSaid || fits(withoutGuarantees, work, [])) return undefined
    return `can never start, and the queue has said: ${entry.reasons.map((each) => each.message).join('; ')}`
  })
}
