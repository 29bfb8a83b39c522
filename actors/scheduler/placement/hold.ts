/**
 * Keeps gangs from starving. A gang needs room for all of its tasks at once, but resources come free
 * one task at a time. So the first gang in the queue holds what comes free on the agents that it needs,
 * and other jobs pass it there only if their time limit ends before it can start (backfill).
 *
 * A gang that also depends on other frameworks gives up after a while, and tries again after a
 * random pause. Otherwise two frameworks with gangs could block each other for ever. The master keeps
 * room for it if their tasks overtake it, as it does for large single tasks (demand.ts).
 */

import { groupBy } from '../../../src/base/group-by.ts'
import { mapValues } from '../../../src/base/map-values.ts'
import { expectedRemaining } from '../../../src/base/remaining.ts'
import { backoff } from '../../../src/base/time.ts'
import { reservationRole } from '../../../src/resources/index.ts'
import {
  AMOUNT_NAMES,
  type Amounts,
  addAmounts,
  amountsIn,
  atLeastNothing,
  excessOf,
  noAmounts,
  toAmounts,
} from '../../../src/workloads/fit/amounts.ts'
import { launchAmounts } from '../../../src/workloads/parts.ts'
import type { Template } from '../../../src/workloads/spec.ts'
import { usesStorage } from '../../../src/workloads/storage.ts'
import { nextTemplateOf } from '../core/groups.ts'
import { rolesOfName, topRoleOf } from '../core/roles.ts'
import { type Core, scheduleEvaluation } from '../core/state.ts'
import { idOf } from '../data/volumes/on-agents.ts'
import { forecast, type Occupant, takesSharedRoom } from './forecast.ts'
import type { Shares } from './order.ts'
import type { Forecast, Hold, PlacementState, Waiter } from './state.ts'
import type { Survey } from './survey.ts'

/** How long a gang holds resources while it depends on others. */
const GATHER_MS = 30_000
const PAUSE_MS = 2000
const PAUSE_MS_MAX = 120_000
/** How long a forecast is used. */
export const FORECAST_MS = 2000

/** What the tasks of the scheduler use, by agent id. */
export function usageByAgent({ tasks }: Core): Survey['own'] {
  const usage = new Map<string, Amounts>()
  for (const { workload, task } of tasks.values()) {
    const template = workload.templateOf(task)
    if (takesSharedRoom(task, template))
      usage.set(task.agent_id, addAmounts(usage.get(task.agent_id) ?? noAmounts(), template))
  }
  return usage
}

/** Updates the present hold, or ends it. */
export function reviewHold(state: PlacementState, waiters: readonly Waiter[]): void {
  const { hold, cx } = state
  if (hold === undefined) return
  const waiter = waiters.find(({ wait }) => wait === hold.waiter.wait)
  const predicted = waiter && forecastOf(state, waiter)
  state.hold = undefined
  if (waiter === undefined || predicted === undefined) return
  const nowMs = cx.monotonic()
  const untilMs = predicted.awaitsJobs ? undefined : (hold.untilMs ?? nowMs + GATHER_MS)
  if (untilMs === undefined || nowMs < untilMs) {
    state.hold = { ...holdOf(state, waiter, predicted), untilMs, lendMs: hold.lendMs }
    return
  }
  const pauseMs = backoff(PAUSE_MS, PAUSE_MS_MAX, waiter.wait.tries++)
  waiter.wait.againMs = nowMs + pauseMs * (0.5 + cx.random.next())
  // Its holding has made others decline offers that they can use now.
  state.isRevived.clear()
  scheduleEvaluation(state)
}

/** A whole place for one of its tasks is needed wherever it comes free, and cannot wait for the next forecast. */
function holdOf(state: PlacementState, waiter: Waiter, predicted: Forecast) {
  const { group, role } = waiter
  const template = nextTemplateOf(group)
  const agents = new Set(predicted.agents)
  for (const { agent_id, resources = [] } of state.offers.values()) {
    if (!predicted.candidates.has(agent_id.value)) continue
    if (!excessOf(launchAmounts(template), amountsIn(resources))) agents.add(agent_id.value)
  }
  const limits = state.surveyor.last?.limits.get(topRoleOf(role))
  const used =
    limits && addAmounts(usageOfRole(state, role).present, template, group.pending.length)
  const spareQuota = mapValues(
    limits ?? {},
    (limit = 0, name) => limit - (used?.[name as keyof Amounts] ?? 0),
  )
  return { waiter, forecast: { ...predicted, agents }, spareQuota }
}

export function wantsHold({ group, wait }: Waiter, nowMs: number): boolean {
  return group.together && nowMs >= wait.againMs
}

