/**
 * What the leading scheduler keeps in memory. Every event (an offer, a status, a call, a timer)
 * marks the affected workloads as dirty and schedules an evaluation (evaluate.ts).
 */

import type { Route } from '../../protocol/routes.ts'
import type { ContainerId } from '../../protocol/v1/ids.ts'
import type { Offer, TaskStatus } from '../../protocol/v1/index.ts'
import { isTerminal } from '../../protocol/v1/status.ts'
import { isPartTaskId } from '../../protocol/work/names.ts'
import type { Driver, Preemption } from '../../src/framework/index.ts'
import { noLists, type OpenLists } from '../../src/paging/index.ts'
import type { Context } from '../../src/runtime/index.ts'
import type { MasterAcls } from '../../src/security/acl/index.ts'
import type { Change } from './api/change.ts'
import type { Exclusive } from './core/exclusive.ts'
import type { Misfit } from './core/misfit.ts'
import { type FrameworkRoles, rolesOfName } from './core/roles.ts'
import type { RecordStore } from './core/store.ts'
import { applyStatus, type TaskRecord } from './core/task-records.ts'
import type { IdempotencyRecord, Plan, Workload } from './core/workload.ts'
import { Colocations } from './data/colocation.ts'
import { dropUnplacedStorage, type NamedStorage, noteStorageUse } from './data/named.ts'
import {
  type FormerUser,
  followRemovedTask,
  type RemovedWriters,
  recordRemovedTasks,
} from './data/removed-tasks.ts'
import { noTransfers, type Transfers } from './data/transfer.ts'
import type { VolumeBindings } from './data/volumes/bindings.ts'
import type { Logins } from './logins/list.ts'
import type { Names } from './names/table.ts'
import { Holders } from './placement/holders.ts'
import type { Surveyor } from './placement/survey.ts'
import type { Hold, Wait } from './placement/waiting.ts'
import type { Secrets } from './secrets/store.ts'
import { addressOf } from './services/hosts.ts'

/** A file that is sent with a service or job (jobs/files.ts). */
export interface SentFile {
  readonly size: number
  /** Those received so far. */
  readonly chunks: Uint8Array[]
  /** When it was last sent or loaded (monotonic). */
  touchedMs: number
  lines?: readonly string[]
}

/** Brings restored records together with what runs (restore/adoption.ts). */
export interface Adopter {
  /** When a scheduler first read the restored records. */
  readonly restoredMs: number
  /** It has yet to learn what the agents have. */
  readonly isHeld: boolean
  /** Call this after each subscription: a new master does not report the tasks that it learns. */
  subscribed(): void
  /** Call this with every status. Returns whether it is about a task without a record. */
  onStatus(status: TaskStatus): boolean
  /** The plan for a workload, given the function that makes its usual one. */
  plan(workload: Workload, decide: () => Plan): Plan
  /** Applies a document of an operator, which takes the place of the backup's. */
  apply(change: Change): void
}

