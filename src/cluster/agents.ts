/** Lists agents, and finds the one that a user names. */

import { type AgentHealth, GetAgents } from '../../protocol/operator/index.ts'
import { agentFeatures } from '../../protocol/v1/agent.ts'
import type { AgentState } from '../../protocol/v1/state.ts'
import { CommandError, codeOf } from '../base/command-error.ts'
import { readAgents } from '../health/facts.ts'
import type { ClusterClient } from './connection.ts'
import { type Caution, resolveId, resolveToEnd } from './ids.ts'
import { ignoreCodes, ignoreRefusal } from './refusals.ts'

/**
 * The registered agents.
 * @param named lets the master leave out those that do not have this host name or prefix of the id.
 *   COMPAT(0.9.0): its masters send all.
 */
export async function agentsOf(client: ClusterClient, named?: string): Promise<AgentState[]> {
  return (await client.master(GetAgents, named ? { named } : {})).get_agents.agents
}

/** At least the agents with reservations or volumes. COMPAT(0.9.0): its masters send all. */
export async function reservingAgents(client: ClusterClient): Promise<AgentState[]> {
  return (await client.master(GetAgents, { reserved: true })).get_agents.agents
}

/** The registered agents, by id and host name. */
export async function agentCandidates(client: ClusterClient, named?: string) {
  return (await agentsOf(client, named)).map((agent) => ({
    id: idOf(agent),
    names: [agent.agent_info.hostname],
    agent,
  }))
}

/** Host names by id. */
export async function hostNames(
  client: ClusterClient,
  named?: string,
): Promise<Map<string, string>> {
  const { agents } = (await client.master(GetAgents, { brief: true, ...(named && { named }) }))
    .get_agents
  return new Map(agents.map((agent) => [idOf(agent), agent.agent_info.hostname]))
}

/** An agent by unique prefix of its id, or by its host name. */
export async function findAgent(client: ClusterClient, given: string): Promise<AgentState> {
  const matches = await agentCandidates(client, given)
  // The error suggests a similar name.
  const candidates = matches.length > 0 ? matches : await agentCandidates(client)
  try {
    return resolveId('agent', given, candidates).agent
  } catch (error) {
    if (codeOf(error) !== 'NOT_FOUND') throw error
    // Otherwise the error would suggest another host.
    const absent = (await absentAgents(client).catch(() => [])).find(
      ({ id, hostname }) => hostname === given || id.startsWith(given),
    )
    if (absent === undefined) throw error
    throw new CommandError(
      'NOT_FOUND',
      `the agent ${given} is ${absent.state}`,
      'Try again when it is back. "meseta status" says what to check.',
    )
  }
}

/** Those that the leader knows only from the registry. */
export async function absentAgents(client: ClusterClient): Promise<AgentHealth[]> {
  const { agents } = await readAgents(client.master)
  return agents.filter(({ id, state }) => id !== '' && ['awaited', 'unreachable'].includes(state))
}

export function idOf({ agent_info }: AgentState): string {
  return agent_info.id?.value ?? ''
}

/**
 * The agent to change: by host name or id, or by a prefix of the id unless it is unreachable.
 * A host name means the registered agent, unless the change `isFinal`.
 * @param caution for commands that end its tasks: the user may have to confirm a prefix
 * @throws CommandError AMBIGUOUS_ID if a name fits several, as after a host was reinstalled
 */
export async function agentNamed(
  client: ClusterClient,
  given: string,
  { isFinal = false, yes = true, terminal = {} }: Partial<AgentCaution> = {},
) {
  const { get_agents } = await client.master(GetAgents, { named: given })
  // A reinstalled host has two agents of one name, and only their states tell them apart.
  const candidate = (id: string, hostname: string, state?: string) => ({
    id,
    names: [hostname],
    label: state === undefined ? id : `${id} (${state})`,
  })
  const active = isFinal ? 'active' : undefined
  const candidates = [
    ...get_agents.agents.map((each) =>
      candidate(idOf(each), each.agent_info.hostname, each.active ? active : 'inactive'),
    ),
    ...get_agents.recovered_agents.map(({ id, hostname }) =>
      candidate(id?.value ?? '', hostname, 'awaited'),
    ),
  ]
  // Before prefixes count: the host `db` or the id `S1` may begin the id of a healthy agent.
  if (isFinal || !candidates.some(({ id, names }) => id === given || names.includes(given))) {
    const absent = (await absentAgents(client).catch(ignoreCodes('DENIED'))) ?? []
    for (const { id, hostname, state } of absent)
      if ((id === given || hostname === given) && !candidates.some((each) => each.id === id))
        candidates.push(candidate(id, given, state))
  }
  const known = candidates.some(({ id, names }) => id.startsWith(given) || names.includes(given))
  if (!known) return { id: { value: given }, name: given }
  const { id, names } = await resolveToEnd('agent', given, candidates, {
    yes,
    terminal,
    describe: (candidate) => `on ${candidate.names[0]}: its tasks would be killed`,
  }).catch((error: CommandError) => {
    if (error.code !== 'AMBIGUOUS_ID' || !candidates.some(({ names }) => names.includes(given)))
      throw error
    const next = 'Give the id of the agent that you mean. Nothing was changed.'
    throw new CommandError(error.code, error.message, next, { details: error.details })
  })
  return { id: { value: id }, name: names[0] ?? id }
}

interface AgentCaution extends Pick<Caution<unknown>, 'yes' | 'terminal'> {
  /** Whether the agent can never return after the change. */
  readonly isFinal: boolean
}

/** None if the master does not tell: a warning must not hold up a change. */
export async function visibleAgents(client: ClusterClient): Promise<readonly AgentState[]> {
  return (await agentsOf(client).catch(ignoreRefusal)) ?? []
}

/** Lists the missing features by reason, with the agents that lack them grouped together. */
export function missingFeatures(agents: readonly AgentState[]) {
  const lacks = agents.flatMap(({ agent_info: { hostname, features = [] } }) =>
    features.flatMap((feature) =>
      feature.missing === undefined ? [] : { reason: feature.missing, feature, hostname },
    ),
  )
  return [...Map.groupBy(lacks, ({ reason }) => reason)].map(([reason, all]) => ({
    reason,
    isOff: all[0]!.feature.switched_off === true,
    names: [...new Set(all.map(({ feature }) => featureText(feature.name)))].join('; '),
    hosts: [...new Set(all.map(({ hostname }) => hostname))],
  }))
}

export function featureText(name: string): string {
  return agentFeatures[name as keyof typeof agentFeatures] ?? name
}