/**
 * Call this for each group that found no place, in the order of the queue.
 * @param ahead those before it that found none either
 * @param wanting all before it that want more than they got
 */
export function considerHold(
  state: PlacementState,
  waiter: Waiter,
  ahead: readonly Waiter[],
  wanting: readonly Waiter[],
): void {
  const nowMs = state.cx.monotonic()
  const { hold } = state
  if (hold !== undefined && (hold.waiter.wait === waiter.wait || !outranks(waiter, hold.waiter)))
    return
  const canHold = (each: Waiter) => {
    const predicted = nowMs < each.wait.againMs ? undefined : forecastOf(state, each)
    return predicted !== undefined && (predicted.awaitsJobs || each.group.together)
  }
  if (!wantsHold(waiter, nowMs) || !canHold(waiter)) return
  // A gang must not take what comes free from work that is before it.
  const isOwed = (each: Waiter) => {
    const { agents, awaitsJobs, fitsNow } = forecastOf(state, each) ?? {}
    return agents?.size !== 0 && (awaitsJobs === true || fitsNow === true)
  }
  if (wanting.some((each) => each.role !== waiter.role && isOwed(each))) return
  const first = ahead.find(canHold) ?? waiter
  if (first.role !== waiter.role || !first.group.together || first.wait === hold?.waiter.wait)
    return
  const predicted = forecastOf(state, first) as Forecast
  const untilMs = predicted.awaitsJobs ? undefined : nowMs + GATHER_MS
  state.hold = { ...holdOf(state, first, predicted), untilMs, lendMs: 0 }
  // It may have declined a part of what it needs.
  if (state.roles.has(first.role)) state.driver.revive([first.role])
}

/** Whether it goes before the holder, even if it came later. Services must not stay down. */
export function outranks(waiter: Waiter, holder: Waiter): boolean {
  const lead = waiter.workload.rank - holder.workload.rank
  if (waiter.role === holder.role && lead > 0) return true
  return waiter.isLasting && !holder.isLasting && (lead >= 0 || waiter.role !== holder.role)
}

/** From which agents the hold keeps the group away: those that the gang holds, or all. */
export function barrierFor(state: PlacementState, waiter: Waiter): 'held' | 'all' | undefined {
  const { hold, cx } = state
  if (hold === undefined || mayPass(waiter, hold, cx.now())) return undefined
  const isOtherRole = topRoleOf(hold.waiter.role) !== topRoleOf(waiter.role)
  if (isOtherRole) return isWithinGuarantee(state, waiter) ? undefined : 'held'
  const { group } = waiter
  // Wherever it ran, it would use up the quota that the holder needs.
  return tasksBesideHold(state, waiter) < (group.together ? group.pending.length : 1)
    ? 'all'
    : 'held'
}

/** How many more tasks of the group leave the holder enough of their role's limit. */
export function tasksBesideHold({ hold, cx }: PlacementState, waiter: Waiter): number {
  const shares = hold && topRoleOf(hold.waiter.role) === topRoleOf(waiter.role)
  if (!shares || mayPass(waiter, hold, cx.now())) return Number.POSITIVE_INFINITY
  const wanted = toAmounts(nextTemplateOf(waiter.group))
  const counts = AMOUNT_NAMES.filter((name) => wanted[name] > 0).map((name) =>
    // Amounts are thousandths.
    Math.floor(((hold.spareQuota[name] ?? Number.POSITIVE_INFINITY) + 0.0005) / wanted[name]),
  )
  return Math.min(...counts)
}

/** A task of this role has got a place. */
export function chargeHold({ hold }: PlacementState, role: string, template: Template): void {
  if (hold === undefined || topRoleOf(hold.waiter.role) !== topRoleOf(role)) return
  const amounts = toAmounts(template)
  for (const name of AMOUNT_NAMES)
    if (hold.spareQuota[name] !== undefined) hold.spareQuota[name] -= amounts[name]
}

/** A gang may wait for ever for the jobs of its own role, and must not void a guarantee meanwhile. */
function isWithinGuarantee({ surveyor }: PlacementState, { group, role }: Waiter): boolean {
  const top = topRoleOf(role)
  const guarantee = surveyor.last?.guarantees.get(top)
  if (guarantee === undefined) return false
  const used = toAmounts(surveyor.last?.consumed.get(top) ?? {})
  const template = nextTemplateOf(group)
  const wanted = addAmounts(used, template, group.together ? group.pending.length : 1)
  return excessOf(wanted, guarantee) === undefined
}

