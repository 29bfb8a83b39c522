/** Cpu and memory usage of containers, as reported by their agents. */
import { GetContainers } from '../../protocol/operator/index.ts'
import type { ContainerState } from '../../protocol/v1/state.ts'
import { mebibyte } from '../base/bytes.ts'
import { agentsAtOnce, forEachAtOnce } from './at-once.ts'
import type { ClusterClient } from './connection.ts'
import { ignoreRefusal } from './refusals.ts'

export interface ContainerUsage {
  readonly agentId: string
  readonly frameworkId: string
  /** A plain command is its own executor, so this is then the id of the task. */
  readonly executorId: string
  /** Average cpus since the previous sample; undefined if the agent does not know. */
  readonly cpus: number | undefined
  readonly cpusLimit: number
  readonly memoryMb: number | undefined
  readonly memoryLimitMb: number
  readonly processes: number | undefined
}

/** Samples the containers of some agents. Each sample reports the usage since the previous one. */
export class UsageReader {
  readonly #client: ClusterClient
  #before = new Map<string, ContainerState>()

  constructor(client: ClusterClient) {
    this.#client = client
  }

  /** Agents that do not answer are left out. */
  async look(agentIds: readonly string[]): Promise<ContainerUsage[]> {
    const now = new Map<string, ContainerState>()
    const found: ContainerUsage[] = []
    await forEachAtOnce(agentIds, agentsAtOnce, async (id) => {
      const answer = await this.#client.agent(id, GetContainers).catch(ignoreRefusal)
      for (const container of answer?.get_containers.containers ?? []) {
        const key = `${id} ${container.container_id.value}`
        now.set(key, container)
        found.push(usageOf(id, container, this.#before.get(key)))
      }
    })
    this.#before = now
    return found
  }
}

function usageOf(
  agentId: string,
  { framework_id, executor_id, resource_statistics: now }: ContainerState,
  before: ContainerState | undefined,
): ContainerUsage {
  const seconds = (now?.timestamp ?? 0) - (before?.resource_statistics?.timestamp ?? 0)
  const used = secondsOf(now)
  const had = secondsOf(before?.resource_statistics)
  return {
    agentId,
    frameworkId: framework_id?.value ?? '',
    executorId: executor_id?.value ?? '',
    cpus:
      used === undefined || had === undefined || seconds <= 0
        ? undefined
        : Math.max(0, used - had) / seconds,
    cpusLimit: now?.cpus_limit ?? 0,
    memoryMb: now?.mem_rss_bytes === undefined ? undefined : now.mem_rss_bytes / mebibyte,
    memoryLimitMb: (now?.mem_limit_bytes ?? 0) / mebibyte,
    processes: now?.processes,
  }
}

/** Cpu time since the start. */
function secondsOf(statistics: ContainerState['resource_statistics']): number | undefined {
  const { cpus_user_time_secs: user, cpus_system_time_secs: system } = statistics ?? {}
  return user === undefined ? undefined : user + (system ?? 0)
}
