/**
 * Keeps the size of the log in proportion to the variables. When most of the log has been overwritten, each
 * change also rewrites the variable with the oldest snapshot, and everything before the next oldest one is
 * truncated.
 */
import { Truncate } from '../../protocol/log.ts'
import type { Context } from '../../src/runtime/index.ts'
import { APPEND_TIMEOUT_MS, append, recordSnapshot } from './changing.ts'
import { readValue } from './reading.ts'
import { inTerm, type StateActor, type Variable } from './state.ts'

/** Number of positions, in all and for each variable, below which the log is not compacted. */
const LENGTH_MIN = 1_000
const LENGTH_RATIO = 4
/** Number of positions truncated at a time. */
const TRUNCATE_MIN = 256

/** Takes one step of compaction if it is worth it and none is under way. */
export function compactIfNeeded(state: StateActor, cx: Context): void {
  if (state.shortening || state.phase !== 'open') return
  const length = state.chosen - state.begin + 1
  if (length < Math.max(LENGTH_MIN, LENGTH_RATIO * state.variables.size)) return
  const oldest = oldestOf(state)
  const free = (oldest?.[1].positions[0] ?? state.chosen + 1) - state.begin
  if (free >= TRUNCATE_MIN) truncate(state, state.begin + free, cx)
  else if (oldest !== undefined && !oldest[1].inFlight) rewrite(state, ...oldest, cx)
}

/** A new variable is placed after all others. */
function oldestOf({ variables }: StateActor): [string, Variable] | undefined {
  for (const entry of variables) if (entry[1].positions.length > 0) return entry
  return undefined
}

function truncate(state: StateActor, to: number, cx: Context): void {
  const current = inTerm(state)
  state.shortening = true
  const body = { epoch: state.epoch, to }
  cx.ask(state.writer, Truncate, body, { timeoutMs: APPEND_TIMEOUT_MS }, (outcome) => {
    if (!current()) return
    state.shortening = false
    if (outcome.ok) state.begin = to
    // Without this check the next change would be refused too, and close the state.
  })
}

function rewrite(state: StateActor, name: string, variable: Variable, cx: Context): void {
  const current = inTerm(state)
  const { version, positions } = variable
  state.shortening = true
  const end = () => {
    if (current()) state.shortening = false
  }
  readValue(state, name, positions, cx, {
    done(value) {
      // Another change has already made a different snapshot the oldest, or is about to.
      if (!current() || variable.inFlight || variable.version !== version) return end()
      Object.assign(variable, { diffs: 0, diffBytes: 0, snapshotBytes: value.length })
      append(state, variable, { type: 'SNAPSHOT', name, version, value }, cx, {
        done(position) {
          recordSnapshot(state, name, variable, position)
          end()
        },
        fail: end,
      })
    },
    fail: end,
  })
}
