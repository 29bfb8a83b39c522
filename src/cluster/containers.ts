/**
 * Containers that operators started on agents, by their names. `backup.helper` is nested in
 * `backup`.
 */
import { containerIdOf } from '../../protocol/agent/container-names.ts'
import { WaitContainer } from '../../protocol/operator/containers.ts'
import type { ContainerId } from '../../protocol/v1/ids.ts'
import { commandError, usage } from '../base/command-error.ts'
import { agentsOf, findAgent, idOf } from './agents.ts'
import { agentsAtOnce, forEachAtOnce } from './at-once.ts'
import type { ClusterClient } from './connection.ts'
import { ignoreCodes } from './refusals.ts'

const waitMs = 2000

export interface ContainerRef {
  readonly agentId: string
  readonly container_id: ContainerId
  readonly name: string
}

/**
 * The agent for a new container.
 * @throws CommandError USAGE if there are several and none is named
 */
export async function agentFor(client: ClusterClient, given: string): Promise<string> {
  if (given !== '') return idOf(await findAgent(client, given))
  const agents = await agentsOf(client)
  const [only, ...more] = agents
  if (only === undefined) throw commandError('NOT_FOUND', { kind: 'agent', id: '' })
  if (more.length === 0) return idOf(only)
  const hosts = agents.slice(0, 5).map(({ agent_info }) => agent_info.hostname)
  throw usage('--agent: choose an agent', `Some agents: ${hosts.join(', ')}`)
}

/**
 * The location of a container, running or not.
 * @param agent host or id; empty: all agents are asked
 * @throws CommandError NOT_FOUND
 */
export async function findContainer(
  client: ClusterClient,
  name: string,
  agent: string,
): Promise<ContainerRef> {
  const agents =
    agent === '' ? (await agentsOf(client)).map(idOf) : [idOf(await findAgent(client, agent))]
  const found: ContainerRef[] = []
  await forEachAtOnce(agents, agentsAtOnce, async (agentId) => {
    const container_id = containerIdOf(name)
    const answer = await client
      .agent(agentId, WaitContainer, { wait_container: { container_id } })
      .catch(ignoreCodes('NOT_FOUND', 'INVALID_MESSAGE'))
    if (answer !== undefined) found.push({ agentId, container_id, name })
  })
  const [ref, ...more] = found
  if (ref === undefined) throw commandError('NOT_FOUND', { kind: 'container', id: name })
  if (more.length === 0) return ref
  throw usage(`--agent: several agents have a container ${name}`, 'Choose one of them.')
}

/** The end of a container: the exit code, or undefined if unknown, and the reason in words. */
export async function endOf(client: ClusterClient, { agentId, container_id }: ContainerRef) {
  for (;;) {
    const wait_container = { container_id, wait_ms: waitMs }
    const answer = await client.agent(agentId, WaitContainer, { wait_container })
    const { running, exit_status, message = '' } = answer.wait_container
    if (running) continue
    return { code: exit_status === undefined ? undefined : exit_status / 256, message }
  }
}
