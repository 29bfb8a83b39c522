/**
 * Keeps the size of the log in proportion to the variables, in positions and in bytes. When most of the log
 * has been overwritten, the variables with the oldest snapshots are written again, and everything before the
 * next oldest one is truncated.
 */
import { Truncate } from '../../protocol/log.ts'
import { mebibyte } from '../../src/base/bytes.ts'
import type { Context } from '../../src/runtime/index.ts'
import { APPEND_TIMEOUT_MS, append } from './changing.ts'
import { readValue } from './reading.ts'
import { inTerm, recordSnapshot, type StateActor, type Variable } from './state.ts'

/** A log is compacted if it has this many positions or bytes, and is `RATIO` times what its variables need. */
const LENGTH_MIN = 1_000
const BYTES_MIN = 16 * mebibyte
const RATIO = 4
/** One step truncates at least this many positions or bytes, or rewrites at most that much. */
const STEP_LENGTH = 256
const STEP_BYTES = 4 * mebibyte

/** Takes steps of compaction while they are worth it, unless one is under way. */
export function compactIfNeeded(state: StateActor, cx: Context): void {
  if (state.shortening || state.phase !== 'open') return
  const isLong =
    state.chosen - state.begin + 1 >= Math.max(LENGTH_MIN, RATIO * state.variables.size)
  const isLarge = state.written - state.truncated >= Math.max(BYTES_MIN, RATIO * state.live)
  if (!isLong && !isLarge) return
  const oldest = oldestOf(state)
  const { positions: [to = state.chosen + 1] = [], offset = state.written } = oldest[0]?.[1] ?? {}
  if (to - state.begin >= STEP_LENGTH || offset - state.truncated >= STEP_BYTES)
    truncate(state, to, offset, cx)
  // The version of a variable that is being changed is ahead of its positions.
  else if (oldest[0]?.[1].inFlight === false)
    rewriteAll(
      state,
      oldest.filter(([, { inFlight }]) => !inFlight),
      cx,
    )
}

/** As many as one step may rewrite. A new variable is placed after all others. */
function oldestOf({ variables }: StateActor): Array<[string, Variable]> {
  const oldest: Array<[string, Variable]> = []
  let bytes = 0
  for (const entry of variables) {
    if (entry[1].positions.length === 0) continue
    oldest.push(entry)
    bytes += entry[1].entryBytes
    if (oldest.length === STEP_LENGTH || bytes >= STEP_BYTES) break
  }
  return oldest
}

function truncate(state: StateActor, to: number, offset: number, cx: Context): void {
  const current = inTerm(state)
  state.shortening = true
  const body = { epoch: state.epoch, to }
  cx.ask(state.writer, Truncate, body, { timeoutMs: APPEND_TIMEOUT_MS }, (outcome) => {
    if (!current()) return
    state.shortening = false
    // After a refusal the next change is refused too, and closes the state.
    if (!outcome.ok) return
    state.begin = to
    state.truncated = offset
    compactIfNeeded(state, cx)
  })
}

function rewriteAll(state: StateActor, all: ReadonlyArray<[string, Variable]>, cx: Context): void {
  const current = inTerm(state)
  let [left, hasFailed] = [all.length, false]
  state.shortening = true
  const end = (isFailure: boolean) => {
    hasFailed ||= isFailure
    if (--left > 0 || !current()) return
    state.shortening = false
    if (!hasFailed) compactIfNeeded(state, cx)
  }
  for (const [name, variable] of all) rewrite(state, name, variable, cx, end)
}

function rewrite(
  state: StateActor,
  name: string,
  variable: Variable,
  cx: Context,
  end: (isFailure: boolean) => void,
): void {
  const current = inTerm(state)
  const { version, positions } = variable
  const fail = () => end(true)
  readValue(state, name, positions, cx, {
    done(value) {
      // Another change has replaced or removed the variable, or is about to.
      const isSame = state.variables.get(name) === variable && variable.version === version
      if (!current() || variable.inFlight || !isSame) return end(false)
      Object.assign(variable, { diffs: 0, diffBytes: 0, snapshotBytes: value.length })
      append(state, variable, { type: 'SNAPSHOT', name, version, value }, cx, {
        done(position, bytes) {
          recordSnapshot(state, name, variable, position, bytes)
          end(false)
        },
        fail,
      })
    },
    fail,
  })
}
