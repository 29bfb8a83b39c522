/**
 * What all parts of the leading scheduler share: the workloads with their tasks and plans, and the ways
 * to the outside. Every event marks the affected workloads as dirty and schedules an evaluation.
 */

import type { ContainerId } from '../../../protocol/v1/ids.ts'
import type { Offer } from '../../../protocol/v1/index.ts'
import type { TaskStatus } from '../../../protocol/v1/status.ts'
import type { Driver } from '../../../src/framework/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import type { MasterAcls } from '../../../src/security/acl/index.ts'
import type { Books } from './books.ts'
import type { TaskGroup } from './groups.ts'
import { type FrameworkRoles, rolesOfName } from './roles.ts'
import type { RecordStore } from './store.ts'
import type { Surveyor } from './survey.ts'
import type { TaskRecord } from './task-records.ts'
import type { Plan, Workload } from './workload.ts'

export interface Core {
  readonly cx: Context
  readonly driver: Driver
  readonly records: RecordStore
  readonly roles: FrameworkRoles
  readonly rules: MasterAcls
  /** The user of tasks that do not name one. */
  readonly defaultUser: string
  /** The user of its framework. */
  readonly frameworkUser: string
  /** All agents share one file system, whatever their host names. */
  readonly isSingleHost: boolean
  /** When a scheduler first read the records, if they have ever been restored from a backup. */
  readonly restoredMs: number | undefined
  readonly master: {
    /** Since when the scheduler has had one. */
    subscribedMs?: number | undefined
    region?: string | undefined
    /** Whether it ends tasks for roles that wait. */
    isPreempting?: boolean | undefined
    /** The longest that room is kept for a large task. */
    nominationTimeoutMs?: number | undefined
  }
  /** By record. */
  readonly workloads: Map<string, Workload>
  /** Records of the workloads to evaluate. */
  readonly dirty: Set<string>
  /** The last plan of each workload. */
  readonly plans: Map<string, Plan>
  /** By task id. */
  readonly tasks: Map<string, { readonly workload: Workload; readonly task: TaskRecord }>
  /** The sums of what those tasks use. */
  readonly books: Books
  /** The view of the cluster: its agents, quotas and weights. */
  readonly surveyor: Surveyor
  /** Not stored, because a new leader gets the status of each task again. */
  readonly containers: WeakMap<TaskRecord, ContainerId>
  /** When maintenance or a drain begins, by agent id. */
  readonly maintenance: Map<string, number>
  /** Subscribes the framework, unless it already has. */
  readonly begin: () => void
  readonly evaluate: () => void
  /** Handles a status as if the master had sent it. */
  readonly report: (status: TaskStatus) => void
}

/** How long before maintenance an agent is vacated. */
export const VACATE_MS = 3_600_000

/** When the agent's maintenance begins; Infinity if none is planned. */
export function maintenanceMs({ unavailability }: Pick<Offer, 'unavailability'>): number {
  return unavailability === undefined
    ? Number.POSITIVE_INFINITY
    : unavailability.start.nanoseconds / 1e6
}

/** Adds or replaces a service or job. */
export function addWorkload(state: Core, workload: Workload): void {
  state.begin()
  state.roles.add(rolesOfName(state.roles, workload.document.name).main)
  state.workloads.set(workload.record, workload)
  state.dirty.add(workload.record)
  for (const task of workload.members()) {
    state.tasks.set(task.task_id, { workload, task })
    state.books.add(workload, task)
    if (task.leaving) state.maintenance.set(task.agent_id, 0)
  }
}

/** Writes a changed document, and schedules its evaluation. */
export function saveWorkload(state: Core, workload: Workload, then: () => void = () => {}): void {
  // It has been removed. Writing it would bring it back.
  if (state.workloads.get(workload.record) !== workload) {
    then()
    return
  }
  state.dirty.add(workload.record)
  state.records.put(workload.record, workload.document, then)
  scheduleEvaluation(state)
}

/** Calls `then` when all pending changes of these records, or of these workloads, are written. */
export function whenSaved(
  { records }: Core,
  all: Iterable<string | Workload>,
  then: () => void,
): void {
  const recordOf = (each: string | Workload) => (typeof each === 'string' ? each : each.record)
  afterEach(all, (each, done) => records.whenWritten(recordOf(each), done), then)
}

/** The options for the kill of a task. */
export function killOf(workload: Workload, task: TaskRecord): Parameters<Driver['kill']>[1] {
  const seconds = workload.killGrace?.(task)
  if (seconds === undefined) return { agentId: task.agent_id }
  const grace_period = { nanoseconds: Math.round(seconds * 1e9) }
  return { agentId: task.agent_id, killPolicy: { grace_period } }
}

/** Removes a record in two steps. */
export interface PendingRemoval {
  /** Continues once the answer is written. Before that, the record must not be removed. */
  whenRecorded(then: () => void): void
  done(): void
}

/** Events of the same turn share one evaluation. */
export function scheduleEvaluation({ cx, evaluate }: Core): void {
  cx.after('evaluate', 0, evaluate)
}

/** @param isBack whether a new one with the same name has already overwritten the record */
export function removeRecord(
  { records }: Core,
  record: string,
  isBack: () => boolean,
  { whenRecorded, done }: PendingRemoval,
): void {
  whenRecorded(() => (isBack() ? records.whenWritten(record, done) : records.remove(record, done)))
}

/** Starts a step for each item, and calls `then` when all have ended. */
export function afterEach<T>(
  items: Iterable<T>,
  step: (item: T, done: () => void) => void,
  then: () => void,
): void {
  const all = [...items]
  let left = all.length + 1
  const done = () => --left === 0 && then()
  for (const item of all) step(item, done)
  done()
}

export function groupsOf({ plans }: Core): TaskGroup[] {
  return [...plans.values()].flatMap(({ groups }) => groups)
}
