/** Handles messages about leases. The decisions are in lease.ts. */
import type { Canvass, Grant, Lease, Release } from '../../../protocol/log/index.ts'
import type { Context, Handlers } from '../../../src/runtime/index.ts'
import { isCurrent } from '../members/member-handlers.ts'
import { isAlone } from '../members/members.ts'
import { forgotten, grantReply, holderOf, noLease, remainingFor } from './lease.ts'
import * as replicas from './replica.ts'
import { membersOf, type ReplicaState } from './state.ts'
import { afterLearning } from './waiters.ts'

type Messages = readonly [typeof Grant, typeof Release, typeof Canvass]

export const leaseHandlers: Handlers<ReplicaState, Messages> = {
  GRANT(state, request, cx) {
    const now = cx.monotonic()
    const reply =
      !isCurrent(state, request, cx) || refusesLease(state, request.lease, cx)
        ? ({ type: 'IGNORED' } as const)
        : grantReply(state.replica, state.lease, request, now)
    if (reply.type === 'ACCEPT') {
      Object.assign(reply, grant(state, now, request.proposal, request.lease))
      state.lease = { ...state.lease, extended: true }
    }
    // Answered immediately, even if the disk is busy. A grant is only in memory, and a generation
    // that is not durable yet can only make other answers count for less.
    cx.reply(reply)
    const { proposal, chosen } = request
    replicas.chosen(state.replica, { proposal, from: state.replica.begin, to: chosen })
    afterLearning(state, cx)
  },

  RELEASE(state, { proposal }) {
    // A forgotten lease may be of an earlier proposal, if the sender has lost its election.
    const { lease } = state
    if (lease.holder !== undefined && lease.proposal === proposal) state.lease = noLease
  },

  CANVASS(state, { holder, version }, cx) {
    // A candidate that has missed its removal learns of it here.
    if (version !== undefined) isCurrent(state, { version }, cx)
    const now = cx.monotonic()
    const { status, generations } = state.replica
    const remaining_ms = remainingFor(state.lease, holder, now)
    cx.reply({ status, generations, remaining_ms, ...holderOf(state.lease, now) })
  },
}

/**
 * Grants no more than the replica's limit, because it would not wait longer after a restart. Returns
 * what the answer must say about that.
 */
export function grant(state: ReplicaState, nowMs: number, proposal: number, lease: Lease) {
  const ms = Math.min(lease.ms, state.args.leaseMs)
  state.lease = { holder: lease.holder, proposal, untilMs: nowMs + ms }
  return ms < lease.ms ? { lease_ms: ms } : {}
}

/** Whether the replica grants no leases. It shortens any other lease to its limit. */
export function refusesLease({ args }: ReplicaState, lease: Lease, cx: Context): boolean {
  if (args.leaseMs > 0) return false
  cx.log('error', 'refused a lease, because this replica grants none', { holder: lease.holder })
  return true
}

/**
 * It may have granted a lease that it has forgotten. The disk of a single replica is used by only
 * one process, so no other process can hold its lease, unless the log once had other members.
 */
export function waitForForgotten(state: ReplicaState, cx: Context): void {
  const { leaseMs, node } = state.args
  const ensemble = membersOf(state)
  if (leaseMs === 0 || (ensemble.version === 0 && isAlone(ensemble, node))) return
  state.lease = forgotten(cx.monotonic(), leaseMs)
}
