/** Agents in the format of Mesos' older endpoints. */

import type { AgentInfo, AgentState, Resource } from '../../../protocol/v1/index.ts'
import {
  attributesToV0,
  isReserved,
  reservationRole,
  resources,
  resourcesToV0,
  toWire,
} from '../../../src/resources/index.ts'
import { agentAddress, agentPid } from '../cluster/addresses.ts'
import { type Document, mesosVersion } from '../v1/documents.ts'
import { mesosDocument } from '../v1/protobuf/json.ts'
import { seconds } from './times.ts'

/** The agents' descriptions of themselves, the only data about recovered ones. */
export function agentInfoObject(info: AgentInfo): Document {
  const { id, hostname, attributes = [], domain } = info
  return {
    id: id?.value ?? '',
    hostname,
    port: agentAddress(info).port,
    attributes: attributesToV0(attributes),
    ...(domain !== undefined && { domain }),
  }
}

export function agentObject(agent: AgentState): Document {
  const { agent_info: info, drain_info, estimated_drain_start_time: drainStart } = agent
  return {
    ...agentInfoObject(info),
    pid: agentPid(info),
    registered_time: seconds(agent.registered_time),
    ...(agent.reregistered_time !== undefined && {
      reregistered_time: seconds(agent.reregistered_time),
    }),
    resources: resourceSums(agent.total_resources),
    used_resources: resourceSums(agent.allocated_resources),
    offered_resources: resourceSums(agent.offered_resources),
    ...reservations(agent.total_resources),
    active: agent.active,
    deactivated: agent.deactivated ?? false,
    version: mesosVersion,
    capabilities: capabilityNames(agent.capabilities),
    ...(drain_info !== undefined && { drain_info: mesosDocument('DrainInfo', drain_info) }),
    ...(drainStart !== undefined && { estimated_drain_start_time_seconds: seconds(drainStart) }),
  }
}

/** Includes all resources as documents, which operators need to unreserve or destroy them. */
export function fullAgentObject(agent: AgentState): Document {
  return {
    ...agentObject(agent),
    ...fullReservations(agent.total_resources),
    used_resources_full: documents(agent.allocated_resources),
    offered_resources_full: documents(agent.offered_resources),
  }
}

/** The reservations of each role, and the rest. */
export function reservations(list: readonly Resource[] = [], suffix = '') {
  const { reserved, unreserved } = byReservation(list)
  return {
    [`reserved_resources${suffix}`]: mapped(reserved, resourceSums),
    [`unreserved_resources${suffix}`]: resourceSums(unreserved),
  }
}

export function fullReservations(list: readonly Resource[] = []) {
  const { reserved, unreserved } = byReservation(list)
  return {
    reserved_resources_full: mapped(reserved, documents),
    unreserved_resources_full: documents(unreserved),
  }
}

function mapped<T>(lists: ReadonlyMap<string, Resource[]>, change: (list: Resource[]) => T) {
  return Object.fromEntries([...lists].map(([role, list]) => [role, change(list)]))
}

/** Sums by name: numbers for scalars, text for ranges and sets. */
export function resourceSums(list: readonly Resource[] = []): Record<string, number | string> {
  return resourcesToV0(resources(list))
}

/** Names of capabilities. */
export function capabilityNames(
  capabilities: ReadonlyArray<{ readonly type?: string }> = [],
): string[] {
  return capabilities.flatMap(({ type }) => (type === undefined ? [] : [type]))
}

function byReservation(list: readonly Resource[] = []) {
  const all = [...resources(list)]
  const reserved = Map.groupBy(
    all.filter((each) => isReserved(each)),
    reservationRole,
  )
  return { reserved, unreserved: all.filter((each) => !isReserved(each)) }
}

function documents(list: readonly Resource[] = []): readonly Resource[] {
  const written = toWire(resources(list), 'endpoint')
  return written.ok ? written.value : []
}
