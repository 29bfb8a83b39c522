/** The present and former tasks of a service, whose output can be read. */
import { GetSandboxes, GetTasks } from '../../protocol/operator/index.ts'
import { idPrefixOf } from '../../protocol/work/names.ts'
import { idOf, visibleAgents } from '../cluster/agents.ts'
import { agentsAtOnce, forEachAtOnce } from '../cluster/at-once.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import { ignoreRefusal } from '../cluster/refusals.ts'
import { describeService, listInstances } from './client.ts'
import { frameworksOf } from './sandboxes.ts'
import type { ListedTask } from './task-output.ts'

export interface ServiceTask extends ListedTask {
  readonly index: number
  readonly hasFailed?: boolean
  readonly failed_part?: string | undefined
}

/** The recent failures, oldest first, then the completed instances, and then the live ones. */
export async function tasksOfService(client: ClusterClient, name: string): Promise<ServiceTask[]> {
  // In this order, so that a task that ends in between is not missed.
  const instances = await listInstances(client, name)
  const { failures = [], completed = [] } = await describeService(client, name)
  const ended = new Set([...failures, ...completed].map(({ task_id }) => task_id))
  return [
    ...failures.map((task) => ({ ...task, isLive: false, hasFailed: true })),
    ...completed.map((task) => ({ ...task, isLive: false })),
    ...instances
      .filter(({ task_id }) => !ended.has(task_id))
      .map((task) => ({ ...task, isLive: true })),
  ]
}

/**
 * All tasks of a service that have left a sandbox, oldest first. The scheduler does not record those
 * that it has replaced, and a master forgets them when it restarts, so the agents are asked.
 * @param given as `resolveWorkload` returns it
 */
export async function keptTasks(client: ClusterClient, given: string): Promise<ServiceTask[]> {
  const { name } = (await describeService(client, given)).service
  const prefix = `${idPrefixOf(name)}-`
  const found = new Map<string, ServiceTask & { readonly since: number }>()
  const add = (task_id: string, agent_id: string, hostname: string, since: number) => {
    const rest = task_id.startsWith(prefix) ? task_id.slice(prefix.length) : ''
    const [, index] = /^(\d+)-[0-9a-f]{8}$/.exec(rest) ?? []
    if (index === undefined) return
    found.set(task_id, { task_id, agent_id, hostname, index: Number(index), isLive: false, since })
  }
  const get_sandboxes = { framework_ids: [...(await frameworksOf(client))], prefix }
  const answered = new Set<string>()
  await forEachAtOnce(await visibleAgents(client), agentsAtOnce, async (agent) => {
    const id = idOf(agent)
    const answer = await client.agent(id, GetSandboxes, { get_sandboxes }).catch(ignoreRefusal)
    if (answer === undefined) return
    answered.add(id)
    for (const { executor_id, created } of answer.get_sandboxes.sandboxes)
      add(executor_id, id, agent.agent_info.hostname, created)
  })
  // For agents that are away.
  const { completed_tasks } = (await client.master(GetTasks)).get_tasks
  for (const { task_id, agent_id, statuses } of completed_tasks)
    if (!answered.has(agent_id.value))
      add(task_id.value, agent_id.value, agent_id.value, statuses?.[0]?.timestamp ?? 0)
  return [...found.values()].sort((a, b) => a.since - b.since)
}
