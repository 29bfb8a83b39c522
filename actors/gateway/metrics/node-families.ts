/** Metrics of the actors on masters' nodes, including the log's replica. */

import type { ActorInfo, NodeInfo } from '../../../protocol/node.ts'
import { byLabel, type Family } from '../../../src/base/metrics/prometheus.ts'

/** A sum or a maximum over the actors of one kind on one node. */
interface Measure {
  readonly name: string
  readonly type: 'counter' | 'gauge'
  readonly help: string
  readonly of: (actors: readonly ActorInfo[]) => number
}

const highest = (field: 'mailbox' | 'busy') => (actors: readonly ActorInfo[]) =>
  actors.reduce((most, actor) => Math.max(most, actor[field]), 0)
const total = (field: 'handled' | 'restarts') => (actors: readonly ActorInfo[]) =>
  actors.reduce((sum, actor) => sum + actor[field], 0)

const measures: readonly Measure[] = [
  {
    name: 'meseta_actors',
    type: 'gauge',
    help: 'Number of actors by kind.',
    of: ({ length }) => length,
  },
  {
    name: 'meseta_actor_mailbox_messages',
    type: 'gauge',
    help: 'Longest mailbox among the actors of a kind, in messages.',
    of: highest('mailbox'),
  },
  {
    name: 'meseta_actor_busy_ratio',
    type: 'gauge',
    help: 'Share of time that the busiest actor of a kind spends working.',
    of: highest('busy'),
  },
  {
    name: 'meseta_actor_messages_total',
    type: 'counter',
    help: 'Messages handled by the current actors of a kind.',
    of: total('handled'),
  },
  {
    name: 'meseta_actor_restarts_total',
    type: 'counter',
    help: 'Restarts of the current actors of a kind.',
    of: total('restarts'),
  },
]

export function nodeFamilies(nodes: readonly NodeInfo[]): Family[] {
  const byKind = nodes.flatMap(({ node, actors }) =>
    [...Map.groupBy(actors, ({ label }) => label)].map(([label, own]) => ({
      labels: { node, label },
      own,
    })),
  )
  const ofNodes = (read: (node: NodeInfo) => number) =>
    Object.fromEntries(nodes.map((node) => [node.node, read(node)]))
  const losses = (node: NodeInfo) => node.gaps + node.breaks + node.malformed
  return [
    ...measures.map(
      ({ of, ...family }): Family => ({
        ...family,
        samples: byKind.map(({ labels, own }) => ({ labels, value: of(own) })),
      }),
    ),
    {
      name: 'meseta_log_replica_state',
      type: 'gauge',
      help: 'State of each registry replica; 1 for the current state.',
      samples: nodes.flatMap(({ node, actors }) => {
        const state = actors.find(({ id }) => id === 'log')?.state
        return state === undefined ? [] : [{ labels: { node, state }, value: 1 }]
      }),
    },
    byLabel(
      'counter',
      'meseta_dead_letters_total',
      'Undeliverable messages.',
      'node',
      ofNodes(({ dead_letters }) => dead_letters.count),
    ),
    byLabel(
      'counter',
      'meseta_node_losses_total',
      'Broken connections between nodes, and lost or unreadable messages.',
      'node',
      ofNodes(losses),
    ),
  ]
}
