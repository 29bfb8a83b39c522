/**
 * Keeps the size of the log in proportion to the variables, in positions and in bytes. When most of the log
 * has been overwritten, the variables with the oldest snapshots are written again, and everything before the
 * next oldest one is truncated. If requests write faster than that, they are slowed down.
 *
 * A log that has held obsolete values for half of `purgeMs` is purged: the same steps go on, however small it is,
 * until all that it held then is truncated. That leaves nothing obsolete, so an idle state is purged once.
 */
import { Truncate } from '../../protocol/log/index.ts'
import { BATCH_BYTES } from '../../protocol/state/index.ts'
import type { Record } from '../../protocol/state/records.ts'
import { mebibyte } from '../../src/base/bytes.ts'
import type { Context } from '../../src/runtime/index.ts'
import { APPEND_TIMEOUT_MS, append } from './changing.ts'
import { pageOf, readValues, sizeOf } from './reading.ts'
import { inTerm, type Named, QUEUE_MAX, type StateActor } from './state.ts'

/** A log is compacted if it has this many positions or bytes, and that many times what its variables need. */
const LENGTH_MIN = 1_000
const LENGTH_RATIO = 4
const BYTES_MIN = 16 * mebibyte
const BYTES_RATIO = 2
/** One step truncates at least this many positions or bytes. */
const STEP_LENGTH = 256
const STEP_BYTES = 4 * mebibyte
/** One step rewrites at most this many variables. */
const STEP_VARIABLES = 2_048
/** Beyond this ratio, requests may write only so many bytes during each step, which moves several times as many. */
const BEHIND_RATIO = 2.2
const BEHIND_STEP_BYTES = mebibyte / 2
/** Obsolete values of an unknown age are purged at most this long after a start. */
const UNKNOWN_AGE_MS = 600_000
/** How soon a purge goes on that a reader or a failure has stopped. */
const PURGE_RETRY_MS = 60_000
/** Node's timers last at most 24 days. */
const TIMER_MS_MAX = 20 * 86_400_000
const NO_CHANGE = { at: 0, remove: 0, insert: new Uint8Array() }

/** When the log must be purged. Infinite if it holds nothing obsolete. */
function purgeDueMs({ catalog, purgeMs, startedMs }: StateActor, nowMs: number): number {
  const dueMs = catalog.garbage.sinceMs(nowMs) + purgeMs / 2
  if (!catalog.garbage.hasUnknownAge) return dueMs
  return Math.min(dueMs, startedMs + Math.min(UNKNOWN_AGE_MS, purgeMs / 2))
}

/** For a state that may get no further change. */
export function purgeIfDue(state: StateActor, cx: Context): void {
  if (state.phase === 'open' && planPurge(state, cx) !== undefined) compactIfNeeded(state, cx)
}

/** Begins or ends a purge, and sets the timer for the next. Returns the position up to which it goes. */
function planPurge(state: StateActor, cx: Context): number | undefined {
  const { catalog } = state
  const nowMs = cx.now()
  const dueMs = purgeDueMs(state, nowMs)
  if (state.purgesTo !== undefined && catalog.begin >= state.purgesTo) state.purgesTo = undefined
  if (state.purgesTo === undefined && dueMs <= nowMs) {
    state.purgesTo = catalog.next
    catalog.garbage.seal()
  }
  if (dueMs === state.purgeTimerMs || dueMs === Number.POSITIVE_INFINITY) return state.purgesTo
  state.purgeTimerMs = dueMs
  const delayMs = dueMs > nowMs ? Math.min(dueMs - nowMs, TIMER_MS_MAX) : PURGE_RETRY_MS
  cx.after('purge', delayMs, () => {
    state.purgeTimerMs = undefined
    purgeIfDue(state, cx)
  })
  return state.purgesTo
}

/** Whether a request must wait for the end of the current step, because compaction is falling behind. */
export function mustWaitForCompaction({ compacting, catalog }: StateActor): boolean {
  if (compacting === undefined || compacting.waiting.length >= QUEUE_MAX) return false
  if (compacting.writtenBytes < BEHIND_STEP_BYTES) return false
  const isBehind = catalog.bytesBefore(catalog.next) > BYTES_MIN + BEHIND_RATIO * catalog.liveBytes
  return isBehind || compacting.waiting.length > 0
}

