/**
 * The marks on data whose restore has not finished. Backups leave that data out, and a repeated restore
 * replaces it without `--force`. So a mark must end as soon as the instance has data of value.
 */
import { type Core, saveWorkload } from '../core/state.ts'
import type { TaskRecord } from '../core/task-records.ts'
import type { Workload } from '../core/workload.ts'
import { bindingOf, usersOf } from './holders.ts'
import { holdersOfTask } from './mounts.ts'
import type { DataState } from './state.ts'
import type { Holder } from './subjects.ts'

/**
 * Ends the marks of these instances, and those that all instances share.
 * @param indexes undefined: all
 */
export function endMarks(
  state: Core,
  workload: Workload,
  indexes: readonly number[] | undefined,
): void {
  const { document } = workload
  const { unrestored = [] } = document
  const left = unrestored.filter(
    ({ index }) => index !== undefined && !(indexes?.includes(index) ?? true),
  )
  if (left.length === unrestored.length) return
  if (left.length > 0) document.unrestored = left
  else delete document.unrestored
  saveWorkload(state, workload)
}

/** Returns the services and jobs that have this data. */
export function endMarksOn(state: DataState, holder: Holder): Workload[] {
  const users = usersOf(state, [holder])
  for (const user of users) endMarks(state, user, 'index' in holder ? [holder.index] : undefined)
  return users
}

/** Call this for a task that runs. Its data may be what a restore has found lost. */
export function noteReturnedData(state: DataState, workload: Workload, task: TaskRecord): void {
  const { name, unrestored } = workload.document
  if (unrestored === undefined) return
  const lost = unrestored.flatMap(({ homes = [] }) => homes)
  const hasReturned = holdersOfTask(name, workload.templateOf(task), task.index).some((holder) => {
    const binding = bindingOf(state, holder)
    return binding?.agent_id === task.agent_id && lost.includes(binding.id)
  })
  if (hasReturned) endMarks(state, workload, [task.index])
}
