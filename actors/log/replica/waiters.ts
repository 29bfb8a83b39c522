/**
 * Requests that wait until this replica has learned a part of the log, and the child that learns it. A voter
 * that misses chosen entries fetches them at once, so that an election on this node need not wait.
 */

import { failure } from '../../../protocol/errors.ts'
import type { CatchUp, CaughtUp } from '../../../protocol/log/index.ts'
import type { Context, Handlers } from '../../../src/runtime/index.ts'
import { askPositions } from '../ability.ts'
import { catchUp } from './catch-up.ts'
import { markSoon, takesEntries, whenDurable } from './journal.ts'
import { whenFlushed } from './lingering.ts'
import { collects, learnedTo, missing } from './replica.ts'
import {
  isMember,
  membersOf,
  otherMembers,
  type ReplicaState,
  timing,
  WAITERS_MAX,
} from './state.ts'

export const catchUpHandlers: Handlers<ReplicaState, readonly [typeof CatchUp, typeof CaughtUp]> = {
  CATCH_UP(state, { to, proposal = 1 }, cx) {
    if (!isMember(state)) {
      const { id, node } = state.args
      cx.refuse(failure('CONFLICT', { problem: `${node} is not a member of the log ${id}` }))
      return
    }
    if (state.waiters.length >= WAITERS_MAX) {
      const details = { log: state.args.id, limit: WAITERS_MAX, what: 'requests to catch up' }
      cx.refuse(failure('LOG_BUSY', details))
      return
    }
    const held = cx.hold()
    const answer = (end: number) => cx.answer(held, { to: end })
    if (to !== undefined) waitFor(state, cx, to, proposal, () => answer(to))
    else whenFlushed(state, cx, () => learnAll(state, cx, proposal, answer))
  },

  CAUGHT_UP(state, _body, cx) {
    state.catchingUp = false
    check(state, cx)
    // Its messages may have been refused in the meantime, or more positions may have been
    // requested.
    const again = () => {
      if (state.waiters.length > 0) start(state, cx, 1)
    }
    if (collects(state.replica)) again()
    // The replica drops what it is given, so it would fetch the same entries without a pause.
    else cx.after('catch up again', timing.lagMs, again)
  },
}

/** Calls `done` with the end of the log, when everything up to it is learned and durable. */
export function learnAll(
  state: ReplicaState,
  cx: Context,
  proposal: number,
  done: (end: number) => void,
): void {
  const learn = (end: number) => waitFor(state, cx, end, proposal, () => done(end))
  askHowFar(state, cx, (learned, written) =>
    waitFor(state, cx, learned, proposal, () => leaveToWriter(state, cx, written, learn)),
  )
}

/**
 * Finds the end of the log: the last position that is learned anywhere, or written and perhaps acknowledged. A
 * live writer announces its entries quickly. If none does, the writer is dead, and a Paxos round finds out.
 * While somebody holds a lease there is no such round, because it would disturb the holder.
 */
function askHowFar(
  state: ReplicaState,
  cx: Context,
  then: (learned: number, written: number) => void,
): void {
  const { args, replica } = state
  let learned = learnedTo(replica)
  let written = replica.end
  askPositions(args.id, otherMembers(state), {}, cx, (outcomes) => {
    for (const outcome of outcomes.values()) {
      if (!outcome.ok) continue
      learned = Math.max(learned, outcome.value.learned)
      written = Math.max(written, outcome.value.end)
    }
    const end = Math.max(learned, replica.known)
    then(end, state.lease.untilMs > cx.monotonic() ? end : Math.max(end, written))
  })
}

/** Calls `then` when everything up to `end` is learned, or after a period without progress. */
export function leaveToWriter(
  state: ReplicaState,
  cx: Context,
  end: number,
  then: (end: number) => void,
  looks = 0,
): void {
  if (missing(state.replica, end).length === 0 || looks * timing.writerLookMs >= timing.lagMs) {
    then(end)
    return
  }
  const look = () => leaveToWriter(state, cx, end, then, looks + 1)
  cx.after(`writer ${++state.looks}`, timing.writerLookMs, look)
}

/** Calls `done` when all positions up to `to` are learned and durable. */
export function waitFor(
  state: ReplicaState,
  cx: Context,
  to: number,
  proposal: number,
  done: () => void,
): void {
  state.waiters.push({ to, done })
  check(state, cx)
  if (state.waiters.length > 0) start(state, cx, proposal)
}

/** Called when something was learned, or is known to be chosen. */
export function afterLearning(state: ReplicaState, cx: Context): void {
  markSoon(state, cx)
  check(state, cx)
  watchLag(state, cx)
}

/** Answers the requests whose entries are learned. */
function check(state: ReplicaState, cx: Context): void {
  if (state.waiters.length === 0) return
  const { replica } = state
  const ready = state.waiters.filter(({ to }) => missing(replica, to).length === 0)
  if (ready.length === 0) return
  state.waiters = state.waiters.filter((waiter) => !ready.includes(waiter))
  for (const { done } of ready) whenDurable(state, cx, done)
}

/**
 * Fetches chosen entries that this voter keeps missing. The first report of them sets the time: otherwise a
 * writer that appends without a pause would postpone it forever.
 */
function watchLag(state: ReplicaState, cx: Context): void {
  const { replica } = state
  const to = replica.known
  const lags = () => replica.status === 'VOTING' && missing(replica, to).length > 0
  if (state.lagWatched || !lags()) return
  state.lagWatched = true
  cx.after('lag', timing.lagMs, () => {
    state.lagWatched = false
    if (!takesEntries(state, cx)) watchLag(state, cx)
    else if (!state.catchingUp && lags()) waitFor(state, cx, to, 1, () => undefined)
  })
}

function start(state: ReplicaState, cx: Context, proposal: number): void {
  if (state.catchingUp) return
  state.catchingUp = true
  const to = Math.max(...state.waiters.map((waiter) => waiter.to))
  cx.spawn(
    catchUp({
      log: state.args,
      ensemble: membersOf(state),
      serial: ++state.catchUps,
      replica: cx.self,
      ranges: missing(state.replica, to),
      proposal,
      // A live writer will announce its positions soon, and another round would disturb it.
      fetchRounds: state.replica.status === 'RECOVERING' ? 5 : 1,
    }),
  )
}
