/** The rule about work that reserves room: Q2. */
import {
  type Finding,
  type History,
  isShownToReserve,
  type Moment,
  mayBeBefore,
  patienceS,
  type Task,
  type Waiter,
} from './history.ts'
import { mayPass, shareOf } from './passing.ts'
import { isArray, type QueuePlan, resources, roleOf, usedBy, type Work } from './plan.ts'
import {
  deadlineOf,
  fits,
  fitsOn,
  freeOn,
  hasRoom,
  isOn,
  type Placement,
  readyOf,
  reservableBy,
  usesOfRole,
} from './room.ts'
import { isPreempting } from './wait-rules.ts'

/** A reservation counts once it has lasted this long. */
const settleS = 4
/** For this long after the first one, jobs of its own role pass a service that waits for an older job. */
const ownRoleS = 60 + patienceS

/**
 * Q2, no overtaking. Work that reserves room is not delayed by a later task that may not pass it.
 * Exceptions:
 * - work that the queue has shown before it is not later, whenever it was submitted;
 * - until room lies idle for it, other work may become the first in the queue;
 * - the rule cannot see which hosts a gang has reserved, so the task must be in the way of every choice;
 * - another framework's tasks and requests are the masters' business, which the world `offers` checks.
 */
export function overtaking(history: History, moments: readonly Moment[]): Finding | undefined {
  const { plan } = history
  for (const [index, moment] of moments.entries()) {
    const { starting: task, running, waiting, atS } = moment
    if (task === undefined || task.work.kind === 'framework' || isPreempting(history, atS)) continue
    const recent = moments.slice(0, index + 1).filter((each) => each.atS >= atS - settleS)
    for (const holder of waiting) {
      const { work } = holder
      if (work === task.work || holder.sinceS > atS - settleS) continue
      if (!recent.every((each) => reservedBy(history, work, each).length > 0)) continue
      if (isExcused(history, task, holder, moment)) continue
      const places = reservedBy(history, work, moment)
      const isInWay = (place: Placement) =>
        isOn(place, task.host) &&
        !fitsBeside(plan, task, place, running) &&
        recent.every((each) => liesIdle(plan, work, task.host, each)) &&
        !backfills(plan, task, place, running)
      const delayedS = places.every(isInWay)
        ? delayOf(plan, holder, task, places, moments)
        : undefined
      if (delayedS === undefined) continue
      const reason = `${work.name} reserves ${task.host}, and would start now if ${task.work.name} had not passed it at ${atS.toFixed(1)} s`
      return { rule: 'Q2', atS: delayedS, work, reason }
    }
  }
  return undefined
}

/**
 * The places of which it has reserved one. It reserves if `meseta queue` says so. It also must if it is
 * the first there and does not fit: a gang at once, and other work when something smaller has passed it.
 * A task that was ahead of it in the queue has not passed it.
 */
function reservedBy(history: History, work: Work, moment: Moment): Placement[] {
  const { plan, tasks } = history
  const { running, waiting, atS } = moment
  const holder = waiting.find((each) => each.work === work)
  if (holder?.entry === undefined || isArray(work) || fits(plan, work, running)) return []
  const places = reservableBy(plan, holder, running, holder.sinceS)
  const { host } = holder.entry.reasons.find(({ code }) => code === 'HOLDS_RESOURCES') ?? {}
  if (isShownToReserve(holder))
    return places.filter((place) => host === undefined || isOn(place, host))
  const hasPassed = (task: Task) =>
    task.startS > holder.sinceS + settleS &&
    task.startS < atS &&
    task.work.kind === 'job' &&
    resources.every((name) => task.work.size[name] <= work.size[name]) &&
    !mayPass(plan, task.work, work, []) &&
    !wasAhead(history, task, work) &&
    places.some((place) => isOn(place, task.host))
  return holder.entry.position === 1 && (work.kind === 'gang' || tasks.some(hasPassed))
    ? places
    : []
}

/** Whether the queue showed the task's work before this work when the task started. */
function wasAhead({ looks }: History, task: Task, work: Work): boolean {
  const { entries = [] } = looks.findLast(({ atS }) => atS < task.startS) ?? {}
  const positionOf = (of: Work) => entries.find((each) => each.work === of)?.position
  return (positionOf(task.work) ?? Number.POSITIVE_INFINITY) < (positionOf(work) ?? 0)
}

/** Whether the host has something free of each resource that the work uses. */
function liesIdle(plan: QueuePlan, work: Work, name: string, { running }: Moment): boolean {
  const host = plan.hosts.find((each) => each.name === name)!
  return usedBy(work).every((resource) => freeOn(host, running, resource) > 0)
}

