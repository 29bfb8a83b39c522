/** Reads the records, unless a restore is writing them (protocol/work/backups.ts). */
import { unpack } from '../../../protocol/encoding/codec.ts'
import { FetchVariable } from '../../../protocol/state/index.ts'
import { type RestoreRecord, restoreRecord } from '../../../protocol/work/backups.ts'
import type { Context, Pid } from '../../../src/runtime/index.ts'
import { loadRecords, type StoredRecord, storedAs } from '../core/store.ts'

/** Long enough for an election, and for reading the log. */
const TIMEOUT_MS = 60_000

/** Calls `then` with all records, or with none while they are incomplete. */
export function loadIfComplete(
  cx: Context,
  state: Pid,
  hasWaited: boolean,
  then: (all?: readonly StoredRecord[]) => void,
): void {
  const wait = () => {
    if (!hasWaited) cx.log('warn', 'waiting until "meseta backup restore" has written all records')
    then()
  }
  // By itself and first: a restore that ended while the others are read would leave a mixture.
  cx.ask(state, FetchVariable, { name: restoreRecord }, { timeoutMs: TIMEOUT_MS }, (outcome) => {
    if (!outcome.ok && hasWaited) return wait()
    if (!outcome.ok) throw new Error(`could not read the state: ${outcome.error.message}`)
    const { value } = outcome.value
    if (value !== undefined && (unpack(value) as RestoreRecord).phase === 'writing') return wait()
    loadRecords(cx, state, (all) => (restoreIn(all)?.phase === 'writing' ? wait() : then(all)))
  })
}

export function restoreIn(loaded: readonly StoredRecord[]): RestoreRecord | undefined {
  return storedAs<RestoreRecord>(loaded, restoreRecord)
}
