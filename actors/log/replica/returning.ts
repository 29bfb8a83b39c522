/**
 * Lets a replica that voted before a restart vote again, and informs replicas of each other's
 * votes. The decisions are in stale-disk.ts.
 */

import type { Heard, RecoverReply, Voted } from '../../../protocol/log/index.ts'
import { invariant } from '../../../src/base/invariant.ts'
import type { Context, Handlers } from '../../../src/runtime/index.ts'
import { askOthers } from '../members/comparing.ts'
import { Tally } from '../quorum.ts'
import { markCorrupt, whenDurable } from './journal.ts'
import { forgottenUpTo } from './lease.ts'
import { collects } from './replica.ts'
import { hear, isBehind, ownVotes } from './stale-disk.ts'
import { membersOf, type ReplicaState, randomDuration, timing } from './state.ts'

export const returning: Handlers<ReplicaState, readonly [typeof Heard]> = {
  HEARD(state, { votes }, cx) {
    const { replica } = state
    const own = votes[replica.node]
    if (own !== undefined) lookBack(state, own, 'a writer', cx)
    if (collects(replica) && hear(replica, votes)) whenDurable(state, cx, () => undefined)
  },
}

/**
 * Asks the other replicas until enough have answered and none knows of later votes. Later answers
 * are still checked.
 */
export function verifyOwnVotes(
  state: ReplicaState,
  cx: Context,
  agreeing = new Tally<RecoverReply>(membersOf(state)),
): void {
  const { replica, args } = state
  const ensemble = membersOf(state)
  const vote = () => {
    invariant(agreeing.verdict === 'ACCEPTED', 'a returning replica first hears from a quorum')
    const promises = agreeing.accepts.map(({ promised = 0 }) => promised)
    state.lease = forgottenUpTo(state.lease, [replica.promised, ...promises])
    replica.status = 'VOTING'
    cx.log('info', 'log replica is VOTING', { before: 'RETURNING', end: replica.end })
    cx.raise({ type: 'VOTING' })
  }
  const { votes, generations } = replica
  agreeing.count(args.node, { status: replica.status, votes, generations, ensemble }, hasVotes)
  // All others were removed while it was away.
  if (replica.status === 'RETURNING' && agreeing.verdict === 'ACCEPTED') vote()
  askOthers(state, cx, timing.returnAttemptMs, (other, answer, outstanding) => {
    const own = answer?.votes[args.node]
    if (own !== undefined) lookBack(state, own, other, cx)
    if (replica.status !== 'RETURNING' || ensemble !== membersOf(state)) return
    agreeing.count(other, answer, hasVotes)
    if (agreeing.verdict === 'ACCEPTED') vote()
    else if (outstanding === 0) {
      const pauseMs = randomDuration(timing.recoverRetryMs, cx.random)
      cx.after('survey', pauseMs, () => verifyOwnVotes(state, cx, agreeing))
    }
  })
}

function hasVotes({ status }: RecoverReply): boolean {
  return status === 'VOTING' || status === 'RETURNING'
}

/**
 * Checks whether others know of later votes of this replica than it knows itself. If so, its disk
 * is outdated and it must not vote.
 */
function lookBack(state: ReplicaState, heard: Voted, by: string, cx: Context): void {
  const { replica } = state
  const { status } = replica
  if ((status !== 'VOTING' && status !== 'RETURNING') || !isBehind(ownVotes(replica), heard)) return
  const { promised, end } = heard
  const known = `a promise for ${replica.promised} and the end ${replica.end}`
  markCorrupt(
    state,
    cx,
    `the disk is an outdated copy: it has ${known}, but ${by} knows of ${promised} and ${end}`,
  )
}