/** Whether its host has room for it now, beside all that the placement needs there. */
function fitsBeside(plan: QueuePlan, task: Task, place: Placement, running: readonly Task[]) {
  const host = plan.hosts.find((each) => each.name === task.host)!
  return fitsOn(host, task.work, [...running, ...place])
}

/** Whether its time limit ends before the limits of other tasks make the room. */
function backfills(plan: QueuePlan, task: Task, place: Placement, running: readonly Task[]) {
  const readyS = readyOf(plan, place, running)
  return Number.isFinite(readyS) && deadlineOf(task) <= readyS + patienceS
}

/**
 * Whether the task may pass for another reason than its time limit. While a service waits for an older
 * job, so may a role whose share is no larger, and its own role for a minute.
 */
function isExcused({ plan, tasks }: History, task: Task, holder: Waiter, moment: Moment) {
  const { running, waiting } = moment
  const { work, sinceS } = holder
  if (mayPass(plan, task.work, work, running)) return true
  const own = waiting.find((each) => each.work === task.work)
  if (own?.entry !== undefined && mayBeBefore(own, holder)) return true
  const older = running.filter((each) => each.startS <= sinceS || each.work.kind === 'service')
  const there = plan.hosts.filter(({ name }) => name === task.host)
  if (work.kind !== 'service') return false
  if (fits(plan, work, older) && fits({ ...plan, hosts: there }, work, older)) return false
  if (task.work.role === work.role) {
    const isPasser = (each: Task) =>
      each.startS > sinceS + settleS && each.work.role === work.role && each.host === task.host
    return task.startS < (tasks.find(isPasser) ?? task).startS + ownRoleS
  }
  // Before it starts, the service counts with the room that it reserves.
  const scheduled = running.filter((each) => each.work.kind !== 'framework')
  return [running, scheduled].some((uses) => {
    const all = [...uses, { work, host: task.host }]
    const share = (of: Work) => shareOf(plan, usesOfRole(all, of.role)) / roleOf(plan, of).weight
    return share(task.work) <= share(work)
  })
}

/** When it has waited for `patienceS` although it would fit without this task, and those that came after. */
function delayOf(
  plan: QueuePlan,
  { work, sinceS }: Waiter,
  task: Task,
  places: readonly Placement[],
  moments: readonly Moment[],
): number | undefined {
  const isDelayed = ({ running, waiting }: Moment) => {
    if (!waiting.some((each) => each.work === work && each.sinceS === sinceS)) return false
    const earlier = running.filter((each) => each.startS < task.startS)
    return places.some(
      (place) => hasRoom(plan, place, earlier) && !hasRoom(plan, place, [...earlier, task]),
    )
  }
  const delayed = moments.filter(
    (each) => each.atS > task.startS && each.running.includes(task) && isDelayed(each),
  )
  return delayed.find(({ atS }) => atS >= delayed[0]!.atS + patienceS)?.atS
}

/**
 * Q2 as well: work starts by the time that `meseta queue` has shown while room lay idle for it.
 * Exceptions: in the meantime, work that may pass it has started or waited, another framework has, or
 * a task has been killed.
 */
export function brokenPromise(history: History, moments: readonly Moment[]): Finding | undefined {
  const { plan } = history
  for (const moment of moments)
    for (const holder of moment.waiting) {
      const { work, entry, sinceS } = holder
      if (entry?.startsByS === undefined || moment.look!.atS <= sinceS) continue
      const dueS = Math.max(entry.startsByS, moment.atS) + patienceS
      const due = moments.find(({ atS }) => atS >= dueS)
      if (!due?.waiting.some((each) => each.work === work && each.sinceS === sinceS)) continue
      const hosts = reservableBy(plan, holder, moment.running, sinceS).flat()
      if (!hosts.every(({ host }) => liesIdle(plan, work, host, moment))) continue
      const isDisturbed = (each: Moment) =>
        isPreempting(history, each.atS) ||
        each.waiting.some(
          ({ work: other }) =>
            other !== work &&
            (other.kind === 'framework' ||
              mayPass(plan, other, work, each.running) ||
              (each.starting?.work === other && isExcused(history, each.starting, holder, each))),
        )
      const meantime = moments.filter(({ atS }) => atS >= moment.look!.atS && atS <= dueS)
      if (meantime.some(isDisturbed)) continue
      const reason = `${work.name} still waits, although at ${moment.look!.atS.toFixed(1)} s the queue said that it starts by ${entry.startsByS.toFixed(1)} s`
      return { rule: 'Q2', atS: due.atS, work, reason }
    }
  return undefined
}
