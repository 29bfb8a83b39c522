/**
 * The decisions about the members of a log: which ensemble may follow another, how a replica votes
 * on it, and whom it believes that one was chosen. No I/O. docs/internals/members.md has the rule.
 */
import type {
  Ballot,
  Ensemble,
  Generations,
  ProposeMembersReply,
  Status,
} from '../../../protocol/log/index.ts'
import { ensembleOf } from '../quorum.ts'
import type { Replica } from '../replica/replica.ts'

/** The ensemble of a replica that waits to be added. Every other one is later. */
export const noMembers: Ensemble = { version: -1, replicas: [], quorum: 1 }

export function isAlone({ replicas }: Ensemble, node: string): boolean {
  return replicas.length === 1 && replicas[0] === node
}

/** Whether both are the same version of one log. */
export function isSame(own: Ensemble, other: Ensemble): boolean {
  return own.version === other.version && own.origin?.id === other.origin?.id
}

export function haveSameNames(a: readonly string[], b: readonly string[]): boolean {
  return a.length === b.length && a.every((node) => b.includes(node))
}

/** Whether the disk holds neither entries nor votes. */
export function isBlank({ status }: Pick<Replica, 'status'>): boolean {
  return status === 'EMPTY' || status === 'STARTING' || status === 'CORRUPT'
}

/** One more member, on the disk of this generation, or one less. */
export type Change =
  | { readonly change: 'add'; readonly node: string; readonly generation: number }
  | { readonly change: 'remove'; readonly node: string }

/**
 * The ensemble after a change. It differs by one member, so each of its quorums shares a replica with
 * each quorum of `ensemble`.
 * @param id names the log, if this is its first change
 */
export function successor(ensemble: Ensemble, change: Change, id: string): Ensemble {
  const { version, replicas, origin = { id, replicas } } = ensemble
  const { [change.node]: _, ...added }: Generations = ensemble.added ?? {}
  const next = replicas.filter((node) => node !== change.node)
  if (change.change === 'add') {
    next.push(change.node)
    added[change.node] = change.generation
  }
  return { ...ensembleOf(next), version: version + 1, origin, added }
}

/** The answer of a voter to either phase of the round for the next ensemble. */
export function voteOnMembers(
  replica: Replica,
  { proposal, next }: { readonly proposal: number; readonly next?: Ensemble },
): ProposeMembersReply {
  const { promised = 0 } = replica.ballot ?? {}
  if (next === undefined ? proposal <= promised : proposal < promised) {
    return { type: 'REJECT', promised }
  }
  const accepted = next && { accepted: { proposal, ensemble: next } }
  const ballot = { ...replica.ballot, promised: proposal, ...accepted }
  replica.ballot = ballot
  replica.changes.push({ type: 'METADATA' })
  return { type: 'ACCEPT', generations: replica.generations, ballot }
}

/** The highest promise, and the ensemble that was accepted under the highest proposal. */
export function latestBallot(ballots: readonly Ballot[]): Ballot {
  const promised = Math.max(0, ...ballots.map((ballot) => ballot.promised))
  const [accepted] = ballots
    .flatMap((ballot) => ballot.accepted ?? [])
    .sort((a, b) => b.proposal - a.proposal)
  return { promised, ...(accepted && { accepted }) }
}

/** The replica that reports an ensemble. */
export interface Source {
  readonly node: string
  /** A quorum of that ensemble is voting. */
  readonly quorate?: boolean | undefined
}

/**
 * What a replica does when it is told of an ensemble. Names are reused, so the ensemble may belong to
 * another log, such as the one that a restored cluster replaces. REFILL: it names this node, but the data
 * on this disk is not known to belong to that member.
 */
export function judge(
  replica: Replica,
  own: Ensemble,
  told: Ensemble,
  source: Source,
): 'IGNORE' | 'ADOPT' | 'REFILL' {
  const { node, status, generations, ballot } = replica
  if (told.version <= own.version || status === 'REMOVED') return 'IGNORE'
  if (isBlank(replica)) return 'ADOPT'
  const isNamed = told.replicas.includes(node)
  // It was told to join, but has the data of a log whose members never changed. That log would name it.
  if (own.replicas.length === 0 && !isNamed) return 'IGNORE'
  const isOrigin = haveSameNames(own.replicas, told.origin?.replicas ?? [])
  // A log has no id before its first change, so one of the first members must vouch for it.
  const isOwnLog =
    own.origin === undefined
      ? isOrigin &&
        (own.replicas.includes(source.node) ||
          ballot?.accepted?.ensemble.origin?.id === told.origin?.id)
      : own.origin.id === told.origin?.id
  if (isOwnLog) {
    const isEarlier = (generations[node] ?? 0) < (told.added?.[node] ?? 0)
    return isEarlier ? 'REFILL' : 'ADOPT'
  }
  // A first member that has lost its disk starts a new log, if its settings name no other.
  const mayBeMember = own.origin === undefined && (isOrigin || isAlone(own, node))
  return mayBeMember && isNamed && source.quorate ? 'REFILL' : 'IGNORE'
}

/** The status of a replica once `next` has replaced `own`. */
export function statusUnder({ node, status }: Replica, own: Ensemble, next: Ensemble): Status {
  if (isBlank({ status })) return status
  if (next.replicas.includes(node)) return status === 'JOINING' ? 'RETURNING' : status
  return own.replicas.includes(node) ? 'REMOVED' : status
}
