/** The rules about work that fits free room: Q1, Q4 and Q6. */
import {
  type Finding,
  firstLasting,
  type History,
  type Moment,
  patienceS,
  toldOf,
} from './history.ts'
import { holdsBeside, outranks, reservationsAgainst } from './passing.ts'
import { graceS, type QueuePlan, type Work, widthOf } from './plan.ts'
import { fits, fitsOn, isWithinLimit, placementsOf, type Use } from './room.ts'

/** The masters keep the room of a preemption for this long after the kill. */
const keptAfterKillS = 12

/** Whether room may be kept at that time for work that tasks are killed for. */
export function isPreempting({ tasks }: History, atS: number): boolean {
  return tasks.some(
    (task) =>
      task.end === 'killed' && atS > toldOf(task) - graceS - 2 && atS < task.endS + keptAfterKillS,
  )
}

/**
 * Q1, no needless wait. Work that fits now, within the quotas, starts within seconds. Exceptions:
 * - the room may be reserved for other work that it may not pass. The rule does not know where that
 *   work has reserved, so any place counts at which it may wait;
 * - a preemption is under way.
 */
export function needlessWait(history: History, moments: readonly Moment[]): Finding | undefined {
  const { plan } = history
  return firstLasting('Q1', moments, (waiter, moment) => {
    const { running, atS } = moment
    const hasRoom = (uses: readonly Use[]) => fits(plan, waiter.work, uses)
    if (!hasRoom(running) || isPreempting(history, atS)) return undefined
    if (!holdsBeside(reservationsAgainst(plan, waiter, moment), running, hasRoom)) return undefined
    const hosts = placementsOf(plan, waiter.work, running).flatMap((all) => all.map((x) => x.host))
    return `has waited although it fits on ${[...new Set(hosts)].join(', ')}, and may use that room`
  })
}

/**
 * Q4, no needless kill. A task is killed only for work that may preempt it, and that has lacked room
 * at some time since shortly before the notice. That is a higher class of its role, or with
 * preemption another role. Work that an idle cluster could not run may preempt nothing.
 */
export function needlessKill(
  { plan, tasks }: History,
  moments: readonly Moment[],
): Finding | undefined {
  const victims = tasks.filter(({ end }) => end === 'killed').sort((a, b) => toldOf(a) - toldOf(b))
  for (const victim of victims) {
    const { work, host } = victim
    const endS = toldOf(victim)
    const mayPreempt = (other: Work) =>
      fits(plan, other, []) &&
      (outranks(other, work) || (plan.preemption !== 'off' && other.role !== work.role))
    const recent = moments.filter(({ atS }) => atS < endS && atS > endS - graceS - patienceS)
    const lacksRoom = ({ running, waiting }: Moment) => {
      const wanted = waiting
        .filter((each) => mayPreempt(each.work))
        .flatMap((each) => Array<Work>(each.count / widthOf(each.work)).fill(each.work))
      return !fitAnyhow(plan, wanted, running)
    }
    if (recent.some(lacksRoom)) continue
    const reason = `${work.name} is killed on ${host}, although no work that may preempt it lacks room`
    return { rule: 'Q4', atS: endS, work, reason }
  }
  return undefined
}

/** Whether all of them fit, wherever the earlier ones go. */
export function fitAnyhow(
  plan: QueuePlan,
  [first, ...rest]: Work[],
  uses: readonly Use[],
): boolean {
  if (first === undefined) return true
  const all = placementsOf(plan, first, uses)
  return all.length > 0 && all.every((each) => fitAnyhow(plan, rest, [...uses, ...each]))
}

/** An offer of a host that has just come free may still be on its way. */
const offerS = 3

/**
 * Q6, GPU hosts last. A task of a job without GPUs starts on a host with GPUs only if no other host has
 * room that it may use. Exceptions: a gang, which may need all hosts; a service, whose instances
 * spread; and room that has been free for only a moment, or that other work takes just then. That
 * includes room in its role's limit that another framework has just used, and would take again.
 */
export function needlessGpuHost(history: History, moments: readonly Moment[]): Finding | undefined {
  const { plan } = history
  const plain = plan.hosts.filter(({ size }) => size.gpus === 0)
  for (const moment of moments) {
    const { starting, atS, waiting } = moment
    if (starting?.work.kind !== 'job' || starting.work.size.gpus > 0) continue
    const { work, host } = starting
    if (plain.some(({ name }) => name === host) || isPreempting(history, atS)) continue
    const waiter = waiting.find((each) => each.work === work)!
    const around = history.tasks.filter(
      (task) => task.startS < atS + offerS && task.endS > atS - offerS,
    )
    const foreign = around.filter((task) => task.work.kind === 'framework')
    if (!isWithinLimit(plan, work, [...new Set([...moment.running, ...foreign])])) continue
    const hasRoom = (uses: readonly Use[]) => plain.some((each) => fitsOn(each, work, uses))
    if (!holdsBeside(reservationsAgainst(plan, waiter, moment), around, hasRoom)) continue
    const reason = `${work.name} needs no GPU, and starts on ${host} although a host without GPUs has room`
    return { rule: 'Q6', atS, work, reason }
  }
  return undefined
}
