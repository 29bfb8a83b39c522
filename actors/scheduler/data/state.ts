/** The part that knows where data is, and who may have it. */
import type { Reason } from '../../../protocol/work/index.ts'
import type { VolumeBinding, VolumeBindings } from '../core/groups.ts'
import type { Core } from '../core/state.ts'
import { type StoredRecord, storedAs, storedUnder } from '../core/store.ts'
import type { TaskRecord } from '../core/task-records.ts'
import type { RestoreClaim, TaskClaim } from './admit.ts'
import { Colocations } from './colocation.ts'
import { type NamedStorage, namedPrefix, removedTasksOn } from './mounts.ts'
import { type PathHosts, pathHostsPrefix } from './path-hosts.ts'
import { type Restore, restorePrefix } from './restore.ts'
import type { Holder } from './subjects.ts'
import { type Transfer, type TransferRecord, transferPrefix } from './transfer.ts'

export interface DataState extends Core, StoredData {
  /** By id. */
  readonly transfers: Map<string, Transfer>
  /** By service. */
  readonly restores: Map<string, Restore>
  /** This and the next are as of the last evaluation. */
  colocations: Colocations
  taskClaims: readonly TaskClaim[]
  /** Only after a backup was restored. */
  doubts?: Doubts
  /** By id of a binding: why its waiting task cannot have it (watch.ts). */
  obstacles: ReadonlyMap<string, Obstacle>
  /** The ids of the bindings that the last look for obstacles was about. */
  watched: ReadonlySet<string>
  /** The answers that wait for a look. */
  readonly watchReaders: Array<() => void>
  isWatching: boolean
}

export interface StoredData {
  /** By full name. */
  readonly namedStorage: Map<string, NamedStorage>
  /** Where removed services left their data, by service name. */
  readonly retainedVolumes: Map<string, VolumeBindings>
  /** By service. */
  readonly pathHosts: Map<string, PathHosts>
  /** By id: the tasks of removed services and jobs that may still write to paths of their hosts. */
  readonly removedWriters: Record<
    string,
    { readonly task: TaskRecord; readonly paths: readonly string[] }
  >
}

export interface Obstacle {
  readonly kind: 'silent' | 'maintenance' | 'replaced' | 'deleted' | 'inactive'
  /** Other volumes of the same holder. */
  readonly unrecorded: readonly VolumeBinding[]
}

/** Knows which volumes may be newer than the restored records (adoption/volumes.ts). */
export interface Doubts {
  claimsOn(holder: Holder): RestoreClaim[]
  /** An operator wants its present volumes, and no others. Calls `then` when that is written. */
  choose(holder: Holder, then: () => void): void
  /** These hold no data that the scheduler is unaware of. */
  settle(bindings: ReadonlyArray<VolumeBinding | undefined>): void
  /** Undefined unless the data of this service or run is in doubt. */
  explain(group: string): Reason | undefined
}

/** Records of services that no longer exist. */
export const storagePrefix = 'storage/'
export const writersRecord = 'removed-writers'

/** @param members of all workloads. If the last leader died during a removal, they are not removed */
export function loadData(
  loaded: readonly StoredRecord[],
  members: readonly TaskRecord[],
): StoredData {
  const kept = new Set(members.map(({ task_id }) => task_id))
  const namedStorage = new Map(storedUnder<NamedStorage>(loaded, namedPrefix))
  for (const storage of namedStorage.values())
    storage.removed_tasks &&= removedTasksOn(storage).filter(({ task_id }) => !kept.has(task_id))
  const removedWriters = {
    ...storedAs<{ tasks: StoredData['removedWriters'] }>(loaded, writersRecord)?.tasks,
  }
  for (const id of kept) delete removedWriters[id]
  const retained = storedUnder<{ homes: VolumeBindings }>(loaded, storagePrefix)
  const retainedVolumes = new Map(retained.map(([name, { homes }]) => [name, homes]))
  const paths = storedUnder<{ hosts: PathHosts }>(loaded, pathHostsPrefix)
  const pathHosts = new Map(paths.map(([name, { hosts }]) => [name, hosts]))
  return { namedStorage, retainedVolumes, pathHosts, removedWriters }
}

export function createData(core: Core, stored: StoredData): DataState {
  const colocations = new Colocations({ ...core, ...stored }, [])
  const nothing = { transfers: new Map(), taskClaims: [], obstacles: new Map(), isWatching: false }
  return {
    ...core,
    ...stored,
    ...nothing,
    watched: new Set(),
    watchReaders: [],
    restores: new Map(),
    colocations,
  }
}

export function addTransfer(state: DataState, record: TransferRecord, heardMs: number): Transfer {
  const transfer: Transfer = { record, bytes: 0, total: 0, heardMs, piece: 0, listeners: new Set() }
  state.transfers.set(record.id, transfer)
  return transfer
}

export function removeTransfer({ transfers, records }: DataState, id: string): void {
  transfers.delete(id)
  records.remove(transferPrefix + id)
}

export function addRestore({ restores }: DataState, restore: Restore): void {
  restores.set(restore.record.name, restore)
}

export function removeRestore({ restores, records }: DataState, service: string): void {
  restores.delete(service)
  records.remove(restorePrefix + service)
}

/** From now on, no task starts and no copy is made while these have a claim on its data. */
export function consult(state: DataState, doubts: Doubts): void {
  state.doubts = doubts
}
