/** Follows the tasks of removed services and jobs until they have ended, because they still claim their data. */
import type { TaskStatus } from '../../../protocol/v1/index.ts'
import { pathsOf } from '../../../src/workloads/uses.ts'
import { applyStatus, type TaskRecord } from '../core/task-records.ts'
import type { Workload } from '../core/workload.ts'
import { namedPrefix, removedTasksOn, tasksWith } from './mounts.ts'
import { saveNamed } from './named.ts'
import { type DataState, type StoredData, writersRecord } from './state.ts'

/** Notes the tasks of a service or job that is being removed. Returns the records that have changed. */
export function recordRemovedTasks(state: DataState, workload: Workload): string[] {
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

function saveWriters({ records, removedWriters }: DataState): void {
  records.put(writersRecord, { tasks: removedWriters })
}

/** Returns whether the status is about such a task. */
export function followRemovedTask(state: DataState, status: TaskStatus, isOver: boolean): boolean {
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

/** For a new leader: the tasks to ask the master about. */
export function removedTasksIn({ namedStorage, removedWriters }: StoredData): TaskRecord[] {
  const writers = Object.values(removedWriters).map(({ task }) => task)
  return [...writers, ...[...namedStorage.values()].flatMap(removedTasksOn)]
}
