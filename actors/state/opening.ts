/** How a state becomes the writer: it is elected, and reads the rest of the log into its catalog. */
import { type Failure, failure } from '../../protocol/errors.ts'
import { Elect, isTruncatedRead, Positions } from '../../protocol/log/index.ts'
import { decodeRecord } from '../../protocol/state/records.ts'
import { readRun } from '../../src/framework/log-reading.ts'
import type { Context } from '../../src/runtime/index.ts'
import { Catalog, unreadableIn } from './catalog.ts'
import { purgeIfDue } from './compaction.ts'
import { whenConfirmed } from './confirming.ts'
import {
  close,
  enqueue,
  failureOf,
  inTerm,
  type Operation,
  type StateActor,
  WRITER_LAG,
} from './state.ts'

/** The log may have to be completed first. */
const ELECT_TIMEOUT_MS = 60_000
const READ_TIMEOUT_MS = 30_000
/** Number of elections before a request is refused, and the longest pause between two. */
const ELECTIONS_MAX = 10
const PAUSE_MS = 200
const FOLLOW_MS = 500
const NEW_STATE =
  'If you have saved it, start a new state on empty directories, and use "meseta store restore" once that runs. For a service, first use "meseta service rm" and "meseta service wipe", and apply it again'
/** A confirmation that fails closes the state by itself. */
const NOTHING: Operation = { run: () => {}, fail: () => {} }

/** Runs the request once the state is open. */
export function whenOpen(state: StateActor, operation: Operation, cx: Context): void {
  if (state.phase === 'open') operation.run()
  // Another election would stop at the same entry.
  else if (state.catalog.fault !== undefined) operation.fail(state.catalog.fault)
  // It could not complete an election, but would depose the node that takes over, or split the vote with it.
  else if (state.phase === 'idle' && state.stalledMs > 0)
    operation.fail(failure('LOG_NOT_ELECTED', { log: state.writer, reason: 'its disk hangs' }))
  else if (enqueue(state, state.queue, operation) && state.phase === 'idle') {
    state.phase = 'opening'
    state.term++
    elect(state, 1, cx)
  }
}

function elect(state: StateActor, attempt: number, cx: Context): void {
  const current = inTerm(state)
  cx.ask(state.writer, Elect, {}, { timeoutMs: ELECT_TIMEOUT_MS }, (outcome) => {
    if (!current()) return
    if (outcome.ok) {
      state.elections++
      state.epoch = outcome.value.epoch
      state.heardMs = cx.monotonic()
      load(state, outcome.value.position, cx)
    } else if (attempt < ELECTIONS_MAX && state.stalledMs === 0) {
      const pauseMs = cx.random.next() * PAUSE_MS
      cx.after('elect', pauseMs, () => {
        if (current()) elect(state, attempt + 1, cx)
      })
    } else close(state, failureOf(outcome.error), cx)
  })
}

function load(state: StateActor, last: number, cx: Context): void {
  const current = inTerm(state)
  cx.ask(state.replica, Positions, {}, {}, (outcome) => {
    if (!current()) return
    if (!outcome.ok) return close(state, failureOf(outcome.error), cx)
    // An election takes long on a replica that is far behind, and another may have followed.
    if (outcome.value.promised > state.epoch) {
      const details = { log: state.writer, reason: 'a newer epoch has begun' }
      return close(state, failure('LOG_NOT_ELECTED', details), cx)
    }
    beginAt(state, outcome.value.begin, cx)
    readTo(state, last, cx, (error) => {
      if (!current()) return
      // A replica may learn of the former writer's last truncation only now.
      if (error !== undefined && isTruncatedRead(error)) return load(state, last, cx)
      if (error !== undefined) return close(state, error, cx)
      if (state.catalog.isInLog) return open(state, cx)
      // A newer writer may have moved that variable. Then the confirmation fails, and closes the state.
      whenConfirmed(state, { ...NOTHING, run: () => loadAfresh(state, last, cx) }, cx)
    })
  })
}

function loadAfresh(state: StateActor, last: number, cx: Context): void {
  cx.log('warn', 'the log was truncated beyond a variable, so the state reads all of it again')
  state.catalog = new Catalog(0, state.kindOf)
  load(state, last, cx)
}

