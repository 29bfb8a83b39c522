/** Answers of a replica about its learned entries, for readers and other replicas. */
import { failure } from '../../../protocol/errors.ts'
import {
  type Entry,
  type Fetch,
  type Positions,
  type Read,
  truncatedRead,
} from '../../../protocol/log/index.ts'
import { type Context, type Handlers, type Pid, parsePid } from '../../../src/runtime/index.ts'
import { markCorrupt, stalledMs, storeOf, unreadable, whenDurable } from './journal.ts'
import { whenFlushed } from './lingering.ts'
import { readPromptly } from './reading-elsewhere.ts'
import { decodeBody, recordKey } from './records.ts'
import { learnedTo } from './replica.ts'
import { isMember, membersOf, type ReplicaState, timing, WAITERS_MAX, writerId } from './state.ts'
import { learnAll } from './waiters.ts'

/** Limits of one answer: number of positions and total size of bodies. */
const ANSWER_POSITIONS_MAX = 1_024
const ANSWER_BYTES_MAX = 1024 * 1024
/** Number of records read from the store at first, and at most. Their size decides in between. */
const CHUNK_FIRST = 4
const CHUNK_MAX = 256

type Messages = readonly [typeof Fetch, typeof Positions, typeof Read]

export const reading: Handlers<ReplicaState, Messages> = {
  POSITIONS(state, { report_disk }, cx) {
    const held = cx.hold()
    const answer = () => {
      const { status, begin, end, promised, generations } = state.replica
      const ensemble = membersOf(state)
      const { replicas } = ensemble
      const learned = learnedTo(state.replica)
      const positions = { status, begin, end, promised, generations, learned, replicas, ensemble }
      const stalled_ms = stalledMs(state, cx)
      if (stalled_ms > 0) return cx.answer(held, { ...positions, stalled_ms })
      if (state.diskError === undefined) return cx.answer(held, positions)
      const { code, message } = state.diskError
      const { path } = state.args
      // Readers and backups must not take it for an empty replica.
      if (!report_disk) return cx.deny(held, failure('STORAGE_FAILED', { path, reason: message }))
      cx.answer(held, { ...positions, status: 'RETURNING', disk_error: { code, path, message } })
    }
    // The log's own actors ask for votes and promises, which do not wait at the writer.
    if (isOfLog(state, cx.from)) answer()
    else whenFlushed(state, cx, answer)
  },

  READ(state, { from, to }, cx) {
    const { args } = state
    const held = cx.hold()
    const answer = (found: Entry[]) => {
      if (found.length === 0)
        return cx.deny(held, truncatedRead(args.id, from, state.replica.begin))
      const entries = found.flatMap(({ position, body }) =>
        body.type === 'APPEND' ? [{ position, data: body.data }] : [],
      )
      cx.answer(held, {
        entries,
        skipped: found.length - entries.length,
        next: from + found.length,
      })
    }
    whenArrived(state, cx, from, to, () => {
      const { replica } = state
      const refuse = (position: number, reason: string) =>
        cx.deny(held, failure('LOG_POSITION', { log: args.id, position, reason }))
      if (to < from) return refuse(from, `the range ends at ${to}`)
      if (from < replica.begin) return cx.deny(held, truncatedRead(args.id, from, replica.begin))
      if (to > replica.end) return refuse(to, `the log ends at ${replica.end}`)
      const [gap] = replica.learned.gaps(from, to)
      if (gap !== undefined) return refuse(gap[0], 'this replica has not learned the entry')
      const readOwn = (then: typeof answer) => readLearned(state, cx, from, to, then)
      readPromptly(state, cx, { from, to }, readOwn, answer)
    })
  },

  FETCH(state, { from, to }, cx) {
    const held = cx.hold()
    const { replica } = state
    const start = Math.max(from, replica.begin)
    // From the first learned position to the end of the run.
    const [gap] = replica.learned.gaps(start, to)
    const first = gap?.[0] === start ? gap[1] + 1 : start
    const last = Math.min(to, replica.learned.runFrom(first))
    if (last < first) {
      cx.reply({ begin: replica.begin, entries: [] })
      return
    }
    readLearned(state, cx, first, last, (entries) =>
      cx.answer(held, { begin: replica.begin, entries }),
    )
  },
}

function isOfLog({ args }: ReplicaState, sender: Pid): boolean {
  return [args.id, writerId(args)].includes(parsePid(sender).id)
}

/** Calls `then` when no part of a range is still delayed by a writer. */
function whenArrived(
  state: ReplicaState,
  cx: Context,
  from: number,
  to: number,
  then: () => void,
): void {
  const { begin, learned } = state.replica
  const mayCatchUp = () => isMember(state) && state.waiters.length < WAITERS_MAX
  if (from < begin || learned.gaps(from, to).length === 0) then()
  else
    whenFlushed(state, cx, (isFlushed) => {
      if (!isFlushed && mayCatchUp()) findDelayed(state, cx, then)
      else then()
    })
}

/** Learns the entries that a lost writer may have delayed. That needs a quorum, so it has a time limit. */
function findDelayed(state: ReplicaState, cx: Context, then: () => void): void {
  const { lingering } = state
  const timer = `delayed ${++state.looks}`
  let isOpen = true
  const end = () => {
    if (!isOpen) return
    isOpen = false
    cx.cancel(timer)
    then()
  }
  cx.after(timer, timing.findDelayedMs, end)
  learnAll(state, cx, 1, () => {
    if (state.lingering === lingering) state.lingering = undefined
    end()
  })
}

/**
 * Reads an unbroken run of learned positions that starts at `from`, as many as fit. If a truncation
 * overtakes the read, the run ends before the first removed position, and so may be empty.
 */
function readLearned(
  state: ReplicaState,
  cx: Context,
  from: number,
  to: number,
  then: (found: Entry[]) => void,
): void {
  const read = async () => {
    const store = storeOf(state)
    const found: Entry[] = []
    let bytes = 0
    let next = from
    while (next <= to && found.length < ANSWER_POSITIONS_MAX && bytes < ANSWER_BYTES_MAX) {
      const fitting = Math.ceil(((ANSWER_BYTES_MAX - bytes) * found.length) / (bytes + 1))
      const last = Math.min(to, next + Math.min(fitting || CHUNK_FIRST, CHUNK_MAX) - 1)
      const stored = new Map(await store.range(recordKey(next), recordKey(last + 1)))
      for (; next <= last && bytes < ANSWER_BYTES_MAX; next++) {
        const decoded = decodeBody(next, stored.get(recordKey(next)))
        if (!decoded.ok) return { found, next, fault: decoded.error }
        const body = decoded.value
        if (body.type === 'APPEND') bytes += body.data.length
        found.push({ position: next, body })
      }
    }
    return { found, next, fault: undefined }
  }
  // The latest learned entries may not be on disk yet.
  whenDurable(state, cx, () =>
    cx.job(read, (outcome) => {
      if (!outcome.ok) return unreadable(state, cx, outcome.error)
      const { found, next, fault } = outcome.value
      // An entry that a truncation has removed meanwhile is not damaged.
      if (fault !== undefined && next >= state.replica.begin) markCorrupt(state, cx, fault)
      else then(found)
    }),
  )
}
