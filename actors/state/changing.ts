/** Changes of variables: written to the log, then taken into the catalog, then told. */
import { failure } from '../../protocol/errors.ts'
import { Append } from '../../protocol/log/index.ts'
import { difference, encodeRecord, type Record, recordsOf } from '../../protocol/state/records.ts'
import type { Context } from '../../src/runtime/index.ts'
import { growthOf } from './room.ts'
import { close, failureOf, inTerm, type Operation, type StateActor } from './state.ts'

/** Longer than the writer waits for a quorum, because the writer knows why there is none. */
export const APPEND_TIMEOUT_MS = 30_000
/**
 * Maximum number of differences after one snapshot. More would make values that are not in memory
 * slow to read.
 */
const DIFFS_MAX = 32

/** The record that gives a variable this value: its difference, if that is much smaller. */
export function recordOf(
  { catalog }: StateActor,
  name: string,
  version: string,
  value: Uint8Array,
): Record {
  const snapshot = { type: 'SNAPSHOT', name, version, value } as const
  const variable = catalog.variables.get(name)
  const before = catalog.values.get(name)
  const { positions = [], bytes = 0 } = variable?.diffs ?? {}
  if (!variable || !before || positions.length >= DIFFS_MAX) return snapshot
  const splice = difference(before, value)
  const isSmall = bytes + splice.insert.length <= variable.bytes / 2
  return isSmall ? { type: 'DIFF', name, version, splice } : snapshot
}

/**
 * Appends a change of variables that have no other one under way, then continues with the requests that wait
 * for them. After a failure, the change may or may not be in the log. Returns the size of the entry.
 */
export function append(state: StateActor, record: Record, cx: Context, then: Operation): number {
  const current = inTerm(state)
  const { epoch, writer, changing } = state
  const ms = Math.floor(cx.now())
  const data = encodeRecord(epoch, record, ms)
  const singles = recordsOf(record)
  const names = singles.map(({ name }) => name)
  const stored = singles.flatMap(({ type, name }) => (type === 'EXPUNGE' ? [] : name))
  const expunged = singles.flatMap(({ type, name }) => (type === 'EXPUNGE' ? name : []))
  const added = Math.max(0, growthOf(state, stored, expunged))
  state.adding += added
  const waiting: Operation[] = []
  for (const name of names) changing.set(name, waiting)
  // Frozen, so that it is not copied.
  const body = Object.freeze({ epoch, data })
  cx.ask(writer, Append, body, { timeoutMs: APPEND_TIMEOUT_MS }, (outcome) => {
    if (!current() || !outcome.ok) {
      const error = outcome.ok
        ? failure('LOG_NOT_WRITER', { log: writer, epoch, reason: 'it was closed' })
        : failureOf(outcome.error)
      if (current()) close(state, error, cx)
      return then.fail(error)
    }
    state.adding -= added
    state.heardMs = cx.monotonic()
    // The authors of a batch keep its values themselves.
    const caches = record.type !== 'BATCH'
    state.catalog.take(outcome.value.position, data.length, { epoch, record, ms }, caches)
    for (const { name, value } of record.type === 'BATCH' ? record.store : [])
      if (value instanceof Uint8Array && state.cached.some((prefix) => name.startsWith(prefix)))
        // A copy, because the value is a view into the whole request.
        state.catalog.values.set(name, new Uint8Array(value))
    for (const name of names) changing.delete(name)
    then.run()
    for (const { run } of waiting) run()
  })
  return data.length
}
