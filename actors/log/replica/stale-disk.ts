/**
 * Detects that a replica's disk is an outdated copy: the other replicas know of later votes than the replica
 * itself. It has forgotten what it agreed to and must not vote, so it stops and reports it. No I/O.
 *
 * The writer that counts votes tells all replicas how far each of them has voted, and they record it. A
 * returning replica asks the others, and votes once enough have answered to form a quorum with it; without them
 * its vote would not count. An outdated copy goes unnoticed only if all replicas that answer were down since
 * the copy was made.
 */
import type { Voted, Votes } from '../../../protocol/log/index.ts'
import type { Replica } from './replica.ts'

/** How far a replica has voted, as it knows itself. */
export function ownVotes({ node, generations, promised, end }: Replica): Voted {
  return { generation: generations[node] ?? 0, promised, end }
}

/** What is known about a node: at least how often it has returned with a new disk. */
export function heardOf(
  { votes, generations }: Pick<Replica, 'votes' | 'generations'>,
  node: string,
): Voted {
  const fresh = { generation: generations[node] ?? 0, promised: 0, end: 0 }
  return laterOf(votes[node] ?? fresh, fresh)
}

/** Whether another replica knows of later votes than the replica itself. */
export function isBehind(own: Voted, heard: Voted): boolean {
  if (own.generation !== heard.generation) return own.generation < heard.generation
  return own.promised < heard.promised || own.end < heard.end
}

/** Whether it has voted with this generation of its disk. */
export function isVote(voted: Voted | undefined, generation: number): boolean {
  return voted?.generation === generation && (voted.promised > 0 || voted.end > 0)
}

/** Merges two reports about the same replica. */
export function laterOf(a: Voted, b: Voted): Voted {
  if (a.generation !== b.generation) return a.generation > b.generation ? a : b
  return {
    generation: a.generation,
    promised: Math.max(a.promised, b.promised),
    end: Math.max(a.end, b.end),
  }
}

/** Merges several reports, node by node. */
export function latestVotes(all: readonly Votes[]): Votes {
  const latest: Votes = {}
  for (const votes of all) {
    for (const [node, voted] of Object.entries(votes))
      latest[node] = laterOf(latest[node] ?? voted, voted)
  }
  return latest
}

/** Records a report. Returns false if it contains nothing new. */
export function hear(replica: Replica, heard: Votes): boolean {
  const later = Object.entries(heard).filter(([node, voted]) =>
    isBehind(heardOf(replica, node), voted),
  )
  if (later.length === 0) return false
  replica.votes = { ...replica.votes }
  for (const [node, voted] of later) replica.votes[node] = laterOf(heardOf(replica, node), voted)
  replica.changes.push({ type: 'METADATA' })
  return true
}
