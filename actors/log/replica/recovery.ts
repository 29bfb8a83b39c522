/**
 * Decides how a replica that does not vote becomes a voter, from the answers to RECOVER. No I/O.
 *
 * If there is a quorum of voters, it catches up from them. First it announces its new disk to them,
 * with a higher *generation* than any that they know, so that no forgotten answer from before the
 * loss can complete a round (quorum.ts). If there are no voters, and all replicas are up and empty,
 * a new log starts in two phases. With a single phase, a first replica could vote and strand the
 * others.
 */

import type {
  Ballot,
  Generations,
  RecoverReply,
  Status,
  Votes,
} from '../../../protocol/log/index.ts'
import { latestBallot } from '../members/members.ts'
import { type Ensemble, isVoter, latestGenerations, tallyOf } from '../quorum.ts'
import { isVote, latestVotes } from './stale-disk.ts'

export interface Survey {
  readonly ensemble: Ensemble
  readonly node: string
  readonly status: Status
  /** The announced generation of this survey; 0 = none yet. */
  readonly generation: number
  /** Whether an empty ensemble may initialize a new log automatically. */
  readonly autoInitialize: boolean
  /** Answers of the other replicas, by node. */
  readonly answers: ReadonlyMap<string, RecoverReply>
}

export type Decision =
  | { readonly type: 'WAIT' }
  /** Make this generation durable, then ask again with it. */
  | { readonly type: 'ANNOUNCE'; readonly generation: number }
  /** Catch up to `end`, then vote. */
  | {
      readonly type: 'CATCH_UP'
      readonly begin: number
      readonly end: number
      readonly promised: number
      readonly generations: Generations
      readonly votes: Votes
      readonly ballot?: Ballot
    }
  | { readonly type: 'START' }
  | { readonly type: 'VOTE' }

export function decide(survey: Survey): Decision {
  const { ensemble, node, answers, generation } = survey
  const voting = tallyOf(ensemble, answers, isVoter)
  if (voting.verdict !== 'ACCEPTED') return initialize(survey)
  const voters = voting.accepts
  const generations = latestGenerations(voters.map((voter) => voter.generations))
  const known = generations[node] ?? 0
  // If it has already voted with this generation, it was complete then, and its disk was later
  // replaced by an older copy.
  const hasVoted = voters.some(({ votes }) => isVote(votes[node], generation))
  if (generation === 0 || known > generation || hasVoted) {
    return { type: 'ANNOUNCE', generation: Math.max(known, generation) + 1 }
  }
  // The whole quorum must have recorded the generation before it reported its knowledge.
  const isTold = (answer: RecoverReply) =>
    isVoter(answer) && answer.generations[node] === generation
  const { verdict, accepts: told } = tallyOf(ensemble, answers, isTold)
  if (verdict !== 'ACCEPTED') return { type: 'WAIT' }
  const ballot = latestBallot(told.flatMap(({ ballot }) => ballot ?? []))
  return {
    type: 'CATCH_UP',
    // The start of the log at any voter is the result of a chosen truncation, so the highest one is
    // valid.
    begin: Math.max(...told.map(({ begin = 0 }) => begin)),
    end: Math.max(...told.map(({ end = 0 }) => end)),
    promised: Math.max(...told.map(({ promised = 0 }) => promised)),
    generations,
    votes: latestVotes(told.map(({ votes }) => votes)),
    ...(ballot.promised > 0 && { ballot }),
  }
}

function initialize({ ensemble, status, autoInitialize, answers }: Survey): Decision {
  if (!autoInitialize) return { type: 'WAIT' }
  const statuses = [status, ...[...answers.values()].map((answer) => answer.status)]
  const all = (...wanted: Status[]) =>
    statuses.length === ensemble.replicas.length && statuses.every((one) => wanted.includes(one))
  if (status === 'EMPTY' && all('EMPTY', 'STARTING')) return { type: 'START' }
  if (status === 'STARTING' && all('STARTING', 'VOTING')) return { type: 'VOTE' }
  return { type: 'WAIT' }
}
