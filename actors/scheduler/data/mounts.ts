/** The records of named storage, and which workloads and tasks mount which data. */
import type { Template } from '../../../src/workloads/spec.ts'
import { ownStorage } from '../../../src/workloads/storage.ts'
import { storageOf } from '../../../src/workloads/uses.ts'
import type { LeftBehind, VolumeBinding } from '../core/groups.ts'
import type { Core } from '../core/state.ts'
import type { TaskRecord } from '../core/task-records.ts'
import type { HasIdempotencyRecords, Workload } from '../core/workload.ts'
import type { Holder } from './subjects.ts'

export const namedPrefix = 'named-storage/'

export interface NamedStorage extends HasIdempotencyRecords, LeftBehind {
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
  /** The value in the last document with it. When that is gone, its group still prefers this host. */
  same_host?: string | undefined
  /** The tasks of removed services and jobs that may still run on it (removed-tasks.ts). */
  removed_tasks?: readonly TaskRecord[]
}

/** By the full name of each storage: the services and jobs that mount it. */
export function usersOfStorage(
  { workloads }: Pick<Core, 'workloads'>,
  which: 'running' | 'all',
): Map<string, Workload[]> {
  const users = new Map<string, Workload[]>()
  for (const workload of workloads.values()) {
    for (const template of workload.templates(which)) {
      for (const [name] of storageOf(workload.document.name, template)) {
        const known = users.getOrInsert(name, [])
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

/** Those on another agent have a volume that the storage has given up. */
export function removedTasksOn(storage: NamedStorage | undefined): TaskRecord[] {
  const { removed_tasks = [], binding } = storage ?? {}
  return removed_tasks.filter(({ agent_id }) => agent_id === binding?.agent_id)
}

/** What has the volumes of one task of a service or job. */
export function holdersOfTask(user: string, template: Template, index: number): Holder[] {
  const named = storageOf(user, template).map(([storage]) => ({ storage }))
  return ownStorage(template) === undefined ? named : [{ service: user, index }, ...named]
}