export interface SchedulerState {
  /** Injected, because evaluate.ts imports this file. */
  readonly evaluate: (state: SchedulerState) => void
  readonly cx: Context
  readonly driver: Driver
  /** Subscribes the framework, unless it already has. */
  readonly begin: () => void
  readonly records: RecordStore
  readonly exclusive: Exclusive
  /** The ids that the framework has had, the current one first. */
  frameworkIds: readonly string[]
  /** Present if the records have ever been restored from a backup. */
  adoption?: Adopter
  readonly lists: OpenLists
  readonly workloads: Map<string, Workload>
  /** Records of the workloads to evaluate. */
  readonly dirty: Set<string>
  /** The last plan of each workload. */
  readonly plans: Map<string, Plan>
  /** By group, and then by host: why its next task does not fit there. */
  readonly placementFailures: Map<string, ReadonlyMap<string, Misfit>>
  readonly feasibility: Feasibility
  /** By task id. */
  readonly tasks: Map<string, { readonly workload: Workload; readonly task: TaskRecord }>
  /** Not stored, because a new leader gets the status of each task again. */
  readonly containers: WeakMap<TaskRecord, ContainerId>
  /** Since when it has had a master. */
  subscribedMs?: number | undefined
  /** The region of the master, if it has one. */
  region?: string | undefined
  /** All agents share one file system, whatever their host names. */
  isSingleHost?: boolean
  /** Whether the master ends tasks for roles that wait. */
  isMasterPreempting?: boolean | undefined
  /** The waiting tasks as that master was last told them (placement/demand.ts). */
  demand?: string
  /** The ids of the tasks that the master wants back, by inverse offer. */
  readonly notices: Map<string, readonly string[]>
  /** Unanswered offers. */
  readonly offers: Map<string, Offer>
  /** The last offer of each agent, and when it came (monotonic). */
  readonly agents: Map<string, { readonly offer: Offer; readonly atMs: number }>
  /**
   * Agents whose tasks were preempted for a higher class. Until this monotonic time, lower
   * ones stay away. Other teams do not.
   */
  readonly preemptedAgents: Map<
    string,
    { readonly rank: number; readonly team: string | undefined; readonly untilMs: number }
  >
  /** When each group began to wait for its tasks (monotonic). */
  readonly waiting: Map<string, number>
  /** When maintenance or a drain begins, by agent id. */
  readonly maintenance: Map<string, number>
  readonly roles: FrameworkRoles
  /** By role: whether the master was last asked for offers. */
  readonly isRevived: Map<string, boolean>
  /** As last published, by service. */
  readonly routes: Map<string, Route>
  /** The service that holds each port, and each host name and path. Undefined: not computed yet. */
  routeHolders: ReadonlyMap<string, string> | undefined
  readonly names: Names
  /** Where removed services left their data, by service name. */
  readonly retainedVolumes: Map<string, VolumeBindings>
  /** By full name. */
  readonly namedStorage: Map<string, NamedStorage>
  /** As of the last evaluation. */
  colocations: Colocations
  formerUsers: readonly FormerUser[]
  removedWriters: RemovedWriters
  readonly transfers: Transfers
  /** Files that were sent for jobs, by `ROLE/SHA-256`; the default role has no prefix. */
  readonly files: Map<string, SentFile>
  readonly secrets: Secrets
  readonly logins: Logins
  /** Oldest first. */
  removals: Removal[]
  /** Until this monotonic time, offers are only collected, so that there is a choice. */
  gatherMs: number
  /** By the name of each group that wants tasks. */
  waits: Map<string, Wait>
  hold: Hold | undefined
  /** When each role last got a task (monotonic). */
  readonly servedMs: Map<string, number>
  readonly surveyor: Surveyor
  readonly rules: MasterAcls
  readonly holders: Holders
}

interface Feasibility {
  /** By group: why no agent can ever run its tasks, as far as the master knows. */
  readonly reasons: Map<string, string>
  /** Monotonic. */
  nextCheckMs: number
}

/** How long before maintenance an agent is vacated. */
export const VACATE_MS = 3_600_000
/** When the agent's maintenance begins; Infinity if none is planned. */
export function maintenanceMs({ unavailability }: Pick<Offer, 'unavailability'>): number {
  return unavailability === undefined
    ? Number.POSITIVE_INFINITY
    : unavailability.start.nanoseconds / 1e6
}

