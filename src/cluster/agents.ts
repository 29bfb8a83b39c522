/** Lists agents, and finds the one that a user names. */

import { GetAgents } from '../../protocol/operator/index.ts'
import type { AgentState } from '../../protocol/v1/state.ts'
import type { ClusterClient } from './connection.ts'
import { resolveId } from './ids.ts'

/** The registered agents. */
export async function agentsOf(client: ClusterClient): Promise<AgentState[]> {
  return (await client.master(GetAgents)).get_agents.agents
}

/** An agent by unique prefix of its id, or by its host name. */
export async function findAgent(client: ClusterClient, given: string): Promise<AgentState> {
  const candidates = (await agentsOf(client)).map((agent) => ({
    id: idOf(agent),
    names: [agent.agent_info.hostname],
    agent,
  }))
  return resolveId('agent', given, candidates).agent
}

export function idOf({ agent_info }: AgentState): string {
  return agent_info.id?.value ?? ''
}
