/** Evaluates the workloads that have changed, and carries out their plans. */

import { killOf, VACATE_MS } from './core/state.ts'
import { setPlan } from './core/tables.ts'
import type { TaskRecord } from './core/task-records.ts'
import type { Plan, Workload } from './core/workload.ts'
import { agentsToLeave } from './data/colocation.ts'
import { withoutStickyHosts } from './data/path-hosts.ts'
import { regroup, updateClaims, withAdmitted, withoutDeadlock } from './data/plans.ts'
import { place } from './placement/place.ts'
import { publishRoute } from './services/traffic/routing.ts'
import { releaseFormerValues } from './services/updates/secrets.ts'
import type { SchedulerState } from './state.ts'

/** Evaluate at least this often, because somebody may set the clock. */
const EVALUATION_MS_MAX = 60_000
/** A kill may get lost unnoticed, which would hold up an update until the next reconciliation. */
const KILL_AGAIN_MS = 30_000
/** For one service or job in one evaluation. */
const STEPS_MAX = 10
/**
 * An evaluation passes over all services and jobs, however few have changed. So the next one waits
 * for 1 ms for every so many of them, and the events in between share it: 100 ms with 20,000.
 */
const WORKLOADS_PER_MS = 200

interface EvaluatedState extends SchedulerState {
  /** When the last evaluation ended (monotonic). */
  evaluatedMs?: number
}

export function evaluate(state: EvaluatedState): void {
  const { cx, workloads, evaluatedMs = Number.NEGATIVE_INFINITY } = state
  const pauseMs = evaluatedMs + Math.floor(workloads.size / WORKLOADS_PER_MS) - cx.monotonic()
  const waitMs = pauseMs > 0 ? pauseMs : evaluateNow(state)
  cx.after('evaluate', Math.max(0, waitMs), () => evaluate(state))
}

/** Returns the time until the next evaluation is due, ms. */
function evaluateNow(state: EvaluatedState): number {
  const nowMs = state.cx.now()
  const isNew = decideAll(state, nowMs)
  releaseFormerValues(state.services)
  const placeMs = place(state.placement, isNew, nowMs)
  let waitMs = state.dirty.size > 0 ? 0 : Math.min(placeMs, EVALUATION_MS_MAX)
  for (const { nextEvaluationMs } of state.plans.values())
    waitMs = Math.min(waitMs, nextEvaluationMs - nowMs)
  state.evaluatedMs = state.cx.monotonic()
  return waitMs
}

/** Returns whether anything is wanted that was not wanted before. */
function decideAll(state: SchedulerState, nowMs: number): boolean {
  const leaving = new Set(
    [...state.maintenance].filter(([, beginMs]) => beginMs - nowMs <= VACATE_MS).map(([id]) => id),
  )
  const { data, adoption } = state
  regroup(data, leaving)
  let isNew = false
  for (const [record, workload] of state.workloads) {
    const before = state.plans.get(record)
    if (!state.dirty.has(record) && before !== undefined && before.nextEvaluationMs > nowMs)
      continue
    const decide = () => {
      // One change can lead to the next: reverting a failed update may complete it at once.
      let steps = 0
      while (steps < STEPS_MAX && workload.settle(nowMs)) steps++
      if (steps > 0) state.records.put(record, workload.document)
      const colocation = data.colocations.get(record)
      const toLeave =
        colocation === undefined
          ? withoutStickyHosts(data, workload, leaving)
          : agentsToLeave(colocation, leaving)
      return withoutDeadlock(data, workload, workload.decide({ nowMs, leaving: toLeave }))
    }
    const plan = adoption?.plan(workload, decide) ?? withAdmitted(data, workload, decide())
    setPlan(state, record, plan)
    isNew ||= hasNewPlacements(plan, before)
    if (plan.kills.length > 0) workload.willKill?.(plan.kills)
    const namesMs = state.names.drainMs(record, plan.kills)
    for (const task of plan.kills) drainAndKill(state, workload, task, namesMs)
    state.names.update(workload)
    publishRoute(state.services, workload)
  }
  // The tasks that have waited for some data have declined their offers.
  return updateClaims(data) || isNew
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
