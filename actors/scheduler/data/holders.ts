/** The volumes of instances and of named storage, and the tasks that have them. */
import { ownStorage } from '../../../src/workloads/storage.ts'
import type { VolumeBinding } from '../core/groups.ts'
import { type Core, saveWorkload } from '../core/state.ts'
import type { TaskRecord } from '../core/task-records.ts'
import { servicePrefix, type Workload } from '../core/workload.ts'
import { removedTasksOn, tasksWith, usersOfStorage } from './mounts.ts'
import { saveNamed } from './named.ts'
import type { DataState } from './state.ts'
import type { Holder } from './subjects.ts'
import { NAMED_FOLDER } from './volumes/named.ts'

function serviceWith({ workloads }: Core, holder: Holder): Workload | undefined {
  return 'service' in holder ? workloads.get(servicePrefix + holder.service) : undefined
}

export function bindingOf(state: DataState, holder: Holder): VolumeBinding | undefined {
  if ('storage' in holder) return state.namedStorage.get(holder.storage)?.binding
  const { service, index } = holder
  return (serviceWith(state, holder)?.document.homes ?? state.retainedVolumes.get(service))?.[index]
}

/** The sizes that it should have, by directory. An instance may have none. */
export function declaredSizes(state: DataState, holder: Holder): Record<string, number> {
  if ('storage' in holder)
    return { [NAMED_FOLDER]: state.namedStorage.get(holder.storage)?.size ?? 0 }
  return ownStorage(serviceWith(state, holder)?.templateToLaunch() ?? {}) ?? {}
}

/** Whether it is one of several replicas of a state. */
export function isReplica(state: DataState, holder: Holder): boolean {
  const { state_replicas = 0 } = serviceWith(state, holder)?.templateToLaunch() ?? {}
  return 'index' in holder && state_replicas > Math.max(1, holder.index)
}

/** Gives it other data. Calls `then` when that is written. */
export function setBinding(
  state: DataState,
  holder: Holder,
  given: VolumeBinding,
  then: () => void,
): void {
  const binding = { ...given, used: true }
  const storage = 'storage' in holder ? state.namedStorage.get(holder.storage) : undefined
  if (storage !== undefined) storage.binding = binding
  else if ('index' in holder) serviceWith(state, holder)?.bind?.(holder.index, binding, true)
  saveHolder(state, holder, then)
}

/** Its volumes now have data that is older than they are. */
export function noteRestored(state: DataState, holder: Holder): void {
  const binding = bindingOf(state, holder)
  if (binding?.created_ms === undefined) return
  delete binding.created_ms
  saveHolder(state, holder, () => {})
}

/** Lets it start on empty volumes. Calls `then` when that is written. */
export function dropBinding(state: DataState, holder: Holder, then: () => void): void {
  const document = serviceWith(state, holder)?.document
  if ('storage' in holder) delete state.namedStorage.get(holder.storage)?.binding
  else if (document !== undefined) {
    const { [holder.index]: _, ...others } = document.homes ?? {}
    document.homes = others
  }
  saveHolder(state, holder, then)
}

/** Writes its record as it is. That fails if another leader has written it since. */
export function saveHolder(state: DataState, holder: Holder, then: () => void): void {
  const storage = 'storage' in holder ? state.namedStorage.get(holder.storage) : undefined
  const workload = serviceWith(state, holder)
  if (storage !== undefined) saveNamed(state, storage, then)
  else if (workload !== undefined) saveWorkload(state, workload, then)
  else then()
}

function storageIn(holders: readonly Holder[]): string[] {
  return holders.flatMap((holder) => ('storage' in holder ? holder.storage : []))
}

/** The services and jobs whose tasks may have any of this data. */
export function usersOf(state: DataState, holders: readonly Holder[]): Workload[] {
  const users = storageIn(holders).length > 0 ? usersOfStorage(state, 'all') : undefined
  const all = holders.flatMap((holder) =>
    'storage' in holder ? (users?.get(holder.storage) ?? []) : (serviceWith(state, holder) ?? []),
  )
  return [...new Set(all)]
}

/** The tasks of a workload that have any of this data. */
export function membersWith(workload: Workload, holders: readonly Holder[]): TaskRecord[] {
  const isOwn = (holder: Holder, { index }: TaskRecord) =>
    'service' in holder &&
    servicePrefix + holder.service === workload.record &&
    holder.index === index
  const own = [...workload.members()].filter((task) => holders.some((each) => isOwn(each, task)))
  return [...own, ...tasksWith(workload, storageIn(holders))]
}

export function tasksOfHolders(state: DataState, holders: readonly Holder[]): TaskRecord[] {
  return [
    ...usersOf(state, holders).flatMap((workload) => membersWith(workload, holders)),
    ...storageIn(holders).flatMap((name) => removedTasksOn(state.namedStorage.get(name))),
  ]
}