function open(state: StateActor, cx: Context): void {
  const unreadable = unreadableIn(state.catalog)
  if (unreadable !== undefined)
    cx.log('error', 'the log lacks the values of some variables: set or remove them', unreadable)
  state.phase = 'open'
  for (const { run } of state.queue.splice(0)) run()
  purgeIfDue(state, cx)
}

/** Keeps the catalog near the end of the log while other nodes write, so that this one can take over at once. */
export function follow(state: StateActor, cx: Context): void {
  const current = inTerm(state)
  const again = () => cx.after('follow', FOLLOW_MS, () => follow(state, cx), { upkeep: true })
  cx.ask(state.replica, Positions, {}, {}, (outcome) => {
    if (!outcome.ok || outcome.value.status !== 'VOTING' || !current()) return again()
    const { begin, learned, promised } = outcome.value
    if (state.phase === 'open' && promised > state.epoch) {
      const details = { log: state.writer, epoch: state.epoch, reason: 'a newer epoch has begun' }
      close(state, failure('LOG_NOT_WRITER', details), cx)
    }
    // A replica that was cut off during an election never promised the new epoch, but it learns the entries.
    const isOvertaken = learned > state.catalog.next + WRITER_LAG && state.changing.size === 0
    if (state.phase === 'open' && isOvertaken) whenConfirmed(state, NOTHING, cx)
    // The wall clock may have jumped past the timer.
    purgeIfDue(state, cx)
    if (state.phase !== 'idle') return again()
    beginAt(state, begin, cx)
    readTo(state, learned, cx, again)
  })
}

/** Runs apart from `follow`, whose reads may hang with the disk. */
export function watchDisk(state: StateActor, cx: Context): void {
  cx.ask(state.replica, Positions, {}, {}, (outcome) => {
    state.stalledMs = outcome.ok ? (outcome.value.stalled_ms ?? 0) : 0
    if (state.stalledMs > 0) state.stalledAtMs = cx.monotonic()
    cx.after('watch disk', FOLLOW_MS, () => watchDisk(state, cx), { upkeep: true })
  })
}

/** A replica that starts again may have been refilled from another log. */
export function replicaEnded(state: StateActor, cx: Context): void {
  const details = { log: state.writer, epoch: state.epoch, reason: 'its replica has ended' }
  close(state, failure('LOG_NOT_WRITER', details), cx)
  Object.assign(state, {
    catalog: new Catalog(0, state.kindOf),
    hasCaughtUp: false,
    monitor: undefined,
  })
}

function beginAt(state: StateActor, begin: number, cx: Context): void {
  if (state.follows) state.monitor ??= cx.monitor(state.replica)
  if (begin <= state.catalog.next) state.catalog.truncated(begin)
  // The entries that it has missed may have removed variables.
  else Object.assign(state, { catalog: new Catalog(begin, state.kindOf), hasCaughtUp: false })
}

/** Calls `then` in any case, also if another term has begun. */
function readTo(state: StateActor, to: number, cx: Context, then: (error?: Failure) => void): void {
  const current = inTerm(state)
  const { catalog } = state
  if (catalog.next > to) {
    state.hasCaughtUp = true
    then()
    return
  }
  const range = { from: catalog.next, to }
  readRun(cx, state.replica, range, READ_TIMEOUT_MS, (outcome) => {
    if (!current()) return then()
    if (!outcome.ok) return then(failureOf(outcome.error))
    for (const { position, data } of outcome.value.entries) {
      const entry = decodeRecord(data)
      if (!entry.ok) {
        const reason = `the entry is not a change of a variable (${entry.error}), so the state serves nothing. ${NEW_STATE}`
        const isKnown = catalog.fault !== undefined
        catalog.fault = failure('LOG_POSITION', { log: state.writer, position, reason })
        if (!isKnown) cx.log('error', catalog.fault.message)
        return then(catalog.fault)
      }
      // A state that follows is large, and its users read few of the values in its batches.
      const isWanted = !state.follows || entry.value.record.type !== 'BATCH'
      catalog.take(position, data.length, entry.value, state.phase === 'opening' && isWanted)
    }
    catalog.next = outcome.value.next
    readTo(state, to, cx, then)
  })
}
