/** What the claims on data mean for the plans of an evaluation. */
import { markDirty } from '../core/tables.ts'
import type { TaskRecord } from '../core/task-records.ts'
import type { Plan, Workload } from '../core/workload.ts'
import { admit } from './admit.ts'
import {
  claimsOnTask,
  currentTaskClaims,
  outgoingClaims,
  transferClaims,
  wantedData,
} from './claims.ts'
import { Colocations } from './colocation.ts'
import { membersWith } from './holders.ts'
import type { DataState } from './state.ts'
import { watchData } from './watch.ts'

/** Call this before the plans are made, with the ids of the agents to vacate. */
export function regroup(state: DataState, leaving: ReadonlySet<string>): void {
  const former = state.colocations
  state.colocations = Colocations.of(state, leaving)
  const all = [...former.all, ...state.colocations.all].flatMap(({ members }) => members)
  for (const { record } of all) {
    const hasMoved =
      state.colocations.get(record)?.host?.agent_id !== former.get(record)?.host?.agent_id
    if (hasMoved) markDirty(state, record)
  }
}

/**
 * Ends the tasks that may not keep their data, and leaves out those that may not start. Tasks of jobs
 * run again. One that only waits for the end of another task keeps its place in the queue (ties.ts).
 */
export function withAdmitted(state: DataState, workload: Workload, plan: Plan): Plan {
  if (state.transfers.size + state.restores.size === 0 && state.doubts === undefined) return plan
  const start = { to: 'start', record: workload.record } as const
  const groups = plan.groups.map((group) => {
    const pending = group.pending.filter(({ version, index }) => {
      const claim = admit(claimsOnTask(state, workload, group.template(version), index), start)
      return claim === undefined || claim.by === 'task'
    })
    return pending.length === group.pending.length ? group : { ...group, pending }
  })
  return withKills({ ...plan, groups }, tasksOnHeldData(state, workload))
}

/** The tasks of a workload that may not keep their data. */
export function tasksOnHeldData(state: DataState, workload: Workload): TaskRecord[] {
  const held = transferClaims(state).filter((claim) => admit([claim], { to: 'run' }))
  return held.flatMap(({ holder }) => membersWith(workload, [holder]))
}

/** Old instances end first if their successors wait for that, as when two services swap their storage. */
export function withoutDeadlock(state: DataState, workload: Workload, plan: Plan): Plan {
  const claims = outgoingClaims(workload)
  const rollout = claims.length > 0 ? workload.rollout?.() : undefined
  const own = claims.filter(({ task }) => task.ending !== true && rollout?.isOutdated(task))
  if (own.length === 0) return plan
  const all = currentTaskClaims(state)
  const awaited = new Set([workload.record])
  const needed = new Set<string>()
  for (const record of awaited) {
    const other = state.workloads.get(record)
    const progress = other?.rollout?.()
    if (other === undefined || progress === undefined) continue
    for (const data of progress.isComplete ? [] : wantedData(other)) needed.add(data)
    for (const claim of all) if (claim.record && needed.has(claim.data)) awaited.add(claim.record)
    for (const each of progress.awaited()) awaited.add(each)
  }
  const blocking = own.flatMap(({ data, task }) => (needed.has(data) ? task : []))
  return withKills(plan, blocking)
}

function withKills(plan: Plan, tasks: readonly TaskRecord[]): Plan {
  const more = tasks.filter(({ ending }) => ending !== true)
  return { ...plan, kills: [...new Set([...plan.kills, ...more])] }
}

/** Call this when the plans are made. Returns whether a task has let go of data that others may wait for. */
export function updateClaims(state: DataState): boolean {
  const before = state.taskClaims
  state.taskClaims = currentTaskClaims(state)
  watchData(state)
  const left = new Set(state.taskClaims.map(({ task }) => task))
  return before.some(({ task }) => !left.has(task))
}
