/**
 * Keeps the size of the log in proportion to the registry. When most of the log has been
 * overwritten, all records are written again, in parts between other changes. Then everything
 * before the first part is truncated. If the leader is lost in the meantime, the log is only longer
 * than necessary.
 */
import { Append, Truncate } from '../../protocol/log/index.ts'
import type { Change, Kind } from '../../src/registry/index.ts'
import { countRecords, encodeEntry, keysOf, weightOf } from '../../src/registry/records.ts'
import type { Context } from '../../src/runtime/index.ts'
import { APPEND_TIMEOUT_MS, type RegistrarState } from './state.ts'

/** Records in one entry. Small, so that other changes do not wait long. */
const PART = 200
/** Logs with fewer records are not compacted. */
const WRITTEN_MIN = 2_000
/** Compacts the log when it has this many records for each current one. */
const RATIO = 3

/** Starts a compaction if it is worth it. */
export function compactIfNeeded(state: RegistrarState, cx: Context): void {
  if (state.shortening || state.written < WRITTEN_MIN) return
  if (state.written < RATIO * countRecords(state.contents)) return
  state.shortening = true
  rewrite(state, keysOf(state.contents), 0, undefined, cx)
}

/**
 * Writes the records from index `at` on again. Later changes come after the first part in the log.
 * @param first position of the first part, once it is known
 */
function rewrite(
  state: RegistrarState,
  keys: ReadonlyArray<readonly [Kind, string]>,
  at: number,
  first: number | undefined,
  cx: Context,
): void {
  const { contents, writer } = state
  const { epoch } = contents
  const options = { timeoutMs: APPEND_TIMEOUT_MS }
  const changes: Change[] = []
  let weight = 0
  let next = at
  for (const [kind, id] of keys.slice(at, at + PART)) {
    if (weight >= PART) break
    const value = contents[kind].get(id)
    if (value !== undefined) changes.push({ kind, id, value })
    weight += weightOf(value)
    next++
  }
  const body = { epoch, data: encodeEntry(epoch, changes) }
  cx.ask(writer, Append, body, options, (outcome) => {
    if (!outcome.ok) throw new Error(`could not rewrite the registry: ${outcome.error.message}`)
    const to = first ?? outcome.value.position
    if (next < keys.length) {
      rewrite(state, keys, next, to, cx)
      return
    }
    cx.ask(writer, Truncate, { epoch, to }, options, (truncated) => {
      if (!truncated.ok) throw new Error(`could not truncate the log: ${truncated.error.message}`)
      state.shortening = false
      // Approximate, because other changes were written in the meantime.
      state.written = countRecords(contents)
      cx.log('info', 'compacted the log of the registry', { to, records: keys.length })
    })
  })
}
