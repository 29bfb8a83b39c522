/** The agents that a run visits. Most are on offer, so a run over all agents costs only as much as has come back. */
import { EMPTY } from './bundle.ts'
import type { Cluster } from './cluster.ts'
import type { Agent } from './model.ts'

export interface Order {
  readonly agents: Agent[]
  /** Number of agents at the start of the list that are visited in random order. */
  readonly shuffled: number
}

/**
 * Agents with lent offers come last, and always in the same order. Borrowers then fill the same few
 * agents, and most lent offers stay whole.
 */
export function orderOf(cluster: Cluster, covered: ReadonlySet<Agent> | 'all'): Order {
  const { lending } = cluster
  const all = [...(covered === 'all' ? withFreeResources(cluster) : covered)]
  if (covered !== 'all' || lending.size === 0) return { agents: all, shuffled: all.length }
  const free = all.filter(({ lenders }) => lenders === 0)
  const lent = all.filter(({ lenders }) => lenders > 0).sort((a, b) => b.slot - a.slot)
  return { agents: free.concat(lent), shuffled: free.length }
}

function withFreeResources(cluster: Cluster): readonly Agent[] {
  const kept: Agent[] = []
  for (const agent of cluster.candidates) {
    agent.isCandidate = agent.available !== EMPTY && !agent.gone
    if (agent.isCandidate) kept.push(agent)
  }
  cluster.candidates = kept
  return kept
}
