/** Reads the records, unless a restore is writing them (protocol/restore.ts). */
import { unpack } from '../../../protocol/codec.ts'
import { type RestoreRecord, restoreRecord } from '../../../protocol/restore.ts'
import { FetchVariable } from '../../../protocol/state.ts'
import type { Context, Pid } from '../../../src/runtime/index.ts'
import { loadRecords, type StoredRecord, storedAs } from '../core/store.ts'

/** Long enough for an election, and for reading the log. */
const TIMEOUT_MS = 60_000
const LOOK_MS = 1000

/** Calls `then` with all records, as soon as they are complete. */
export function loadWhenComplete(
  cx: Context,
  state: Pid,
  then: (all: readonly StoredRecord[]) => void,
  hasWaited = false,
): void {
  const again = () => {
    if (!hasWaited) cx.log('warn', 'waiting until "meseta backup restore" has written all records')
    cx.after('restore', LOOK_MS, () => loadWhenComplete(cx, state, then, true))
  }
  // By itself and first: a restore that ended while the others are read would leave a mixture.
  cx.ask(state, FetchVariable, { name: restoreRecord }, { timeoutMs: TIMEOUT_MS }, (outcome) => {
    if (!outcome.ok && hasWaited) return again()
    if (!outcome.ok) throw new Error(`could not read the state: ${outcome.error.message}`)
    const { value } = outcome.value
    if (value !== undefined && (unpack(value) as RestoreRecord).phase === 'writing') return again()
    loadRecords(cx, state, (all) => (restoreIn(all)?.phase === 'writing' ? again() : then(all)))
  })
}

export function restoreIn(loaded: readonly StoredRecord[]): RestoreRecord | undefined {
  return storedAs<RestoreRecord>(loaded, restoreRecord)
}