/** Takes steps of compaction while they are worth it, unless one is under way. */
export function compactIfNeeded(state: StateActor, cx: Context): void {
  if (state.compacting || state.phase !== 'open') return
  const { catalog } = state
  const { variables, begin, next } = catalog
  const isLong = next - begin >= Math.max(LENGTH_MIN, LENGTH_RATIO * variables.size)
  const isLarge = catalog.bytesBefore(next) >= Math.max(BYTES_MIN, BYTES_RATIO * catalog.liveBytes)
  const goal = planPurge(state, cx)
  if (!isLong && !isLarge && goal === undefined) return
  const isWorthIt = (to: number) =>
    to - begin >= STEP_LENGTH ||
    catalog.bytesBefore(to) >= STEP_BYTES ||
    (goal !== undefined && to >= goal)
  const [oldest] = variables.values()
  const needed = oldest?.position ?? next
  const to = Math.min(needed, ...state.readers.values())
  if (isWorthIt(to)) truncate(state, to, cx)
  else if (!isWorthIt(needed)) rewriteOldest(state, cx)
}

/** After a failed step, the next change tries again. */
function endStep(state: StateActor, outcome: 'done' | 'failed', cx: Context): void {
  const waiting = state.compacting?.waiting ?? []
  state.compacting = undefined
  if (outcome === 'done') compactIfNeeded(state, cx)
  for (const { run } of waiting) run()
}

function truncate(state: StateActor, to: number, cx: Context): void {
  const current = inTerm(state)
  state.compacting = { writtenBytes: 0, waiting: [] }
  const body = { epoch: state.epoch, to }
  cx.ask(state.writer, Truncate, body, { timeoutMs: APPEND_TIMEOUT_MS }, (outcome) => {
    if (!current()) return
    // After a refusal the next change is refused too, and closes the state.
    if (!outcome.ok) return endStep(state, 'failed', cx)
    state.catalog.truncated(to)
    endStep(state, 'done', cx)
  })
}

function rewriteOldest(state: StateActor, cx: Context): void {
  const current = inTerm(state)
  const { catalog, changing } = state
  const oldest = pageOf(catalog.variables, sizeOf, STEP_VARIABLES)
  const isUntouched = ([name, variable]: Named) =>
    catalog.variables.get(name) === variable && !changing.has(name)
  // The end of that change leads here again.
  if (oldest[0] === undefined || !isUntouched(oldest[0])) return
  const fail = () => {
    if (current()) endStep(state, 'failed', cx)
  }
  state.compacting = { writtenBytes: 0, waiting: [] }
  readValues(state, oldest, cx, {
    done(values) {
      if (!current()) return
      const snapshots: Snapshot[] = []
      const markers: Record[] = []
      for (const [index, named] of oldest.entries()) {
        const [name, { version, isIncomplete }] = named
        const value = values[index]
        if (!isUntouched(named)) continue
        if (value !== undefined) snapshots.push({ name, version, value })
        // An empty difference keeps the name and the version until an operator decides.
        else if (isIncomplete) markers.push({ type: 'DIFF', name, version, splice: NO_CHANGE })
        else return fail()
      }
      const records = [...batchesOf(snapshots), ...markers]
      let left = records.length + 1
      const run = () => {
        if (--left === 0) endStep(state, 'done', cx)
      }
      for (const record of records) append(state, record, cx, { run, fail })
      run()
    },
    fail,
  })
}

type Snapshot = { readonly name: string; readonly version: string; readonly value: Uint8Array }

function batchesOf(snapshots: readonly Snapshot[]): Record[] {
  const batches: Snapshot[][] = []
  let bytes = BATCH_BYTES
  for (const snapshot of snapshots) {
    const size = snapshot.name.length + snapshot.value.length
    bytes += size
    if (bytes > BATCH_BYTES) {
      batches.push([])
      bytes = size
    }
    batches.at(-1)!.push(snapshot)
  }
  return batches.map((store) => ({ type: 'BATCH', version: '', store, expunge: [] }))
}