function mayPass(waiter: Waiter, { waiter: holder, forecast }: Hold, nowMs: number): boolean {
  if (waiter.wait === holder.wait || outranks(waiter, holder)) return true
  const { timeLimit } = waiter.group
  return (
    timeLimit !== undefined &&
    nowMs + timeLimit * 1000 <= (forecast.startMs ?? Number.NEGATIVE_INFINITY)
  )
}

/** Undefined: holding resources would not help it. */
function forecastOf(state: PlacementState, waiter: Waiter): Forecast | undefined {
  const { group, wait } = waiter
  if (state.feasibility.reasons.has(group.name) || !state.roles.has(waiter.role)) return undefined
  state.surveyor.keepFresh()
  const nowMs = state.cx.monotonic()
  if (wait.forecast === undefined || nowMs - wait.forecast.atMs >= FORECAST_MS)
    wait.forecast = { value: predict(state, waiter), atMs: nowMs }
  return wait.forecast.value
}

function predict(state: PlacementState, { group, role, wait }: Waiter): Forecast | undefined {
  const { surveyor, master, maintenance, hold } = state
  const template = nextTemplateOf(group)
  // An instance with storage waits for its own reservation.
  if (surveyor.last === undefined || usesStorage(template)) return undefined
  // It would hold the agents that its group cannot use.
  if (state.data.colocations.get(group.record) !== undefined) return undefined
  const agents = surveyor.last.agents.filter((agent) => !maintenance.has(idOf(agent)))
  const survey = { ...surveyor.last, agents }
  const { lasting, present } = usageOfRole(state, role)
  for (const sum of [lasting, present])
    addAmounts(sum, template, group.together ? group.pending.length : 1)
  const limits = survey.limits.get(topRoleOf(role)) ?? {}
  if (excessOf(lasting, limits) !== undefined) return undefined
  const held = hold?.waiter.wait === wait ? hold.forecast.agents : new Set<string>()
  const occupants = occupantsOf(state)
  const predicted = forecast(group, { survey, occupants, role, region: master.region, held })
  // Until its role is below its limit, free resources are of no use to it.
  const awaitsQuota = predicted !== undefined && excessOf(present, limits) !== undefined
  return awaitsQuota ? { candidates: new Set(), agents: new Set(), awaitsJobs: true } : predicted
}

/** What the scheduler's tasks and storage use of a top-level role's limit: all of it, and what stays. */
export function usageOfRole(
  { tasks, roles, surveyor }: PlacementState,
  role: string,
): Record<'lasting' | 'present', Amounts> {
  const [lasting, present] = [noAmounts(), noAmounts()]
  const idleStorage = amountsIn(
    (surveyor.last?.storage ?? []).filter(
      (each) => topRoleOf(reservationRole(each)) === topRoleOf(role),
    ),
  )
  for (const { workload, task } of tasks.values()) {
    const own = rolesOfName(roles, workload.document.name).main
    if (task.borrowed || topRoleOf(own) !== topRoleOf(role)) continue
    const stays = workload.isLasting && task.ending !== true
    const template = workload.templateOf(task)
    for (const sum of stays ? [lasting, present] : [present]) addAmounts(sum, template)
    if (!takesSharedRoom(task, template)) addAmounts(idleStorage, template, -1)
  }
  for (const sum of [lasting, present]) addAmounts(sum, atLeastNothing(idleStorage))
  return { lasting, present }
}

function occupantsOf({ tasks, cx }: PlacementState): Occupant[] {
  const nowMs = cx.now()
  return [...groupBy(tasks.values(), ({ workload }) => workload)].flatMap(([workload, own]) => {
    const remaining = expectedRemaining(own.map(({ task }) => nowMs - task.launched_ms))
    return own.map(({ task }): Occupant => {
      const stays = workload.isLasting && task.ending !== true
      const endMs = task.ending ? 0 : (workload.deadlineMs?.(task) ?? Number.POSITIVE_INFINITY)
      const likelyEndMs = Math.min(endMs, nowMs + remaining(nowMs - task.launched_ms))
      return {
        task,
        template: workload.templateOf(task),
        endMs: stays ? undefined : endMs,
        likelyEndMs,
      }
    })
  })
}

/** The queue. The gang that holds resources stays at its head, whatever the shares do meanwhile. */
export function inOrder(
  { hold }: PlacementState,
  shares: Shares | undefined,
  waiters: Waiter[],
): Waiter[] {
  shares?.sort(waiters)
  if (hold === undefined) return waiters
  const tier = (each: Waiter) =>
    each.wait === hold.waiter.wait ? 1 : outranks(each, hold.waiter) ? 0 : 2
  return waiters.sort((a, b) => tier(a) - tier(b))
}
