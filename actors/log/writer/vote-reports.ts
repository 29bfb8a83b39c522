/**
 * The writer tells all replicas how far each has voted, so that a replica with an outdated copy of
 * its disk is detected (stale-disk.ts).
 */
import { type Generations, Heard, type Voted, type Votes } from '../../../protocol/log/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { laterOf } from '../replica/stale-disk.ts'
import { type LogArgs, replicaOf, timing } from '../replica/state.ts'
import type { Coordinator } from './coordinator.ts'

/** What this file needs of a writer's state. */
export interface VoteReporter {
  readonly args: LogArgs
  readonly coordinator: Coordinator
  /** How far the replicas have voted, according to their answers to this writer. */
  votes: Votes
  /** A notification to the replicas is scheduled. */
  telling: boolean
}

/**
 * The replica has accepted an entry. The others are notified soon, in one message with later ones.
 */
export function heard(
  state: VoteReporter,
  cx: Context,
  node: string,
  { generations }: { readonly generations: Generations },
  { promised = 0, end = 0 }: Partial<Voted>,
): void {
  const voted = { generation: generations[node] ?? 0, promised, end }
  const known = state.votes[node]
  state.votes[node] = known === undefined ? voted : laterOf(known, voted)
  if (state.telling) return
  state.telling = true
  cx.after('tell votes', timing.tellMs, () => {
    state.telling = false
    const votes = { ...state.votes }
    const { args, coordinator } = state
    for (const other of coordinator.ensemble.replicas)
      cx.send(replicaOf(args, other), Heard, { votes })
  })
}
