/** Follows the drain of an agent, and ends it. */
import { GetAgents, ReactivateAgent } from '../../protocol/operator/index.ts'
import { CommandError, codeOf } from '../base/command-error.ts'
import { realTime, sleep } from '../base/time.ts'
import { readAgents } from '../health/facts.ts'
import type { Terminal } from '../terminal/terminal.ts'
import { agentsOf, idOf } from './agents.ts'
import type { ClusterClient } from './connection.ts'

const pollMs = 500

/**
 * Resolves when the tasks of the agent have ended, or it has left the cluster.
 * @throws CommandError AGENT_DISCONNECTED if the masters give up on it, because its tasks may run on
 */
export async function awaitDrained(
  client: ClusterClient,
  id: string,
  name: string,
  { note }: Pick<Terminal, 'note'>,
  clock: Parameters<typeof sleep>[0] = realTime,
): Promise<void> {
  for (let former: string | undefined; ; await sleep(clock, pollMs)) {
    const { get_agents } = await client.master(GetAgents, { named: id })
    const found = get_agents.agents.find((agent) => idOf(agent) === id)
    if (found !== undefined && found.drain_info?.state !== 'DRAINING') return
    if (get_agents.recovered_agents.some((info) => info.id?.value === id)) continue
    // This list has a draining agent in every state.
    const { agents } = await readAgents(client.master).catch((error) => {
      // For a registered agent, it serves only a warning.
      if (found === undefined || !(error instanceof CommandError)) throw error
      return { agents: [] }
    })
    const { state, drained } = agents.find((agent) => agent.id === id) ?? {}
    if (drained || (state === undefined && found === undefined)) return
    if (state === 'unreachable')
      throw new CommandError(
        'AGENT_DISCONNECTED',
        `${name} is not drained: its agent is unreachable, so its tasks may still run`,
        `The drain goes on when the agent is back. If its host is off or lost for good: meseta agent gone ${id} --yes`,
      )
    if (state !== former && state === 'disconnected')
      note('warning: the agent is disconnected. Its tasks may run until it is back')
    former = state
  }
}

/** @throws CommandError CONFLICT if the agent is in service, or still draining */
export async function activateAgent(
  client: ClusterClient,
  id: string,
  name: string,
): Promise<void> {
  try {
    await client.master(ReactivateAgent, { reactivate_agent: { agent_id: { value: id } } })
  } catch (error) {
    if (codeOf(error) !== 'CONFLICT') throw error
    const agent = (await agentsOf(client, id)).find((each) => idOf(each) === id)
    const { message } = error as Error
    if (agent === undefined)
      throw new CommandError(
        'CONFLICT',
        message,
        `${name} does not answer, and a drain ends only when it is back. "meseta status" says what to check.`,
      )
    if (agent.drain_info?.state !== 'DRAINING') throw error
    // A repeated drain replaces the former one, so the line must keep its limit.
    const graceNs = agent.drain_info.config.max_grace_period?.nanoseconds
    const grace = graceNs === undefined ? '' : ` --grace ${Math.ceil(graceNs / 1e9)}s`
    throw new CommandError(
      'CONFLICT',
      message,
      `A drain cannot be cancelled. To activate ${name} when its tasks have ended: meseta agent drain ${id}${grace} --wait && meseta agent activate ${id}`,
    )
  }
}
