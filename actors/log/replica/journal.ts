/**
 * Ensures that a replica sends an answer only when all changes that it depends on are durable.
 * Requests that arrive during a commit share the next one (group commit). A failed commit ends the
 * actor, because the content of the disk is then unknown. Its successor waits for the disk (loading.ts).
 */

import {
  type ChecksummedStore,
  isCorrupt,
} from '../../../src/adapters/storage/checksummed-store.ts'
import type { Context, StoreOperation } from '../../../src/runtime/index.ts'
import { isAlone } from '../members/members.ts'
import { corruptMarker, reclaimBefore, removal, takeOperations } from './records.ts'
import { membersOf, type ReplicaState, timing } from './state.ts'

/** Maximum number of truncated records that one commit removes. */
const SWEEP_MAX = 2_000
/** A commit that takes longer means that the disk hangs. */
const STALLED_MS = 1_000
const BUFFERING_MS_MAX = 10_000

/**
 * Calls `then`, in a turn of the actor, when all changes so far are durable. Calls are made in
 * order.
 */
export function whenDurable(state: ReplicaState, cx: Context, then: () => void): void {
  state.waiting.push(then)
  flush(state, cx)
}

/**
 * Writes learned positions to disk soon, with the next commit or a separate one. No answer depends
 * on them.
 */
export function markSoon(state: ReplicaState, cx: Context): void {
  if (state.marking) return
  state.marking = true
  cx.after('mark', timing.markMs, () => {
    state.marking = false
    flush(state, cx)
  })
}

/** For how long the disk has hung. 0 if it does not. */
export function stalledMs({ committingSinceMs }: ReplicaState, cx: Context): number {
  const tookMs = committingSinceMs === undefined ? 0 : cx.monotonic() - committingSinceMs
  return tookMs > STALLED_MS ? Math.floor(tookMs) : 0
}

/** Entries wait in memory while the disk hangs. After a while, new ones are left to a later catch-up. */
export function takesEntries(state: ReplicaState, cx: Context): boolean {
  return stalledMs(state, cx) < BUFFERING_MS_MAX
}

export function storeOf(state: ReplicaState): ChecksummedStore {
  if (state.store === undefined) throw new Error('the log used its store before it was open')
  return state.store
}

/**
 * The only replica of a log cannot be refilled, so its node exits and leaves the disk to the
 * operator.
 */
export function endDamaged({ args }: ReplicaState, cx: Context, reason: string): void {
  const detail =
    `the log in ${args.path} is damaged and has no other replica that it knows of. ` +
    'If members were added, move the directory away and restart: they refill it (with "meseta start master", "scheduler" or "state", add --join). ' +
    'Otherwise restore a copy of the directory, or move it away to start a new log'
  cx.log('fatal', detail, { reason })
  cx.stop(undefined, { kind: 'shutdown', detail, lasting: true })
}

/**
 * Handles data on disk that differs from what was written: the replica reports it, stops voting and restarts as
 * CORRUPT. The other replicas then refill it.
 */
export function markCorrupt(state: ReplicaState, cx: Context, reason: string): void {
  const { node, path } = state.args
  if (isAlone(membersOf(state), node)) {
    endDamaged(state, cx, reason)
    return
  }
  cx.log('error', 'the log on this disk is corrupt; the replica stops voting', { path, reason })
  state.replica.status = 'CORRUPT'
  cx.job(
    () => storeOf(state).commit([corruptMarker(node, state.replica.ensemble)]),
    () => {
      throw new Error(`log ${path} is corrupt: ${reason}`)
    },
  )
}

/**
 * A read has failed. If the data differs from what was written, the replica continues as CORRUPT.
 */
export function unreadable(state: ReplicaState, cx: Context, cause: Error): void {
  if (!isCorrupt(cause)) throw new Error(`cannot read the log: ${cause.message}`, { cause })
  markCorrupt(state, cx, cause.message)
}

function flush(state: ReplicaState, cx: Context): void {
  if (state.committingSinceMs !== undefined) return
  const swept = sweep(state)
  const operations = [...takeOperations(state.replica), ...swept]
  const { waiting, first } = state
  state.waiting = []
  if (operations.length === 0) {
    for (const run of waiting) run()
    return
  }
  state.committingSinceMs = cx.monotonic()
  // Includes learned positions, so that they need no separate commit while there are appends.
  state.marking = false
  cx.cancel('mark')
  cx.job(
    async () => {
      await storeOf(state).commit(operations)
      if (swept.length > 0) reclaimBefore(storeOf(state), first)
    },
    (outcome) => {
      if (!outcome.ok) {
        const { message } = outcome.error
        throw new Error(`cannot write the log ${state.args.path}: ${message}`, {
          cause: outcome.error,
        })
      }
      state.committingSinceMs = undefined
      for (const run of waiting) run()
      const { changes, begin } = state.replica
      if (state.waiting.length > 0 || changes.length > 0 || state.first < begin) flush(state, cx)
    },
  )
}

function sweep(state: ReplicaState): StoreOperation[] {
  const to = Math.min(state.replica.begin, state.first + SWEEP_MAX)
  const operations = removal(state.first, to)
  state.first = Math.max(state.first, to)
  return operations
}
