/**
 * Keeps the sums of quota.ts up to date as agents and holdings change. A role consumes all
 * resources that are reserved for it, whether used or not, and the plain resources that its
 * frameworks hold. A role with 4 reserved CPUs, whose tasks use 1 of those and 2 unreserved CPUs,
 * consumes 6. Tasks of frameworks that have not subscribed yet count too.
 *
 * A change that may let some role have more calls `markAllEligible`, so that the next run looks
 * again at the agents for which earlier runs found no client.
 */
import type { QuotaConfig } from '../../../protocol/v1/quota.ts'
import {
  distinct,
  isReserved,
  quantityMillis,
  reservationRole,
} from '../../../src/resources/index.ts'
import { type Bundle, Trait } from '../bundles/bundle.ts'
import { type Cluster, markAllEligible } from '../cluster.ts'
import type { Agent, Client } from '../model.ts'

/** Replaces the quotas of the named roles; other roles keep theirs. Counts all agents again. */
export function setQuotas(cluster: Cluster, configs: readonly QuotaConfig[]): void {
  const { quotas, roles, frameworks, agents } = cluster
  quotas.configure(configs)
  roles.refreshQuotas()
  for (const { clients } of frameworks.values()) {
    for (const client of clients.values()) client.quota = quotas.of(client.role)
  }
  if (quotas.size > 0) {
    for (const agent of agents.values()) {
      countForQuotas(cluster, agent, agent.total, 1)
      for (const { client, bundle } of agent.holdings) charge(cluster, agent, client, bundle, 1)
    }
  }
  markAllEligible(cluster)
}

/** Adds the total of an agent to the cluster, or subtracts it if `sign` is -1. */
export function countTotal(cluster: Cluster, agent: Agent, total: Bundle, sign: 1 | -1): void {
  cluster.tree.changeTotals(total.millis, sign)
  if (cluster.quotas.size === 0) return
  countForQuotas(cluster, agent, total, sign)
  markAllEligible(cluster)
}

/**
 * Charges resources of the agent to a client's quota, or refunds them if `sign` is -1. A refund may
 * let any role have more. So may the charge that meets the last unmet guarantee, because it ends
 * the headroom.
 */
export function charge(
  cluster: Cluster,
  agent: Agent,
  client: Client,
  { plain }: Bundle,
  sign: 1 | -1,
): void {
  const { quotas } = cluster
  if (quotas.size === 0) return
  const { pending } = quotas
  if (isInService(agent)) quotas.changeFree(plain, sign === 1 ? -1 : 1)
  if (client.quota !== undefined) quotas.charge(client.quota, plain, sign)
  if (sign === -1 || (pending && !quotas.pending)) markAllEligible(cluster)
}

/**
 * Sets whether an agent is offered from the next run on, and counts its free resources only if so.
 */
export function setInService(
  cluster: Cluster,
  agent: Agent,
  service: Partial<Pick<Agent, 'active' | 'listed'>>,
): void {
  const before = isInService(agent)
  Object.assign(agent, service)
  const after = isInService(agent)
  if (after === before || cluster.quotas.size === 0) return
  const sign = after ? 1 : -1
  cluster.quotas.changeFree(agent.total.plain, sign)
  for (const { bundle } of agent.holdings) {
    cluster.quotas.changeFree(bundle.plain, after ? -1 : 1)
  }
  markAllEligible(cluster)
}

/**
 * Only agents that are offered can meet a guarantee. If a guarantee lacks 4 CPUs, and a draining
 * agent has 4 CPUs free, another 4 CPUs must be held back. (Mesos counts the draining agent.)
 */
function isInService({ active, listed }: Agent): boolean {
  return active && listed
}

function countForQuotas(
  { quotas, names }: Cluster,
  agent: Agent,
  total: Bundle,
  sign: 1 | -1,
): void {
  if (isInService(agent)) quotas.changeFree(total.plain, sign)
  if ((total.traits & Trait.RESERVED) === 0) return
  for (const resource of distinct(total.resources)) {
    const quota = isReserved(resource) ? quotas.of(reservationRole(resource)) : undefined
    const number = resource.type === 'SCALAR' ? names.number(resource.name) : -1
    if (quota === undefined || number < 0) continue
    const amounts = new Float64Array(number + 1)
    amounts[number] = quantityMillis(resource)
    quotas.charge(quota, amounts, sign)
  }
}
