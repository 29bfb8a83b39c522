/**
 * Records the lent offers of each client. Their resources are free in the ledger, so other
 * frameworks can be offered them. A lent offer restricts only further offers to its own framework:
 * if A has a lent offer of 6 of an agent's 8 free CPUs, then B can be offered 8, and A only 2.
 */
import type { Resource } from '../../../protocol/v1/resources.ts'
import { add, merge, subtract } from '../../../src/resources/index.ts'
import { type Bundle, bundleOf, EMPTY } from '../bundles/bundle.ts'
import { chop } from '../bundles/chop.ts'
import { type Cluster, open } from '../cluster.ts'
import { covers } from '../eligibility/filters.ts'
import { type Agent, type Client, isSlow } from '../model.ts'
import { addMillis } from './state.ts'

/** Adds a lent offer to the sum of the client's lent offers of the agent. */
export function addLent(cluster: Cluster, client: Client, agent: Agent, bundle: Bundle): void {
  const before = client.lent.get(agent)
  const after = before ? bundleOf(add(before.resources, bundle.resources), cluster.names) : bundle
  setLent(cluster, client, agent, after)
}

/**
 * Removes a lent offer, and returns the sum as it was before. The framework's prompt clients are
 * opened, because the resources may now be offered to the framework in another role.
 */
export function removeLent(
  cluster: Cluster,
  client: Client,
  agent: Agent,
  resources: readonly Resource[],
): Bundle {
  const before = client.lent.get(agent) ?? EMPTY
  const left =
    resources === before.resources
      ? EMPTY
      : bundleOf(subtract(before.resources, merge(resources)), cluster.names)
  setLent(cluster, client, agent, left)
  for (const sibling of client.framework.clients.values()) {
    if (!isSlow(sibling)) open(cluster, sibling)
  }
  return before
}

/** Replaces the sum of the client's lent offers of the agent. */
export function setLent(cluster: Cluster, client: Client, agent: Agent, after: Bundle): void {
  const before = client.lent.get(agent) ?? EMPTY
  const change = Number(after !== EMPTY) - Number(before !== EMPTY)
  addMillis(client.lentPlain, before.plain, -1)
  addMillis(client.lentPlain, after.plain, 1)
  if (after === EMPTY) client.lent.delete(agent)
  else client.lent.set(agent, after)
  agent.lenders += change
  client.framework.lentAgents += change
  cluster.lending.size += change
  cluster.candidates.noteLent(agent, client)
}

/**
 * The part of the free resources that the client can be offered beside its framework's lent offers.
 * A framework never sees the same resources twice, even in two roles. And the client could accept
 * all its offers within the quotas: with 10 CPUs left of a limit and lent offers of 7, it gets at
 * most 3.
 */
export function besideLent(cluster: Cluster, client: Client, agent: Agent, free: Bundle): Bundle {
  const { names, quotas, random } = cluster
  let left = free
  for (const { lent } of client.framework.clients.values()) {
    const own = lent.get(agent)
    if (own === undefined) continue
    if (covers(own, left)) return EMPTY
    left = bundleOf(subtract(left.resources, own.resources), names)
  }
  if (quotas.size === 0) return left
  const { plain } = left
  const kept = plain.map((_, i) => Math.max(0, quotaBesideLent(cluster, client, i)))
  return plain.every((amount, i) => amount <= kept[i]!) ? left : chop(left, kept, names, random)
}

/**
 * The agents whose lent offers to the client no longer fit into the quotas, youngest first. Say
 * that the client has lent offers of 4, 4 and 2 CPUs, in this order, and another launch leaves its
 * role 5. The last two agents are returned.
 */
export function beyondQuota(cluster: Cluster, client: Client): Agent[] {
  const excess = client.lentPlain.map((_, i) => -quotaBesideLent(cluster, client, i))
  if (excess.every((amount) => amount <= 0)) return []
  const agents: Agent[] = []
  for (const [agent, { plain }] of [...client.lent].reverse()) {
    if (!plain.some((amount, i) => amount > 0 && excess[i]! > 0)) continue
    agents.push(agent)
    addMillis(excess, plain, -1)
  }
  return agents
}

/**
 * Thousandths that the quotas leave the client beside its lent offers. Negative if those exceed
 * them.
 */
function quotaBesideLent({ quotas }: Cluster, { quota, lentPlain }: Client, name: number): number {
  return quotas.remaining(quota, name) - (lentPlain[name] ?? 0)
}
