/**
 * Applies operations such as RESERVE and CREATE to the allocator's model. A conversion replaces
 * resources by others of the same quantity: 2 unreserved CPUs by 2 CPUs that are reserved for `db`.
 * It changes the agent's total, and with the total either a client's holding or the free resources.
 */
import type { Conversion, UpdateAllocation } from '../../../protocol/allocator/index.ts'
import { type Failure, fail } from '../../../protocol/errors.ts'
import { ok, type Result } from '../../../protocol/result.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import {
  add,
  applyConversion,
  formatFault,
  type Resources,
  resources,
} from '../../../src/resources/index.ts'
import { bundleOf } from '../bundles/bundle.ts'
import type { Cluster } from '../cluster.ts'
import type { Agent } from '../model.ts'
import { setTotal } from './agents.ts'
import { availableOf, holdingOf, replaceHolding } from './ledger.ts'

/**
 * Converts resources that were offered to a client, and adds `copies` of shared volumes that
 * further tasks use. Does nothing if the holding no longer exists, or lacks the resources.
 */
export function convertHolding(
  cluster: Cluster,
  { framework_id, role, agent_id, conversions, copies }: Payload<typeof UpdateAllocation>,
): void {
  const agent = cluster.agents.get(agent_id)
  const client = cluster.frameworks.get(framework_id)?.clients.get(role)
  const holding = agent && client && holdingOf(agent, client)
  if (agent === undefined || holding === undefined) return
  const held = convert(holding.bundle.resources, conversions)
  if (!held.ok) return
  const whole = add(held.value, resources(copies))
  replaceHolding(cluster, agent, holding, bundleOf(whole, cluster.names))
  convertTotal(cluster, agent, conversions)
}

/** Converts free resources of an agent for an operator. Fails if they are not all free. */
export function convertAvailable(
  cluster: Cluster,
  agentId: string,
  conversions: readonly Conversion[],
): Result<Agent, Failure> {
  const agent = cluster.agents.get(agentId)
  if (agent === undefined) return fail('UNKNOWN_AGENT', { agent_id: agentId })
  const available = convert(availableOf(cluster, agent).resources, conversions)
  if (!available.ok) return available
  convertTotal(cluster, agent, conversions)
  return ok(agent)
}

function convertTotal(cluster: Cluster, agent: Agent, conversions: readonly Conversion[]): void {
  const total = convert(agent.total.resources, conversions)
  if (total.ok) setTotal(cluster, agent, bundleOf(total.value, cluster.names))
}

/** Applies all conversions in order, or none. */
function convert(from: Resources, conversions: readonly Conversion[]): Result<Resources, Failure> {
  let result = from
  for (const { consumed, converted } of conversions) {
    const conversion = { consumed: resources(consumed), converted: resources(converted) }
    const next = applyConversion(result, conversion)
    if (!next.ok) return fail('NOT_AVAILABLE', { problem: formatFault(next.error) })
    result = next.value
  }
  return ok(result)
}
