/** The records of named storage, and who mounts it. */
import type { TaskStatus } from '../../../protocol/v1/index.ts'
import { qualifyName, roleOfName } from '../../../protocol/work/names.ts'
import type { JobDocument, Template } from '../../../src/workloads/spec.ts'
import {
  type InstanceWithStorage,
  namedStorage,
  usesStorage,
} from '../../../src/workloads/storage.ts'
import type { TaskRecord } from '../core/task-records.ts'
import type { HasIdempotencyRecords, Workload } from '../core/workload.ts'
import { isActive, type Job } from '../jobs/job.ts'
import type { Service } from '../services/service.ts'
import type { SchedulerState } from '../state.ts'
import type { VolumeBinding } from './volumes/bindings.ts'

export const namedPrefix = 'named-storage/'

export interface NamedStorage extends HasIdempotencyRecords {
  /** With its role. */
  readonly name: string
  readonly created_ms: number
  /** The login that created it. */
  readonly owner?: string | undefined
  /** It was created by a call of its own, and not by a document. */
  readonly external?: boolean
  /** For a new volume, MB. */
  size: number
  /** Its volume, which is named `data`. Absent until a task mounts it. */
  binding?: VolumeBinding
  /** The services that have last been applied with it. */
  services?: readonly string[]
  /** Of the last document with it. When that is gone, its group still prefers this host. */
  same_host?: string | undefined
  /** The tasks of removed services and jobs that may still run on it (handover.ts). */
  removed_tasks?: readonly TaskRecord[]
}

/**
 * Sizes by full name.
 * @param user the full name of a service, a job or a run
 */
export function storageOf(
  user: string,
  instance: InstanceWithStorage,
): Array<readonly [name: string, size: number | undefined]> {
  if (!usesStorage(instance)) return []
  const role = roleOfName(user)
  return [...namedStorage(instance)].map(([name, size]) => [qualifyName(name, role), size])
}

export function saveNamed(state: SchedulerState, storage: NamedStorage, then?: () => void): void {
  state.namedStorage.set(storage.name, storage)
  state.records.put(namedPrefix + storage.name, storage, then)
}

export function isJob(document: Workload['document']): document is Job {
  return 'runs' in document
}

/** Those of its tasks, or also those that it may launch without a new document. */
function templatesOf(
  { document }: Workload,
  which: 'running' | 'all',
): Array<Template | JobDocument> {
  const isAll = which === 'all'
  if (isJob(document)) {
    const runs = document.runs.filter((run) => run.members.length > 0 || (isAll && isActive(run)))
    return [...(isAll ? [document] : []), ...runs].map((each) => each.document)
  }
  const { versions, members, target, update } = document as Service
  return versions
    .filter(({ template }) => usesStorage(template))
    .filter(
      ({ number }) =>
        (isAll && (number === target || number === update?.from)) ||
        members.some(({ version }) => version === number),
    )
    .map(({ template }) => template)
}

/** By the full name of each storage: the services and jobs that mount it. */
export function usersOfStorage(
  { workloads }: Pick<SchedulerState, 'workloads'>,
  which: 'running' | 'all',
): Map<string, Workload[]> {
  const users = new Map<string, Workload[]>()
  for (const workload of workloads.values()) {
    for (const template of templatesOf(workload, which)) {
      for (const [name] of storageOf(workload.document.name, template)) {
        const known = users.get(name) ?? []
        users.set(name, known)
        if (known.at(-1) !== workload) known.push(workload)
      }
    }
  }
  return users
}

/** The tasks of a service or job that mount any of these. */
export function tasksWith(workload: Workload, names: readonly string[]): TaskRecord[] {
  return [...workload.members()].filter((task) =>
    storageOf(workload.document.name, workload.templateOf(task)).some(([name]) =>
      names.includes(name),
    ),
  )
}

/** Once a task has arrived, its storage may have data, and stays on that agent. */
export function noteStorageUse(
  state: SchedulerState,
  { workload, task }: { readonly workload: Workload; readonly task: TaskRecord },
  status: TaskStatus,
): void {
  if (state.namedStorage.size === 0) return
  const isUnknown = status.reason === 'REASON_RECONCILIATION' && /GONE|LOST/.test(status.state)
  if (isUnknown || ['TASK_DROPPED', 'TASK_ERROR', 'TASK_STAGING'].includes(status.state)) return
  for (const [name] of storageOf(workload.document.name, workload.templateOf(task))) {
    const storage = state.namedStorage.get(name)
    if (storage?.binding?.used !== false || storage.binding.agent_id !== task.agent_id) continue
    storage.binding.used = true
    saveNamed(state, storage)
  }
}

/** Storage that never had a volume goes with the last document that names it. */
export function dropUnplacedStorage(state: SchedulerState): void {
  const unplaced = [...state.namedStorage.values()].filter(
    ({ binding, external }) => binding === undefined && external !== true,
  )
  if (unplaced.length === 0) return
  const users = usersOfStorage(state, 'all')
  for (const { name } of unplaced) {
    const isCopied = [...state.transfers.all.values()].some(({ record }) =>
      record.others?.some((part) => 'storage' in part && part.storage === name),
    )
    if (users.has(name) || isCopied) continue
    state.namedStorage.delete(name)
    state.records.remove(namedPrefix + name)
  }
}
