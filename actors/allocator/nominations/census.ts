/**
 * The census is the master's listing in the form that nominations need: the occupants of each
 * agent, with an estimate of when each will end. The master does not know how long a task runs, so
 * the estimate comes from the ages of the listed tasks of the same service or job. A wrong estimate
 * only makes a review choose an agent that takes longer to clear.
 */
import type { ListedOccupant } from '../../../protocol/allocator/listing.ts'
import { expectedRemaining } from '../../../src/base/remaining.ts'
import { merge } from '../../../src/resources/index.ts'
import { type Bundle, bundleOf } from '../bundles/bundle.ts'
import type { Cluster } from '../cluster.ts'
import type { Agent, Client } from '../model.ts'
import type { ListedAgent } from '../review.ts'

/** A task, an executor or an offer. */
export interface Occupant {
  /** Undefined if the occupant's framework has gone since the listing. */
  readonly client: Client | undefined
  readonly bundle: Bundle
  /** `service` is an instance of a service. `task` is any other task or executor. */
  readonly kind: 'offer' | 'lent offer' | 'service' | 'task'
  /** Monotonic ms at which the task started, or the offer was made. */
  readonly startMs: number
  /** The estimated time until the occupant ends. */
  readonly remainingMs: number
}

/** The occupants of the agents that a review looks at. */
export type Census = ReadonlyMap<Agent, readonly Occupant[]>

/** Builds the census. Yields once for each agent, so that the caller can work in slices. */
export function* takeCensus(
  cluster: Cluster,
  agents: readonly ListedAgent[],
): Generator<void, Census> {
  const keyOf = ({ framework_id, workload, offer }: ListedOccupant) =>
    `${offer} ${framework_id} ${workload}`
  const everywhere = agents.flatMap(({ occupants }) => occupants)
  const estimators = new Map(
    [...Map.groupBy(everywhere, keyOf)].map(([key, peers]) => [
      key,
      expectedRemaining(peers.map(ageMsOf)),
    ]),
  )
  const census = new Map<Agent, Occupant[]>()
  for (const { agent, occupants: all, atMs } of agents) {
    yield
    const occupants = all.map((listed) => ({
      client: cluster.frameworks.get(listed.framework_id)?.clients.get(listed.role),
      bundle: bundleOf(merge(listed.resources), cluster.names),
      kind: kindOf(listed),
      startMs: atMs - ageMsOf(listed),
      remainingMs: estimators.get(keyOf(listed))!(ageMsOf(listed)),
    }))
    census.set(agent, occupants)
  }
  return census
}

function ageMsOf({ seconds }: ListedOccupant): number {
  return 1000 * seconds
}

function kindOf({ offer, workload }: ListedOccupant): Occupant['kind'] {
  if (offer !== undefined) return offer === 'LENT' ? 'lent offer' : 'offer'
  return workload?.startsWith('service/') ? 'service' : 'task'
}
