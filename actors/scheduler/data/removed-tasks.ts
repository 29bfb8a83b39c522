/**
 * Named storage and writable paths of a host pass from one service to the next only when the tasks of
 * the first have ended. A database often saves as it stops, and an early successor would overwrite that.
 */
import type { Offer, TaskStatus } from '../../../protocol/v1/index.ts'
import type { Reason } from '../../../protocol/work/index.ts'
import { dependencyName } from '../../../src/workloads/lifecycle.ts'
import { tasksOf } from '../../../src/workloads/parts.ts'
import type { Template } from '../../../src/workloads/spec.ts'
import { writtenPaths } from '../../../src/workloads/written-paths.ts'
import { because } from '../core/reasons.ts'
import type { StoredRecord } from '../core/store.ts'
import { applyStatus, type TaskRecord } from '../core/task-records.ts'
import type { Plan, Workload } from '../core/workload.ts'
import { hasWantedVersion, type Service, versionOf } from '../services/service.ts'
import { ServiceWorkload, servicePrefix } from '../services/workload.ts'
import type { SchedulerState } from '../state.ts'
import { type NamedStorage, namedPrefix, saveNamed, storageOf, tasksWith } from './named.ts'

/** A task that may still run on storage that it has lost. */
export interface FormerUser {
  /** Its full name, or an absolute path on the task's host. */
  readonly storage: string
  readonly task: TaskRecord
  /** Of its service, unless that is removed. */
  readonly record?: string
}

const writersRecord = 'removed-writers'

/** By id: the tasks of removed services and jobs that may still write to paths of their hosts. */
export type RemovedWriters = Record<
  string,
  { readonly task: TaskRecord; readonly paths: readonly string[] }
>

export function formerUsers({
  namedStorage,
  removedWriters,
  workloads,
}: SchedulerState): FormerUser[] {
  return [
    ...Object.values(removedWriters).flatMap(({ task, paths }) =>
      paths.map((storage) => ({ storage, task })),
    ),
    ...[...namedStorage.values()].flatMap((storage) =>
      removedTasksOn(storage).map((task) => ({ storage: storage.name, task })),
    ),
    ...[...workloads.values()].flatMap(formerUsersIn),
  ]
}

function formerUsersIn(workload: Workload): FormerUser[] {
  if (!(workload instanceof ServiceWorkload)) return []
  const { record, document: service } = workload
  const isStopped = ({ ending }: TaskRecord) => service.count === 0 && ending === true
  return service.members
    .filter((task) => isStopped(task) || task.version !== service.target)
    .flatMap((task) =>
      dataOf(service, workload.templateOf(task))
        .filter((storage) => isStopped(task) || !wantedStorage(service).includes(storage))
        .map((storage) => ({ storage, task, record })),
    )
}

function wantedStorage(service: Service): string[] {
  const template = versionOf(service)?.template
  return template === undefined ? [] : dataOf(service, template)
}

function dataOf(service: Service, template: Template): string[] {
  return [...storageOf(service.name, template).map(([name]) => name), ...pathsOf(template)]
}

function pathsOf(template: Template): string[] {
  return tasksOf(template)
    .flatMap(writtenPaths)
    .map(({ path }) => path)
}

/** Those on another agent have a volume that the storage has given up. */
export function removedTasksOn(storage: NamedStorage | undefined): TaskRecord[] {
  const { removed_tasks = [], binding } = storage ?? {}
  return removed_tasks.filter(({ agent_id }) => agent_id === binding?.agent_id)
}

/** Why a task of this service or job must not start on this storage yet; undefined if it may. */
export function problemOfHandover(
  users: readonly FormerUser[],
  record: string,
  names: readonly string[],
): Reason | undefined {
  const user = users.find((each) => each.record !== record && names.includes(each.storage))
  if (user === undefined) return undefined
  const { task_id, host, agent_id, state } = user.task
  const text = `waits for the task ${task_id} on ${host} to end, which still has the storage ${user.storage}`
  const advice =
    state === 'unreachable'
      ? `. If the host is lost, run "meseta agent gone ${agent_id} --yes"`
      : ''
  return because('DATA_IN_USE', text + advice, { task_id, host, storage: user.storage })
}

/** Why a task must not write to its paths on an agent yet. Undefined if it may everywhere. */
export function barredAgents(
  { formerUsers, workloads, isSingleHost = false }: SchedulerState,
  record: string,
  template: Template,
): ((offer: Offer) => string | undefined) | undefined {
  const paths = formerUsers.length === 0 ? [] : pathsOf(template)
  if (paths.length === 0) return undefined
  const own = workloads.get(record)
  // It has shared the path all along, and the other's update may stay paused.
  const isSettled =
    own instanceof ServiceWorkload &&
    own.document.update === undefined &&
    own.document.stable !== undefined
  const writers = formerUsers.filter(({ storage, task, record: other }) => {
    const isSharing = other === record || (isSettled && other !== undefined && !task.ending)
    return !isSharing && paths.includes(storage)
  })
  if (writers.length === 0) return undefined
  return (offer) => {
    const writer = writers.find(({ task }) => isOnHostOf(offer, task, isSingleHost))
    return writer && `the task ${writer.task.task_id} still writes to ${writer.storage}`
  }
}

