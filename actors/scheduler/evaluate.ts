/** Evaluates the workloads that have changed, and carries out their plans. */

import { checkFeasibility } from './placement/feasibility.ts'
import { launchAll, pendingGroups } from './placement/launch.ts'
import { preempt } from './placement/preempt.ts'
import { publishRoute } from './services/routing.ts'
import { type SchedulerState, VACATE_MS } from './state.ts'
import type { TaskRecord } from './task-records.ts'
import type { Plan, Workload } from './workload.ts'

/** Evaluate at least this often, because somebody may set the clock. */
const EVALUATION_MS_MAX = 60_000
/** For one service or job in one evaluation. */
const STEPS_MAX = 10
/** Offers arrive within this time after REVIVE. */
const GATHER_MS = 100

export function evaluate(state: SchedulerState): void {
  const nowMs = state.cx.now()
  const isNew = decideAll(state, nowMs)
  const pending = rolesNeedingOffers(state)
  const needsOffers = pending.size > 0
  reviveOrSuppress(state, pending, isNew)
  checkFeasibility(state, pendingGroups(state), isNew)
  const gatherMs = needsOffers ? state.gatherMs - state.cx.monotonic() : 0
  const gangMs = gatherMs > 0 ? gatherMs : launchAll(state, nowMs)
  const preemptMs = preemptForAll(state)
  let waitMs = state.dirty.size > 0 ? 0 : Math.min(gangMs, preemptMs, EVALUATION_MS_MAX)
  for (const { nextEvaluationMs } of state.plans.values())
    waitMs = Math.min(waitMs, nextEvaluationMs - nowMs)
  state.cx.after('evaluate', Math.max(0, waitMs), () => evaluate(state))
}

/** Returns how long until the next group may preempt tasks, ms. */
function preemptForAll(state: SchedulerState): number {
  const pending = pendingGroups(state)
  const names = new Set(pending.map(({ name }) => name))
  for (const name of state.waiting.keys()) if (!names.has(name)) state.waiting.delete(name)
  let waitMs = Number.POSITIVE_INFINITY
  for (const group of pending) {
    const rank = state.workloads.get(group.record)?.rank ?? 0
    if (rank > 0) waitMs = Math.min(waitMs, preempt(state, group, rank))
  }
  return waitMs
}

/** The roles that need offers. */
function rolesNeedingOffers({ plans, roles }: SchedulerState): Set<string> {
  const needed = new Set<string>()
  for (const { groups } of plans.values()) {
    for (const { pending, template } of groups) {
      for (const { version } of pending)
        needed.add(template(version).storage === undefined ? roles.main : roles.storage)
    }
  }
  return needed
}

/** @param isNew something else is wanted, so declined offers may be useful now */
function reviveOrSuppress(
  state: SchedulerState,
  pending: ReadonlySet<string>,
  isNew: boolean,
): void {
  const { driver, roles, isRevived } = state
  if (pending.has(roles.storage)) roles.add(roles.storage)
  const revived = [...pending].filter((role) => isNew || isRevived.get(role) !== true)
  if (revived.length > 0) {
    driver.revive(revived)
    state.gatherMs = state.cx.monotonic() + GATHER_MS
  }
  const known = new Set([roles.main, ...isRevived.keys()])
  const suppressed = [...known].filter(
    (role) => !pending.has(role) && isRevived.get(role) !== false,
  )
  if (suppressed.length > 0) driver.suppress(suppressed)
  for (const role of known) isRevived.set(role, false)
  for (const role of pending) isRevived.set(role, true)
}

/** Returns whether anything is wanted that was not wanted before. */
function decideAll(state: SchedulerState, nowMs: number): boolean {
  const leaving = new Set(
    [...state.maintenance].filter(([, beginMs]) => beginMs - nowMs <= VACATE_MS).map(([id]) => id),
  )
  let isNew = false
  for (const [record, workload] of state.workloads) {
    const before = state.plans.get(record)
    if (!state.dirty.has(record) && before !== undefined && before.nextEvaluationMs > nowMs)
      continue
    // One change can lead to the next: reverting a failed update may complete it at once.
    let steps = 0
    while (steps < STEPS_MAX && workload.settle(nowMs)) steps++
    if (steps > 0) state.records.put(record, workload.document)
    const plan = workload.decide({ nowMs, leaving })
    state.plans.set(record, plan)
    state.dirty.delete(record)
    isNew ||= hasNewPlacements(plan, before)
    for (const task of plan.kills) drainAndKill(state, workload, task)
    publishRoute(state, workload)
  }
  return isNew
}

/** Kills a task when it has had time to finish its requests. */
function drainAndKill(
  { cx, driver, tasks }: SchedulerState,
  workload: Workload,
  task: TaskRecord,
): void {
  const { task_id, agent_id } = task
  const drainMs = workload.drainMs?.(task) ?? 0
  task.ending = true
  const kill = () => {
    if (tasks.has(task_id)) driver.kill(task_id, { agentId: agent_id })
  }
  if (drainMs === 0) kill()
  else cx.after(`end ${task_id}`, drainMs, kill)
}

function hasNewPlacements(plan: Plan, before: Plan | undefined): boolean {
  const keys = ({ groups }: Plan) =>
    groups.flatMap(({ name, pending }) =>
      pending.map(({ index, version }) => `${name} ${index} ${version}`),
    )
  const known = new Set(before === undefined ? [] : keys(before))
  return keys(plan).some((key) => !known.has(key))
}
