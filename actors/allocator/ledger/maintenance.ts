/**
 * Agents with planned maintenance. A framework with resources on such an agent gets an inverse
 * offer, which asks it to give the resources back. A framework has at most one pending inverse
 * offer for each agent. Nothing is taken away by force.
 */
import type { InverseAllocation, UpdateInverseOffer } from '../../../protocol/allocator/index.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import type { Unavailability } from '../../../protocol/v1/ids.ts'
import type { Cluster } from '../cluster.ts'
import { refusalMs } from '../eligibility/filters.ts'
import type { Agent, Framework } from '../model.ts'

/** Sets or removes the maintenance window of an agent. All frameworks are then asked anew. */
export function planMaintenance(
  cluster: Cluster,
  agent: Agent,
  unavailability: Unavailability | undefined,
): void {
  if (unavailability === undefined) {
    agent.maintenance = undefined
    cluster.inMaintenance.delete(agent)
    return
  }
  agent.maintenance = { unavailability, asked: new Set(), refused: new Map() }
  cluster.inMaintenance.add(agent)
}

export type InverseOffers = Payload<typeof InverseAllocation>['inverse_offers']

/**
 * Records and returns the inverse offers that are due for these agents: one for each connected
 * framework with resources there, unless it has a pending inverse offer or its refusal still lasts.
 */
export function requestInverseOffers(
  cluster: Cluster,
  agents: Iterable<Agent>,
  nowMs: number,
): InverseOffers {
  const inverseOffers: InverseOffers = []
  if (cluster.inMaintenance.size === 0) return inverseOffers
  for (const agent of agents) {
    if (agent.maintenance === undefined) continue
    const { unavailability, asked, refused } = agent.maintenance
    for (const framework of new Set(agent.holdings.map(({ client }) => client.framework))) {
      const untilMs = refused.get(framework) ?? 0
      if (!framework.known || !framework.active || asked.has(framework) || nowMs < untilMs) continue
      refused.delete(framework)
      asked.add(framework)
      inverseOffers.push({ framework_id: framework.id, agent_id: agent.id, unavailability })
    }
  }
  return inverseOffers
}

/**
 * Ends inverse offers. With `refuse_seconds: 60`, the framework is not asked about that agent for a
 * minute. Without that field, the next run asks again.
 */
export function endInverseOffers(
  cluster: Cluster,
  { inverse_offers, refuse_seconds }: Payload<typeof UpdateInverseOffer>,
  nowMs: number,
): void {
  const durationMs = refuse_seconds === undefined ? 0 : refusalMs(refuse_seconds)
  for (const { framework_id, agent_id } of inverse_offers) {
    const maintenance = cluster.agents.get(agent_id)?.maintenance
    const framework = cluster.frameworks.get(framework_id)
    if (maintenance === undefined || framework === undefined) continue
    maintenance.asked.delete(framework)
    if (durationMs > 0) maintenance.refused.set(framework, nowMs + durationMs)
  }
}

/** A framework that revives its offers may be asked again at once. */
export function forgetInverseRefusals({ inMaintenance }: Cluster, framework: Framework): void {
  for (const { maintenance } of inMaintenance) maintenance?.refused.delete(framework)
}

/** Discards the inverse offers and refusals of a framework that has disconnected or ended. */
export function forgetInverseOffers({ inMaintenance }: Cluster, framework: Framework): void {
  for (const { maintenance } of inMaintenance) {
    maintenance?.asked.delete(framework)
    maintenance?.refused.delete(framework)
  }
}