function isOnHostOf(
  { agent_id, hostname }: Offer,
  task: TaskRecord,
  isSingleHost: boolean,
): boolean {
  if (task.agent_id === agent_id.value) return true
  // A host that has come back as a new agent must not wait for the old one, which never returns.
  return task.state !== 'unreachable' && (task.host === hostname || isSingleHost)
}

/** Notes the tasks of a service or job that is being removed. Returns the records that have changed. */
export function recordRemovedTasks(state: SchedulerState, workload: Workload): string[] {
  const named = [...state.namedStorage.values()].flatMap((storage) => {
    const tasks = tasksWith(workload, [storage.name]).map(({ login: _, ...task }) => task)
    if (tasks.length === 0) return []
    storage.removed_tasks = [...removedTasksOn(storage), ...tasks]
    saveNamed(state, storage)
    return namedPrefix + storage.name
  })
  const writers = [...workload.members()].flatMap((member) => {
    const { login: _, ...task } = member
    const paths = pathsOf(workload.templateOf(member))
    return paths.length === 0 ? [] : { task, paths }
  })
  if (writers.length === 0) return named
  for (const writer of writers) state.removedWriters[writer.task.task_id] = writer
  saveWriters(state)
  return [...named, writersRecord]
}

function saveWriters({ records, removedWriters }: SchedulerState): void {
  records.put(writersRecord, { tasks: removedWriters })
}

/** Returns whether the status is about such a task. */
export function followRemovedTask(
  state: SchedulerState,
  status: TaskStatus,
  isOver: boolean,
): boolean {
  let isFound = Object.hasOwn(state.removedWriters, status.task_id.value)
  if (isFound && isOver) {
    delete state.removedWriters[status.task_id.value]
    saveWriters(state)
  }
  for (const storage of state.namedStorage.values()) {
    const tasks = storage.removed_tasks
    const task = tasks?.find(({ task_id }) => task_id === status.task_id.value)
    if (tasks === undefined || task === undefined) continue
    isFound = true
    if (isOver) storage.removed_tasks = tasks.filter((each) => each !== task)
    if (isOver || applyStatus(task, status, state.cx.now())) saveNamed(state, storage)
  }
  return isFound
}

/**
 * For a new leader: the tasks to ask the master about. If the last one died in the middle of a
 * removal, the service still has its tasks, and nothing waits for them.
 */
export function recoverRemovedTasks(
  all: readonly NamedStorage[],
  members: readonly TaskRecord[],
): TaskRecord[] {
  const kept = new Set(members.map(({ task_id }) => task_id))
  for (const storage of all)
    storage.removed_tasks &&= removedTasksOn(storage).filter(({ task_id }) => !kept.has(task_id))
  return all.flatMap(removedTasksOn)
}

/** Like `recoverRemovedTasks`, for paths. */
export function recoverRemovedWriters(
  loaded: readonly StoredRecord[],
  members: readonly TaskRecord[],
): RemovedWriters {
  const stored = loaded.find(({ name }) => name === writersRecord)?.document
  const writers = { ...(stored as { tasks: RemovedWriters } | undefined)?.tasks }
  for (const { task_id } of members) delete writers[task_id]
  return writers
}

/** Old instances end first if their successors wait for that, as when two services swap their storage. */
export function withoutDeadlock(state: SchedulerState, workload: Workload, plan: Plan): Plan {
  const own = formerUsersIn(workload).filter(
    ({ task }) => task.ending !== true && !hasWantedVersion(workload.document as Service, task),
  )
  if (own.length === 0) return plan
  const users = formerUsers(state)
  const awaited = new Set([workload.record])
  const needed = new Set<string>()
  for (const record of awaited) {
    const other = state.workloads.get(record)
    if (!(other instanceof ServiceWorkload)) continue
    const { document: service } = other
    const isDone = service.stable === service.target && service.members.length >= service.count
    for (const name of isDone ? [] : wantedStorage(service)) needed.add(name)
    for (const user of users) if (user.record && needed.has(user.storage)) awaited.add(user.record)
    if (other.awaited().length > 0)
      for (const each of service.document.after) awaited.add(servicePrefix + dependencyName(each))
  }
  const stopped = own.filter(({ storage }) => needed.has(storage)).map(({ task }) => task)
  return { ...plan, kills: [...new Set([...plan.kills, ...stopped])] }
}
