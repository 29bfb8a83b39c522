/** Changes the records of named storage. */
import type { TaskStatus } from '../../../protocol/v1/index.ts'
import { storageOf } from '../../../src/workloads/uses.ts'
import type { VolumeBinding } from '../core/groups.ts'
import { afterEach, type PendingRemoval, removeRecord } from '../core/state.ts'
import type { TaskRecord } from '../core/task-records.ts'
import type { Workload } from '../core/workload.ts'
import { type NamedStorage, namedPrefix, usersOfStorage } from './mounts.ts'
import { notePathHost } from './path-hosts.ts'
import type { DataState } from './state.ts'
import { isSameHolder } from './subjects.ts'
import { transfersWith } from './transfer.ts'

export function saveNamed(state: DataState, storage: NamedStorage, then?: () => void): void {
  state.namedStorage.set(storage.name, storage)
  state.records.put(namedPrefix + storage.name, storage, then)
}

/** Once a task has arrived, its storage and its paths may have data, which stays on that agent. */
export function noteStorageUse(
  state: DataState,
  { workload, task }: { readonly workload: Workload; readonly task: TaskRecord },
  status: TaskStatus,
): void {
  if (status.state === 'TASK_RUNNING' || task.running_ms !== undefined)
    notePathHost(state, workload, task)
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
export function dropUnplacedStorage(state: DataState): void {
  const unplaced = [...state.namedStorage.values()].filter(
    ({ binding, external }) => binding === undefined && external !== true,
  )
  if (unplaced.length === 0) return
  const users = usersOfStorage(state, 'all')
  for (const { name } of unplaced) {
    const isCopied = transfersWith(state.transfers, [{ storage: name }]).length > 0
    const isLost = [...state.restores.values()].some(({ record }) =>
      record.lost?.some(({ holder }) => isSameHolder(holder, { storage: name })),
    )
    if (users.has(name) || isCopied || isLost) continue
    state.namedStorage.delete(name)
    state.records.remove(namedPrefix + name)
  }
}

export function removeNamed(state: DataState, name: string, removal: PendingRemoval): void {
  state.namedStorage.delete(name)
  removeRecord(state, namedPrefix + name, () => state.namedStorage.has(name), removal)
}

/** Records the volumes that launches create, by full name. Calls `then` when they are written. */
export function bindNamed(
  state: DataState,
  bindings: ReadonlyArray<readonly [string, VolumeBinding]>,
  then: () => void,
): void {
  const bind = ([name, binding]: (typeof bindings)[number], done: () => void) => {
    const storage = state.namedStorage.get(name)
    if (storage === undefined || storage.binding?.id === binding.id) done()
    else {
      storage.binding = { ...binding, created_ms: state.cx.now() }
      saveNamed(state, storage, done)
    }
  }
  afterEach(bindings, bind, then)
}
