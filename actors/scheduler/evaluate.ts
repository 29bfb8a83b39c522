/** Evaluates the workloads that have changed, and carries out their plans. */

import { usesStorage } from '../../src/workloads/storage.ts'
import type { TaskGroup } from './core/groups.ts'
import { rolesOfName } from './core/roles.ts'
import type { TaskRecord } from './core/task-records.ts'
import type { Plan, Workload } from './core/workload.ts'
import { agentsToLeave, Colocations } from './data/colocation.ts'
import { withoutHeldStorage } from './data/holders.ts'
import { formerUsers, withoutDeadlock } from './data/removed-tasks.ts'
import { watchData } from './data/watch.ts'
import { stateDemand } from './placement/demand.ts'
import { checkFeasibility } from './placement/feasibility.ts'
import { withHeadroom } from './placement/headroom.ts'
import { launchAll } from './placement/launch/launch.ts'
import { waitersOf } from './placement/order.ts'
import { preempt } from './placement/preempt.ts'
import { publishRoute } from './services/traffic/routing.ts'
import { releaseFormerValues } from './services/updates/secrets.ts'
import { killOf, type SchedulerState, VACATE_MS } from './state.ts'

/** Evaluate at least this often, because somebody may set the clock. */
const EVALUATION_MS_MAX = 60_000
/** A kill may get lost unnoticed, which would hold up an update until the next reconciliation. */
const KILL_AGAIN_MS = 30_000
/** For one service or job in one evaluation. */
const STEPS_MAX = 10
/** Offers arrive within this time after REVIVE. */
const GATHER_MS = 100

export function evaluate(state: SchedulerState): void {
  const nowMs = state.cx.now()
  const isNew = decideAll(state, nowMs)
  releaseFormerValues(state)
  const all = waitersOf(state)
  const waiters = withHeadroom(state, all)
  const groups = waiters.map(({ group }) => group)
  if (groups.some(({ record }) => state.colocations.get(record)?.data.length)) watchData(state)
  const isRevived = reviveOrSuppress(state, rolesNeedingOffers(state, groups), isNew)
  checkFeasibility(
    state,
    all.map(({ group }) => group),
    isNew || isRevived,
  )
  stateDemand(state, waiters)
  const gatherMs = waiters.length > 0 ? state.gatherMs - state.cx.monotonic() : 0
  const launchMs = gatherMs > 0 ? gatherMs : launchAll(state, waiters, nowMs)
  const preemptMs = preemptForAll(state, groups)
  let waitMs = state.dirty.size > 0 ? 0 : Math.min(launchMs, preemptMs, EVALUATION_MS_MAX)
  for (const { nextEvaluationMs } of state.plans.values())
    waitMs = Math.min(waitMs, nextEvaluationMs - nowMs)
  state.cx.after('evaluate', Math.max(0, waitMs), () => evaluate(state))
}

/** Returns how long until the next group may preempt tasks, ms. */
function preemptForAll(state: SchedulerState, pending: readonly TaskGroup[]): number {
  const names = new Set(pending.map(({ name }) => name))
  for (const name of state.waiting.keys()) if (!names.has(name)) state.waiting.delete(name)
  let waitMs = Number.POSITIVE_INFINITY
  for (const group of pending) {
    const rank = state.workloads.get(group.record)?.rank ?? 0
    if (rank > 0) waitMs = Math.min(waitMs, preempt(state, group, rank))
  }
  return waitMs
}

function rolesNeedingOffers(
  { roles, colocations }: SchedulerState,
  groups: readonly TaskGroup[],
): Set<string> {
  const needed = new Set<string>()
  for (const { record, name, pending, template } of groups) {
    const { main, storage } = rolesOfName(roles, name)
    for (const version of new Set(pending.map((each) => each.version)))
      needed.add(usesStorage(template(version)) ? storage : main)
    // These offers tell if the agent with the data of its group has a new id.
    if (colocations.get(record)?.data.length) needed.add(storage)
  }
  return needed
}

/**
 * Returns whether it has revived a role.
 * @param isNew something else is wanted, so declined offers may be useful now
 */
