/**
 * The ledger records which client holds which resources of which agent. For each agent, the
 * holdings and the free resources add up to the total: with 8 CPUs, a task of 2 and an offer of 5,
 * 1 CPU is free. Tasks, exclusive offers and kept room all count alike. Lent offers, whose
 * resources others may be offered too, are not in the ledger.
 *
 * Every change also updates the quotas and the share tree. A client whose framework only agents
 * have reported has no leaf in the tree yet (`NOWHERE`).
 */
import type { Resource } from '../../../protocol/v1/resources.ts'
import {
  add,
  equals,
  filter,
  isShared,
  merge,
  type Resources,
  subtract,
  sum,
} from '../../../src/resources/index.ts'
import { type Bundle, bundleOf, EMPTY, type ResourceNames, Trait } from '../bundles/bundle.ts'
import { type Cluster, setAvailable, touch } from '../cluster.ts'
import type { Agent, Client, Holding } from '../model.ts'
import { charge } from '../quotas/charges.ts'
import { NOWHERE } from '../shares/share-tree.ts'

/**
 * All agents without holdings share this list, which saves a run a cache miss for each of them. So
 * a list of holdings is replaced, never changed.
 */
export const NO_HOLDINGS: readonly Holding[] = []

export function holdingOf(agent: Agent, client: Client): Holding | undefined {
  for (const holding of agent.holdings) if (holding.client === client) return holding
  return undefined
}

/** Adds `bundle` to the client's holding on the agent, and charges the client's quota. */
export function hold(cluster: Cluster, agent: Agent, client: Client, bundle: Bundle): void {
  charge(cluster, agent, client, bundle, 1)
  enter(cluster, agent, client, bundle, 0)
}

/**
 * Like `hold`, for a caller that has already charged the quota.
 *
 * @param run the number of the run that offers the bundle, or 0
 */
export function enter(
  cluster: Cluster,
  agent: Agent,
  client: Client,
  bundle: Bundle,
  run: number,
): void {
  if (bundle === EMPTY) return
  const holding = holdingOf(agent, client)
  touch(cluster, agent)
  if (holding === undefined) {
    const added = client.agents.append({
      member: agent,
      previous: undefined,
      next: undefined,
      client,
      bundle,
      latest: bundle,
      run,
    })
    agent.holdings = agent.holdings.length === 0 ? [added] : [...agent.holdings, added]
    if (client.leaf !== NOWHERE) cluster.tree.allocated(client.leaf, bundle.millis)
    return
  }
  const before = holding.bundle
  holding.bundle = bundleOf(add(before.resources, bundle.resources), cluster.names)
  holding.latest = bundle
  holding.run = run
  if (client.leaf !== NOWHERE) {
    cluster.tree.allocated(client.leaf, difference(holding.bundle, before))
  }
}

/** Notes that the client's last offer of the agent is no longer pending. */
export function use(agent: Agent, client: Client): void {
  const holding = holdingOf(agent, client)
  if (holding !== undefined) holding.run = 0
}

/**
 * Removes resources from the client's holding. Returns the whole holding as it was before: 4 CPUs
 * if 1 of 4 is released. Returns `EMPTY` if the client held nothing.
 */
export function release(
  cluster: Cluster,
  agent: Agent,
  client: Client,
  resources: readonly Resource[],
): Bundle {
  const holding = holdingOf(agent, client)
  if (holding === undefined) return EMPTY
  const before = holding.bundle
  // Most offers come back unchanged, and then need no subtraction.
  const whole = resources === before.resources || equals(before.resources, resources as Resources)
  const left = whole ? EMPTY : bundleOf(subtract(before.resources, merge(resources)), cluster.names)
  settle(cluster, agent, holding, left)
  return before
}

/** Replaces a client's holding, for example after the client has reserved a part of it. */
export function replaceHolding(
  cluster: Cluster,
  agent: Agent,
  holding: Holding,
  bundle: Bundle,
): void {
  const { client, bundle: before } = holding
  charge(cluster, agent, client, before, -1)
  charge(cluster, agent, client, bundle, 1)
  holding.bundle = bundle
  touch(cluster, agent)
  if (client.leaf !== NOWHERE) cluster.tree.allocated(client.leaf, difference(bundle, before))
}

/** Removes the client's whole holding on the agent. */
export function releaseAll(cluster: Cluster, agent: Agent, client: Client): void {
  const holding = holdingOf(agent, client)
  if (holding !== undefined) settle(cluster, agent, holding, EMPTY)
}

/** The agent's free resources, cached. Never negative, even if the holdings exceed the total. */
export function availableOf(cluster: Cluster, agent: Agent): Bundle {
  agent.available ??= computeAvailable(cluster, agent)
  return agent.available
}

function computeAvailable({ names }: Cluster, { total, holdings }: Agent): Bundle {
  if (holdings.length === 0) return total
  return remainderOf(total, sum(holdings.map(({ bundle }) => bundle.resources)), names)
}

/** What is left of an agent's total beside the held resources. */
export function remainderOf(total: Bundle, held: Resources, names: ResourceNames): Bundle {
  if ((total.traits & Trait.SHARED) === 0) return bundleOf(subtract(total.resources, held), names)
  // Shared volumes may be offered while they are in use.
  const shared = filter(total.resources, isShared)
  const exclusive = subtract(total.resources, shared)
  return bundleOf(add(subtract(exclusive, held), shared), names)
}

/** Shrinks the holding to `left`, and removes the holding if `left` is empty. */
function settle(cluster: Cluster, agent: Agent, holding: Holding, left: Bundle): void {
  const { client, bundle: before } = holding
  charge(cluster, agent, client, before, -1)
  charge(cluster, agent, client, left, 1)
  // One client was offered all free resources, and exactly those come back. The agent is then as it
  // was before the offer, so its cached free resources and `passedBy` are valid again.
  const refilled = agent.available === EMPTY && agent.emptied === before && left === EMPTY
  touch(cluster, agent)
  if (refilled) {
    setAvailable(cluster, agent, before)
    agent.passedBy = agent.emptiedPassedBy
  }
  if (left === EMPTY) {
    const { holdings } = agent
    agent.holdings =
      holdings.length === 1 ? NO_HOLDINGS : holdings.filter((each) => each !== holding)
    client.agents.remove(holding)
  } else holding.bundle = left
  if (client.leaf !== NOWHERE) cluster.tree.released(client.leaf, difference(before, left))
}

/**
 * The vector of `more` minus `less`. A shared volume counts once in a bundle, so adding a second
 * copy of a volume of 10 GB makes a difference of 0.
 */
function difference(more: Bundle, less: Bundle): Float64Array {
  if (less === EMPTY) return more.millis
  const result = new Float64Array(more.millis.length)
  for (let i = 0; i < result.length; i++) result[i] = more.millis[i]! - (less.millis[i] ?? 0)
  return result
}