export function createState(
  given: Pick<
    SchedulerState,
    | 'cx'
    | 'driver'
    | 'records'
    | 'exclusive'
    | 'evaluate'
    | 'roles'
    | 'surveyor'
    | 'rules'
    | 'secrets'
    | 'logins'
    | 'begin'
    | 'names'
  >,
): SchedulerState {
  return {
    ...given,
    frameworkIds: [],
    holders: new Holders(given.cx),
    lists: noLists(),
    workloads: new Map(),
    dirty: new Set(),
    plans: new Map(),
    placementFailures: new Map(),
    feasibility: { reasons: new Map(), nextCheckMs: 0 },
    tasks: new Map(),
    containers: new WeakMap(),
    notices: new Map(),
    offers: new Map(),
    agents: new Map(),
    preemptedAgents: new Map(),
    waiting: new Map(),
    maintenance: new Map(),
    isRevived: new Map(),
    routes: new Map(),
    routeHolders: undefined,
    retainedVolumes: new Map(),
    namedStorage: new Map(),
    colocations: new Colocations({ namedStorage: new Map(), workloads: new Map() }, []),
    formerUsers: [],
    removedWriters: {},
    transfers: noTransfers(),
    files: new Map(),
    removals: [],
    gatherMs: 0,
    waits: new Map(),
    hold: undefined,
    servedMs: new Map(),
  }
}

/** Adds or replaces a service or job. */
export function addWorkload(state: SchedulerState, workload: Workload): void {
  state.begin()
  state.roles.add(rolesOfName(state.roles, workload.document.name).main)
  state.workloads.set(workload.record, workload)
  state.dirty.add(workload.record)
  for (const task of workload.members()) {
    state.tasks.set(task.task_id, { workload, task })
    state.logins.add(task)
    if (task.leaving) state.maintenance.set(task.agent_id, 0)
  }
}

/** How long the task of a removed service or job keeps its login at most, to stop in order. */
const STOPPING_MS = 60_000

/** Removes a service or job, and kills its tasks. */
export function removeWorkload(
  state: SchedulerState,
  workload: Workload,
  { whenRecorded, done }: PendingRemoval,
): void {
  const { record } = workload
  state.workloads.delete(record)
  state.dirty.delete(record)
  forgetPlan(state, record)
  state.names.remove(record)
  const end = () => {
    // Only now: until the removal is written, the next scheduler would go on with the service.
    for (const task of workload.members()) {
      state.tasks.delete(task.task_id)
      state.logins.end(task.task_id, STOPPING_MS)
      state.driver.kill(task.task_id, killOf(workload, task))
    }
    dropUnplacedStorage(state)
    // Its group may have fallen apart.
    scheduleEvaluation(state)
    done()
  }
  const remove = () => {
    // A new one with the same name has already overwritten the record.
    if (state.workloads.has(record)) state.records.whenWritten(record, end)
    else state.records.remove(record, end)
  }
  const storage = recordRemovedTasks(state, workload).map((record) => ({ record }))
  whenRecorded(() => whenSaved(state, storage, remove))
}

/** Forgets what a workload wanted, and why that did not fit. What it wants next counts as new. */
export function forgetPlan(state: SchedulerState, record: string): void {
  for (const { name } of state.plans.get(record)?.groups ?? []) {
    state.placementFailures.delete(name)
    state.feasibility.reasons.delete(name)
    state.waits.delete(name)
  }
  state.plans.delete(record)
}

/** Writes a changed document, and schedules its evaluation. */
export function saveWorkload(
  state: SchedulerState,
  workload: Workload,
  then: () => void = () => {},
): void {
  // It has been removed. Writing it would bring it back.
  if (state.workloads.get(workload.record) !== workload) {
    then()
    return
  }
  state.dirty.add(workload.record)
  state.records.put(workload.record, workload.document, then)
  scheduleEvaluation(state)
}

/** Calls `then` when all pending changes are written. */
export function whenSaved(
  state: SchedulerState,
  workloads: ReadonlyArray<Pick<Workload, 'record'>>,
  then: () => void,
): void {
  let left = workloads.length + 1
  const one = () => {
    if (--left === 0) then()
  }
  for (const { record } of workloads) state.records.whenWritten(record, one)
  one()
}

/** Events of the same turn share one evaluation. */
export function scheduleEvaluation(state: SchedulerState): void {
  state.cx.after('evaluate', 0, () => state.evaluate(state))
}

