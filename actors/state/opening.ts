/** How a state becomes the writer: it is elected, and reads the variables from the log. */
import { type Failure, failure } from '../../protocol/errors.ts'
import { Elect, Positions, Read } from '../../protocol/log.ts'
import { applySplice, decodeRecord } from '../../protocol/state-records.ts'
import type { AskError, Context } from '../../src/runtime/index.ts'
import {
  close,
  enqueue,
  forget,
  inTerm,
  newVariable,
  type Operation,
  recordSnapshot,
  type StateActor,
} from './state.ts'

/** The log may have to be completed first. */
const ELECT_TIMEOUT_MS = 60_000
const READ_TIMEOUT_MS = 30_000
/** Number of elections before a request is refused, and the longest pause between two. */
const ELECTIONS_MAX = 10
const PAUSE_MS = 200

/** Runs the request once the state is open. */
export function whenOpen(state: StateActor, operation: Operation, cx: Context): void {
  if (state.phase === 'open') operation.run()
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
      const { epoch, position } = outcome.value
      state.epoch = epoch
      state.chosen = position
      state.heardMs = cx.monotonic()
      load(state, cx)
    } else if (attempt < ELECTIONS_MAX) {
      const pauseMs = cx.random.next() * PAUSE_MS
      cx.after('elect', pauseMs, () => {
        if (current()) elect(state, attempt + 1, cx)
      })
    } else close(state, failureOf(outcome.error), cx)
  })
}

function load(state: StateActor, cx: Context): void {
  const current = inTerm(state)
  cx.ask(state.replica, Positions, {}, {}, (outcome) => {
    if (!current()) return
    if (!outcome.ok) return close(state, failureOf(outcome.error), cx)
    state.begin = outcome.value.begin
    Object.assign(state, { readEpoch: 0, written: 0, truncated: 0, live: 0 })
    readOn(state, state.begin, new Map(), cx)
  })
}

/**
 * Positions of differences whose snapshot is truncated, by variable. The log begins at the oldest
 * snapshot that is still needed, which may lie between a former snapshot of another variable and its
 * differences. A later snapshot of that variable, or its removal, must follow.
 */
type Incomplete = Map<string, number>

function readOn(state: StateActor, from: number, incomplete: Incomplete, cx: Context): void {
  const refuse = (position: number, reason: string) =>
    close(state, failure('LOG_POSITION', { log: state.writer, position, reason }), cx)
  if (from > state.chosen) {
    const [first] = incomplete
    if (first === undefined) opened(state)
    else refuse(first[1], `the entry before the change of ${first[0]} is missing`)
    return
  }
  const current = inTerm(state)
  const range = { from, to: state.chosen }
  cx.ask(state.replica, Read, range, { timeoutMs: READ_TIMEOUT_MS }, (outcome) => {
    if (!current()) return
    if (!outcome.ok) return close(state, failureOf(outcome.error), cx)
    const { entries, next } = outcome.value
    for (const { position, data } of entries) {
      const problem = take(state, position, data, incomplete)
      if (problem !== undefined)
        return refuse(position, `the entry is not a change of a variable: ${problem}`)
    }
    readOn(state, next, incomplete, cx)
  })
}

function opened(state: StateActor): void {
  state.phase = 'open'
  const { queue } = state
  state.queue = []
  for (const { run } of queue) run()
}

/** Applies one entry of the log. Returns the problem if it is invalid. */
function take(
  state: StateActor,
  position: number,
  data: Uint8Array,
  incomplete: Incomplete,
): string | undefined {
  state.written += data.length
  const decoded = decodeRecord(data)
  if (!decoded.ok) return decoded.error
  const { epoch, record } = decoded.value
  if (epoch < state.readEpoch) return undefined
  state.readEpoch = epoch
  const { variables, values } = state
  const { name } = record
  incomplete.delete(name)
  switch (record.type) {
    case 'EXPUNGE':
      forget(state, name)
      values.delete(name)
      return undefined
    case 'SNAPSHOT': {
      const variable = { ...newVariable(), version: record.version }
      variable.snapshotBytes = record.value.length
      recordSnapshot(state, name, variable, position, data.length)
      // A copy: what was read is a view into a much larger part of the log.
      if (record.value instanceof Uint8Array) values.set(name, record.value.slice())
      // Without a value in memory, the next change is a snapshot.
      else values.delete(name)
      return undefined
    }
    case 'DIFF': {
      const variable = variables.get(name)
      if (variable === undefined) {
        incomplete.set(name, position)
        return undefined
      }
      variable.version = record.version
      variable.positions.push(position)
      variable.diffs++
      variable.diffBytes += record.splice.insert.length
      const before = values.get(name)
      const after = before === undefined ? undefined : applySplice(before, record.splice)
      if (after instanceof Uint8Array) values.set(name, after)
      else values.delete(name)
      return undefined
    }
  }
}

/** Entries read from the log count as confirmed. */
export function failureOf({ code, message, details }: AskError): Failure {
  return { code, message, details } as Failure
}
