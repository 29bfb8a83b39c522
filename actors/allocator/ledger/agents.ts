/**
 * Adds, changes and removes the agents of the allocator's model. An agent is offered only while it
 * is active and its host is on the whitelist.
 */
import type { AddAgents, UpdateAgent } from '../../../protocol/allocator/index.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import type { AgentCapabilityType } from '../../../protocol/v1/agent.ts'
import type { Resource } from '../../../protocol/v1/resources.ts'
import { equalAttributes, equals, resources } from '../../../src/resources/index.ts'
import { type Bundle, bundleOf, EMPTY } from '../bundles/bundle.ts'
import { type Cluster, touch } from '../cluster.ts'
import { profileOf } from '../eligibility/eligibility.ts'
import { removeProtected } from '../lending/account.ts'
import { setLent } from '../lending/lent.ts'
import { type Agent, NEVER } from '../model.ts'
import { forgetOffers } from '../preemption/offers.ts'
import { countTotal, setInService } from '../quotas/charges.ts'
import { clearOffered } from '../requests/requests.ts'
import { refresh, requireClient, requireFramework } from './frameworks.ts'
import { hold, NO_HOLDINGS, releaseAll } from './ledger.ts'
import { planMaintenance } from './maintenance.ts'

export type NewAgent = Payload<typeof AddAgents>['agents'][number]

/**
 * Adds an agent with the resources that its tasks use, even tasks of frameworks that have not
 * subscribed yet. Replaces an agent with the same id, and all holdings on that agent.
 */
export function addAgent(cluster: Cluster, added: NewAgent): Agent {
  removeAgent(cluster, added.agent_id)
  const { agent_id: id, hostname, attributes, domain, capabilities, active } = added
  const total = totalOf(cluster, added.total)
  const agent: Agent = {
    // Each offer reads these fields, so they are adjacent in memory.
    id,
    slot: added.slot ?? cluster.agentsBySlot.length,
    active,
    listed: isListed(cluster, hostname),
    gone: false,
    available: total,
    holdings: NO_HOLDINGS,
    emptied: undefined,
    emptiedPassedBy: NEVER,
    passedBy: NEVER,
    run: 0,
    freshUntilMs: 0,
    hasUnoffered: false,
    lenders: 0,
    profile: profileOf({ domain, capabilities }, total, cluster.settings),
    total,

    hostname,
    domain,
    capabilities,
    attributes,
    passedByUntilMs: 0,
    declinedBy: undefined,
    maintenance: undefined,
  }
  cluster.agents.set(agent.id, agent)
  cluster.agentsBySlot[agent.slot] = agent
  cluster.candidates.noteChange(agent)
  countTotal(cluster, agent, total, 1)
  planMaintenance(cluster, agent, added.unavailability)
  for (const share of added.used) {
    const client = requireClient(cluster, requireFramework(cluster, share.framework_id), share.role)
    hold(cluster, agent, client, bundleOf(resources(share.resources), cluster.names))
    refresh(cluster, client)
  }
  return agent
}

/** The bundle of a total. 10,000 agents whose total is the same frozen list share one bundle. */
function totalOf({ totals, names }: Cluster, list: readonly Resource[]): Bundle {
  const known = totals.get(list)
  if (known !== undefined) return known
  const total = bundleOf(resources(list), names)
  if (Object.isFrozen(list)) totals.set(list, total)
  return total
}

/** Removes the agent with all its holdings, lent offers and filters. */
export function removeAgent(cluster: Cluster, id: string): void {
  const agent = cluster.agents.get(id)
  if (agent === undefined) return
  for (const { client } of agent.holdings) {
    removeProtected(cluster, client, agent)
    releaseAll(cluster, agent, client)
    clearOffered(cluster, client, agent)
    forgetOffers(cluster, client, agent)
    refresh(cluster, client)
  }
  for (const client of agent.lenders > 0 ? cluster.clients : []) {
    if (!client?.lent.has(agent)) continue
    setLent(cluster, client, agent, EMPTY)
    clearOffered(cluster, client, agent)
  }
  forgetFilters(cluster, agent)
  planMaintenance(cluster, agent, undefined)
  countTotal(cluster, agent, agent.total, -1)
  agent.gone = true
  cluster.agents.delete(id)
  cluster.agentsBySlot[agent.slot] = undefined
  cluster.candidates.noteChange(agent)
}

/**
 * Returns the agent if anything has changed. New attributes clear all filters of the agent, because
 * a framework may have declined the agent for its old attributes.
 */
export function updateAgent(
  cluster: Cluster,
  update: Payload<typeof UpdateAgent>,
): Agent | undefined {
  const agent = cluster.agents.get(update.agent_id)
  if (agent === undefined) return undefined
  const total = totalOf(cluster, update.total)
  const grown = !equals(total.resources, agent.total.resources)
  const moved = !equalAttributes(agent.attributes, update.attributes)
  const learned = update.capabilities !== undefined && !sameItems(agent, update.capabilities)
  if (moved) {
    agent.attributes = update.attributes
    forgetFilters(cluster, agent)
  }
  if (learned) agent.capabilities = update.capabilities
  if (grown || moved || learned) setTotal(cluster, agent, total)
  return grown || moved || learned ? agent : undefined
}

function sameItems({ capabilities }: Agent, others: readonly AgentCapabilityType[]): boolean {
  return (
    capabilities?.length === others.length && others.every((each) => capabilities.includes(each))
  )
}

/** Starts or stops offers of the agent's resources, from the next run on. */
export function setAgentActive(cluster: Cluster, id: string, active: boolean): void {
  const agent = cluster.agents.get(id)
  if (agent !== undefined) setInService(cluster, agent, { active })
}

/** Host names are case-insensitive. */
function isListed({ whitelist }: Cluster, hostname: string): boolean {
  return whitelist?.has(hostname.toLowerCase()) ?? true
}

/** Limits offers to agents on these hosts, from the next run on. Undefined: all hosts. */
export function setWhitelist(cluster: Cluster, hostnames: readonly string[] | undefined): void {
  cluster.whitelist = hostnames && new Set(hostnames.map((name) => name.toLowerCase()))
  for (const agent of cluster.agents.values()) {
    setInService(cluster, agent, { listed: isListed(cluster, agent.hostname) })
  }
}

/** Changes the total of an agent. The holdings stay, even if they now exceed the total. */
export function setTotal(cluster: Cluster, agent: Agent, total: Bundle): void {
  countTotal(cluster, agent, agent.total, -1)
  countTotal(cluster, agent, total, 1)
  agent.total = total
  agent.profile = profileOf(agent, total, cluster.settings)
  touch(cluster, agent)
}

function forgetFilters(cluster: Cluster, agent: Agent): void {
  for (const client of cluster.clients) client?.filters.delete(agent)
}