function reviveOrSuppress(
  state: SchedulerState,
  needed: ReadonlySet<string>,
  isNew: boolean,
): boolean {
  const { cx, driver, roles, isRevived } = state
  for (const role of needed) roles.add(role)
  const revived = roles.subscribed.filter(
    (role) => needed.has(role) && (isNew || isRevived.get(role) !== true),
  )
  if (revived.length > 0) {
    driver.revive(revived)
    // A stream of new work must not postpone all launches.
    if (state.gatherMs + GATHER_MS <= cx.monotonic() || state.offers.size === 0)
      state.gatherMs = cx.monotonic() + GATHER_MS
  }
  const suppressed = roles.subscribed.filter(
    (role) => !needed.has(role) && isRevived.get(role) !== false,
  )
  if (suppressed.length > 0) driver.suppress(suppressed)
  for (const role of roles.subscribed) isRevived.set(role, needed.has(role))
  return revived.length > 0
}

/** Returns whether anything is wanted that was not wanted before. */
function decideAll(state: SchedulerState, nowMs: number): boolean {
  const leaving = new Set(
    [...state.maintenance].filter(([, beginMs]) => beginMs - nowMs <= VACATE_MS).map(([id]) => id),
  )
  const former = state.colocations
  state.colocations = Colocations.of(state, leaving)
  let isNew = false
  for (const [record, workload] of state.workloads) {
    const colocation = state.colocations.get(record)
    if (colocation?.host?.agent_id !== former.get(record)?.host?.agent_id) state.dirty.add(record)
    const before = state.plans.get(record)
    if (!state.dirty.has(record) && before !== undefined && before.nextEvaluationMs > nowMs)
      continue
    const decide = () => {
      // One change can lead to the next: reverting a failed update may complete it at once.
      let steps = 0
      while (steps < STEPS_MAX && workload.settle(nowMs)) steps++
      if (steps > 0) state.records.put(record, workload.document)
      const toLeave = colocation === undefined ? leaving : agentsToLeave(colocation, leaving)
      const wanted = workload.decide({ nowMs, leaving: toLeave })
      return withoutHeldStorage(state, workload, withoutDeadlock(state, workload, wanted))
    }
    const plan = state.adoption?.plan(workload, decide) ?? decide()
    state.plans.set(record, plan)
    state.dirty.delete(record)
    isNew ||= hasNewPlacements(plan, before)
    const namesMs = state.names.drainMs(record, plan.kills)
    for (const task of plan.kills) drainAndKill(state, workload, task, namesMs)
    state.names.update(workload)
    publishRoute(state, workload)
  }
  const awaited = state.formerUsers
  state.formerUsers = formerUsers(state)
  // The tasks that have waited for one of them have declined their offers.
  const left = new Set(state.formerUsers.map(({ task }) => task))
  return isNew || awaited.some(({ task }) => !left.has(task))
}

/** Kills a task when it has had time to finish its requests. */
function drainAndKill(
  { cx, driver, tasks, records, logins }: SchedulerState,
  workload: Workload,
  task: TaskRecord,
  leastMs: number,
): void {
  const { task_id } = task
  const drainMs = Math.max(workload.drainMs?.(task) ?? 0, leastMs)
  task.ending = true
  // The next leader must know the decision that led to it.
  const kill = (): void =>
    records.whenWritten(workload.record, () => {
      if (!tasks.has(task_id)) return
      driver.kill(task_id, killOf(workload, task))
      // If it is unreachable, the SDK repeats the kill when its agent returns. Until then, it
      // must not act beside its successor.
      if (task.state === 'unreachable') logins.end(task_id)
      else cx.after(`end ${task_id}`, KILL_AGAIN_MS, kill)
    })
  if (drainMs === 0) kill()
  else cx.after(`end ${task_id}`, drainMs, kill)
}

function hasNewPlacements(plan: Plan, before: Plan | undefined): boolean {
  const keys = ({ groups }: Plan) =>
    groups.flatMap(({ name, run, pending }) =>
      // All tasks of a run need the same, so the next one is nothing new.
      run !== undefined && pending.length > 0
        ? [name]
        : pending.map(({ index, version }) => `${name} ${index} ${version}`),
    )
  const known = new Set(before === undefined ? [] : keys(before))
  return keys(plan).some((key) => !known.has(key))
}
