/**
 * A member votes on the next ensemble only once it is *settled*: it holds everything that earlier ensembles
 * decided. The next ensemble's quorums overlap the present one's, but not the previous one's.
 */
import { CLOCK_DRIFT, type RecoverReply } from '../../../protocol/log/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { latestGenerations } from '../quorum.ts'
import { membersOf, type ReplicaState } from '../replica/state.ts'
import { leaveToWriter, waitFor } from '../replica/waiters.ts'

/** Records the first answers of a quorum that has taken up this ensemble, and so refuses earlier ones. */
export function inherit(state: ReplicaState, answers: readonly RecoverReply[], cx: Context): void {
  state.inherited ??= {
    promised: Math.max(0, ...answers.map(({ promised = 0 }) => promised)),
    end: Math.max(0, ...answers.map(({ end = 0 }) => end)),
    generations: latestGenerations(answers.map(({ generations }) => generations)),
    leasedUntilMs: cx.monotonic() + state.args.leaseMs * (1 + CLOCK_DRIFT),
  }
}

/** Whether this voter is settled. If not, it takes the next step. */
export function settle(state: ReplicaState, cx: Context): boolean {
  const { replica, inherited } = state
  const ensemble = membersOf(state)
  if (ensemble.version === 0) return true
  if (inherited === undefined) return false
  if (state.settlement === 'OPEN') {
    state.settlement = 'LEARNING'
    replica.promised = Math.max(replica.promised, inherited.promised)
    replica.generations = latestGenerations([replica.generations, inherited.generations])
    replica.changes.push({ type: 'METADATA' })
    // Including its own records, for which their own, lower promises apply.
    leaveToWriter(state, cx, Math.max(inherited.end, replica.end), (end) =>
      waitFor(state, cx, end, 1, () => {
        if (ensemble === membersOf(state)) state.settlement = 'SETTLED'
      }),
    )
  }
  return state.settlement === 'SETTLED' && cx.monotonic() >= inherited.leasedUntilMs
}