/** Resolves when the consequences are written, so that the status can be acknowledged. */
export function onStatusUpdate(
  state: SchedulerState,
  status: TaskStatus,
): Promise<void> | undefined {
  const taskId = status.task_id.value
  // The main task tells what becomes of its init tasks and sidecars.
  if (isPartTaskId(taskId)) return undefined
  const known = state.tasks.get(taskId)
  const nowMs = state.cx.now()
  // TASK_UNKNOWN: the master no longer knows the agent.
  const isOver = isTerminal(status.state) || status.state === 'TASK_UNKNOWN'
  const isRemoved = followRemovedTask(state, status, isOver)
  if (isRemoved) scheduleEvaluation(state)
  if (state.adoption?.onStatus(status) && !isRemoved) return undefined
  if (isOver) state.logins.end(taskId)
  if (known === undefined) {
    // Its service was removed while the agent was unreachable.
    // Without that agent's id, the master would call the task unknown, which counts as its end.
    if (!isOver && status.state !== 'TASK_UNREACHABLE')
      state.driver.kill(taskId, { ...(status.agent_id && { agentId: status.agent_id.value }) })
    return undefined
  }
  const { workload, task } = known
  noteStorageUse(state, known, status)
  const container = status.container_status?.container_id
  if (container !== undefined) state.containers.set(task, container)
  const [network] = status.container_status?.network_infos ?? []
  const address = network?.ip_addresses?.[0]?.ip_address
  const field = task.mapped ? 'inner_address' : 'address'
  // Until a task has its own network, the agent reports the address of the host.
  const isOwn = !task.mapped || network?.name !== undefined
  const isPlaced = isOwn && address !== undefined && address !== task[field]
  if (isPlaced) task[field] = address
  if (!isOver) {
    if (task.mapped && task.address === undefined) {
      // Until then, the host name is used.
      addressOf(state.cx, task.agent_id, (ip) => {
        task.address = ip
        saveWorkload(state, workload)
      })
    }
    if (applyStatus(task, status, nowMs) || isPlaced) {
      if (task.leaving) state.maintenance.set(task.agent_id, nowMs)
      saveWorkload(state, workload)
    }
    return undefined
  }
  state.tasks.delete(taskId)
  workload.ended(task, status, nowMs)
  return new Promise((resolve) => saveWorkload(state, workload, resolve))
}

/** Unlike maintenance, it concerns only the named tasks, and others may start on their agent. */
export function onPreemption(state: SchedulerState, preemption: Preemption): void {
  const { id, role, taskIds, deadlineMs } = preemption
  state.notices.set(id, taskIds)
  for (const { workload, task } of taskIds.flatMap((id) => state.tasks.get(id) ?? [])) {
    if (task.ending === true) continue
    state.cx.log('info', `the master wants ${task.task_id} back for the role ${role}`)
    task.preempted_for = role
    workload.giveBack(task, state.cx.now(), deadlineMs)
    saveWorkload(state, workload)
  }
}

/** The preemption is over, or no longer needed. */
export function endNotice(state: SchedulerState, id: string): void {
  const taskIds = state.notices.get(id) ?? []
  state.notices.delete(id)
  for (const { workload, task } of taskIds.flatMap((each) => state.tasks.get(each) ?? [])) {
    if (workload.keep === undefined) continue
    workload.keep(task, state.cx.now())
    saveWorkload(state, workload)
  }
}

/** The answer to a change that removes a record. */
export interface Removal extends IdempotencyRecord {
  readonly record: string
  /** What was to be removed, in contrast to a later record with the same name. */
  readonly of: string
}

/** Removes a record in two steps. */
export interface PendingRemoval {
  /** Continues once the answer is written. Before that, the record must not be removed. */
  whenRecorded(then: () => void): void
  done(): void
}

/** The options for the kill of a task. */
export function killOf(workload: Workload, task: TaskRecord): Parameters<Driver['kill']>[1] {
  const seconds = workload.killGrace?.(task)
  if (seconds === undefined) return { agentId: task.agent_id }
  const grace_period = { nanoseconds: Math.round(seconds * 1e9) }
  return { agentId: task.agent_id, killPolicy: { grace_period } }
}
