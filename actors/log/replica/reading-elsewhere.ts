/**
 * Lets a replica whose disk hangs answer reads. The log goes on without that disk, so a writer on its node keeps its
 * role, and must still get old entries. A learned entry is the same on every replica, so any other can supply it.
 */
import { type Entry, Fetch, Positions } from '../../../protocol/log/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { isSame } from '../members/members.ts'
import { isVoter } from '../quorum.ts'
import { membersOf, otherMembers, type ReplicaState, replicaOf, timing } from './state.ts'

/** How long a read waits for the replica's own disk before the others are asked too. */
const PATIENCE_MS = 200
/** They may not have learned the entries yet, so they are asked again, with doubling pauses up to this. */
const PAUSE_MS_MAX = 5_000

interface Range {
  readonly from: number
  readonly to: number
}

type Found = (entries: Entry[]) => void

/**
 * Calls `then` once, with a run of learned entries from the beginning of the range.
 * @param readOwn reads them from this replica's disk
 */
export function readPromptly(
  state: ReplicaState,
  cx: Context,
  range: Range,
  readOwn: (then: Found) => void,
  then: Found,
): void {
  const timer = `read ${++state.reads}`
  let isOpen = true
  let own: 'unasked' | 'asked' | 'late' = 'unasked'
  const end: Found = (entries) => {
    if (!isOpen) return
    isOpen = false
    cx.cancel(timer)
    then(entries)
  }
  const askOwn = (): void => {
    own = 'asked'
    readOwn((entries) => {
      if (own === 'late') state.lateReads--
      end(entries)
    })
  }
  const askAgainAfter = (pauseMs: number): void =>
    cx.after(timer, pauseMs, () => {
      if (own === 'unasked') askOwn()
      else if (own === 'asked') {
        own = 'late'
        state.lateReads++
      }
      askOthers(state, cx, range, end)
      if (2 * pauseMs <= PAUSE_MS_MAX) askAgainAfter(2 * pauseMs)
    })
  const hasOthers = otherMembers(state).length > 0
  if (hasOthers) askAgainAfter(PATIENCE_MS)
  // It would only wait behind the read that hangs.
  if (hasOthers && state.lateReads > 0) askOthers(state, cx, range, end)
  else askOwn()
}

/** Asks all other members at once, because one may be down. Calls `found` for each that has the run. */
function askOthers(state: ReplicaState, cx: Context, { from, to }: Range, found: Found): void {
  const options = { timeoutMs: timing.requestMs }
  for (const node of otherMembers(state)) {
    const other = replicaOf(state.args, node)
    cx.ask(other, Positions, {}, options, (report) => {
      if (!report.ok || report.value.stalled_ms || !isVoter(report.value)) return
      // A member that has lost its disk may have begun another log.
      if (!isSame(membersOf(state), report.value.ensemble)) return
      cx.ask(other, Fetch, { from, to }, options, (fetched) => {
        const entries = fetched.ok ? fetched.value.entries : []
        const isRun = entries.every(({ position }, index) => position === from + index)
        if (entries.length > 0 && isRun) found(entries)
      })
    })
  }
}
