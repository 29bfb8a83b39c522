/** Transitions of registered agents' resources, attributes and capabilities. */
import { isDeepStrictEqual } from 'node:util'
import type { UpdateOversubscribed, UpdateResources } from '../../../protocol/agent/index.ts'
import { UpdateAgent } from '../../../protocol/allocator/index.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import type { AgentCapabilityType, Resource } from '../../../protocol/v1/index.ts'
import {
  add,
  equals,
  filter,
  isRevocable,
  type Resources,
  resources,
} from '../../../src/resources/index.ts'
import { type Context, deepFreeze } from '../../../src/runtime/index.ts'
import { encodeAgentPart } from './encoding.ts'
import type { Report } from './interning.ts'
import { rescindOffers } from './offers.ts'
import type { Agent, MasterState } from './state.ts'
import { open } from './write.ts'

export function totalOf({ agent_info, total_resources }: Report): Resources {
  return resources(total_resources ?? agent_info.resources ?? [])
}

/**
 * The capabilities of agents that report none: this version's capabilities, including refined
 * reservations and resizing.
 */
const CAPABILITIES: readonly AgentCapabilityType[] = Object.freeze([
  'MULTI_ROLE',
  'HIERARCHICAL_ROLE',
  'RESERVATION_REFINEMENT',
  'RESIZE_VOLUME',
  'AGENT_OPERATION_FEEDBACK',
  'AGENT_DRAINING',
] as const)

export function capabilitiesOf({ capabilities }: Report): readonly AgentCapabilityType[] {
  return capabilities ?? CAPABILITIES
}

/**
 * Applies a new report of a registered agent, whose settings may have changed. The report must be
 * interned.
 */
export function adoptReport(state: MasterState, agent: Agent, report: Report, cx: Context): void {
  const { agent_info, version, resource_version = '' } = report
  const capabilities = capabilitiesOf(report)
  const learned = !isDeepStrictEqual(agent.capabilities, capabilities)
  const changed = !isDeepStrictEqual(agent.info, agent_info)
  const entry = open(agent)
  entry.version = version
  entry.capabilities = capabilities
  entry.resourceVersion = resource_version
  if (changed) {
    entry.info = agent_info
    entry.encoded = encodeAgentPart(agent_info, agent.unavailability)
  }
  setTotal(state, agent, totalOf(report), changed || learned, cx)
}

/** UPDATE_RESOURCES: operations whose effect is missing in the report have failed. */
export function onResourcesUpdate(
  state: MasterState,
  agent: Agent,
  { total_resources, resource_version }: Payload<typeof UpdateResources>,
  cx: Context,
): void {
  open(agent).resourceVersion = resource_version
  setTotal(state, agent, resources(total_resources), false, cx)
}

/** UPDATE_OVERSUBSCRIBED: the agent's revocable resources have changed, so their offers end. */
export function onOversubscribedUpdate(
  state: MasterState,
  agent: Agent,
  { resources: lent }: Payload<typeof UpdateOversubscribed>,
  cx: Context,
): void {
  const own = filter(agent.total, (resource) => !isRevocable(resource))
  const total = add(own, resources(lent))
  if (equals(agent.total, total)) return
  open(agent).total = deepFreeze(total)
  const stale = [...agent.offers].filter(({ share }) => share.resources.some(isRevocable))
  rescindOffers(state, stale, cx)
  sendTotalToAllocator(state, agent, cx)
}

/**
 * Sets the total that is expected after an operation was sent. The caller informs the allocator.
 */
export function expectTotal(agent: Agent, total: Resources): void {
  open(agent).total = deepFreeze(total)
}

/** Ends offers before the allocator makes new ones, because their resources may no longer exist. */
function setTotal(
  state: MasterState,
  agent: Agent,
  total: Resources,
  infoChanged: boolean,
  cx: Context,
): void {
  if (!infoChanged && equals(agent.total, total)) return
  open(agent).total = state.interned.of(total)
  rescindOffers(state, [...agent.offers], cx)
  sendTotalToAllocator(state, agent, cx)
}

/** Sends the agent's total to the allocator. */
export function sendTotalToAllocator(state: MasterState, agent: Agent, cx: Context): void {
  const { attributes = [] } = agent.info
  cx.send(state.allocator, UpdateAgent, {
    agent_id: agent.id,
    // Frozen and identified by reference, so no copies.
    total: agent.total as Resources & Resource[],
    attributes,
    capabilities: agent.capabilities as AgentCapabilityType[],
  })
}
