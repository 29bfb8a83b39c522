/**
 * Agents as a login sees them: without resources that are reserved for, or allocated to, roles that
 * it may not view. Documents without such resources are returned as they are.
 */
import type { AgentInfo, AgentState, Resource } from '../../../protocol/v1/index.ts'
import { upgrade } from '../../resources/index.ts'
import type { May } from './access.ts'

export function seenAgent(agent: AgentState, may: May): AgentState {
  const agent_info = seenInfo(agent.agent_info, may)
  const hides = (list: readonly Resource[] = []) => !list.every((each) => sees(each, may))
  const { total_resources: total, allocated_resources: used, offered_resources: offered } = agent
  if (agent_info === agent.agent_info && ![total, used, offered].some(hides)) return agent
  const seen = (list: readonly Resource[] = []) => list.filter((each) => sees(each, may))
  return {
    ...agent,
    agent_info,
    total_resources: seen(total),
    allocated_resources: seen(used),
    offered_resources: seen(offered),
  }
}

export function seenInfo(info: AgentInfo, may: May): AgentInfo {
  const { resources = [] } = info
  const seen = resources.filter((each) => sees(each, may))
  return seen.length === resources.length ? info : { ...info, resources: seen }
}

function sees(resource: Resource, may: May): boolean {
  const { allocation_info, reservations = [] } = upgrade(resource)
  const role = allocation_info?.role
  if (role !== undefined && !may('view_roles', role)) return false
  return reservations.every((each) => may('view_roles', each.role))
}
