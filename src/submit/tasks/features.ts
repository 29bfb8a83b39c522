/** Which agents have the features that a `run` needs, so that it waits for one of them. */
import { GetAgents } from '../../../protocol/operator/index.ts'
import { agentFeatures } from '../../../protocol/v1/agent.ts'
import type { AgentState } from '../../../protocol/v1/state.ts'
import { CommandError } from '../../base/command-error.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { imageSource } from '../../containers/images/index.ts'
import { isHostVolume } from './container.ts'
import { mountIn } from './mounts.ts'
import type { RunOptions } from './options.ts'

type Feature = keyof typeof agentFeatures
type Options = Pick<RunOptions, 'image' | 'net' | 'limit' | 'volume'> &
  Partial<Pick<RunOptions, 'mount' | 'cap_add' | 'cap_drop'>>

export function featuresWanted({
  image,
  net,
  limit,
  volume,
  mount = [],
  cap_add = [],
  cap_drop = [],
}: Options): Feature[] {
  const names = [image, ...mount.map((text) => mountIn(text).source)].filter((name) => name !== '')
  const sources = names.map(imageSource)
  const isApart = (text: string) =>
    text.endsWith(':ro') || (isHostVolume(text) && image === '' && text.includes(':/'))
  const wanted: Record<Feature, boolean> = {
    cpus: limit.some((text) => /\bcpus\b/.test(text)),
    mem: limit.some((text) => /\bmem\b/.test(text)),
    pids: limit.some((text) => /\bpids\b/.test(text)),
    mounts: volume.some(isApart),
    images: sources.length > 0,
    registry: sources.some((source) => source.ok && source.value.isRemote),
    network: net === 'none',
    docker: false,
    names: false,
    capabilities: image === '' && cap_add.length + cap_drop.length > 0,
    bridge: !['', 'host', 'none'].includes(net),
  }
  return (Object.keys(wanted) as Feature[]).filter((name) => wanted[name])
}

/**
 * `images: it does not run as root`, or undefined. An agent that does not report its features may
 * have all.
 */
export function missingFeature(
  { agent_info }: AgentState,
  wanted: readonly Feature[],
): string | undefined {
  for (const { name, missing } of agent_info.features ?? []) {
    if (missing !== undefined && wanted.includes(name as Feature))
      return `${agentFeatures[name as Feature]}: ${missing}`
  }
  return undefined
}

/**
 * Ids of the agents that would refuse such a task.
 * @throws CommandError NOT_FOUND if all of them would
 */
export async function unableAgents(client: ClusterClient, options: Options): Promise<Set<string>> {
  const wanted = featuresWanted(options)
  if (wanted.length === 0) return new Set()
  const { agents, recovered_agents } = (await client.master(GetAgents)).get_agents
  const lacks = agents.flatMap((agent) => {
    const lack = missingFeature(agent, wanted)
    return lack === undefined ? [] : [{ id: agent.agent_info.id?.value ?? '', lack }]
  })
  if (lacks.length > 0 && lacks.length === agents.length && recovered_agents.length === 0) {
    const reasons = [...new Set(lacks.map(({ lack }) => lack))]
    throw new CommandError('NOT_FOUND', 'no agent can do that', reasons.join('\n  '))
  }
  return new Set(lacks.map(({ id }) => id))
}
