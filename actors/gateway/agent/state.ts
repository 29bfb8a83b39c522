/**
 * An agent in Mesos' older format: its executors with their tasks, and the paths of their files.
 */

import type { AgentTasks } from '../../../protocol/operator/index.ts'
import {
  GetAgent,
  GetAgentState,
  GetContainers,
  GetFlags,
  GetMetrics,
  GetVersion,
} from '../../../protocol/operator/index.ts'
import type {
  ContainerState,
  ExecutorInfo,
  FrameworkInfo,
  Resource,
  Task,
} from '../../../protocol/v1/index.ts'
import { agentPid } from '../cluster/addresses.ts'
import { agentCaller } from '../cluster/ask-agent.ts'
import type { GatewayContext } from '../context.ts'
import { entryOf } from '../entry-of.ts'
import { ignoring } from '../http/responses.ts'
import { metricValues } from '../metrics/cluster-families.ts'
import {
  agentInfoObject,
  capabilityNames,
  fullReservations,
  reservations,
  resourceSums,
} from '../v0/agents.ts'
import { buildObject, flagsObject } from '../v0/state.ts'
import { executorInfoObject, roleOf, taskObject } from '../v0/tasks.ts'
import { seconds } from '../v0/times.ts'
import type { Document } from '../v1/documents.ts'
import { agentLog } from './log.ts'

export async function agentStateDocument(
  agent: string,
  context: GatewayContext,
): Promise<Document> {
  const ask = agentCaller(agent, context)
  // Only the master tells its capabilities, and its resources with reservations and volumes.
  const contents = await context.mirror.read().catch(() => undefined)
  const known = contents?.agents.get(agent)
  const [{ get_agent }, given, { get_version }, metrics, { get_state }, { get_containers }] =
    await Promise.all([
      ask(GetAgent, {}),
      ask(GetFlags, {}).catch(ignoring('DENIED')),
      ask(GetVersion, {}),
      ask(GetMetrics, {}).catch(ignoring('DENIED')),
      ask(GetAgentState, {}),
      ask(GetContainers, {}),
    ])
  const { agent_info: info = { hostname: '' }, drain_config } = get_agent
  const drainStart = get_agent.estimated_drain_start_time
  const total = known?.total_resources ?? info.resources
  const flags = flagsObject(given)
  const uptime = (metrics && metricValues(metrics).get('slave/uptime_secs')) ?? 0
  const executors = executorsOf({
    tasks: get_state.get_tasks,
    infos: get_state.get_executors.executors.map(({ executor_info }) => executor_info),
    containers: get_containers.containers,
    // Agents also accept paths without this part.
    sandboxes: flags.work_dir === undefined ? '' : `${flags.work_dir}/slaves/${agent}`,
  })
  const framework = ({ framework_info }: { framework_info: FrameworkInfo }) => {
    const own = executors.get(framework_info.id?.value ?? '') ?? []
    return {
      ...frameworkObject(framework_info),
      executors: own.filter(({ lives }) => lives).map(({ document }) => document),
      completed_executors: own.filter(({ lives }) => !lives).map(({ document }) => document),
    }
  }
  return {
    ...buildObject(get_version.version_info),
    start_time: Math.round(context.cluster.clock.now() / 1000 - uptime),
    ...agentInfoObject(info),
    pid: agentPid(info),
    capabilities: capabilityNames(known?.capabilities),
    ...(drain_config !== undefined && { drain_config }),
    ...(drainStart !== undefined && { estimated_drain_start_time_seconds: seconds(drainStart) }),
    resources: resourceSums(total),
    ...reservations(total),
    ...fullReservations(total),
    ...reservations(
      [...executors.values()].flat().flatMap(({ lives, resources }) => (lives ? resources : [])),
      '_allocated',
    ),
    resource_providers: [],
    master_hostname: context.address().hostname,
    external_log_file: agentLog,
    flags,
    frameworks: get_state.get_frameworks.frameworks.map(framework),
    completed_frameworks: get_state.get_frameworks.completed_frameworks.map(framework),
  }
}

function frameworkObject(info: FrameworkInfo): Document {
  const { id, name, user, failover_timeout = 0, checkpoint = false, hostname = '' } = info
  const { principal, roles, role = '*' } = info
  return {
    id: id?.value ?? '',
    name,
    user,
    failover_timeout,
    checkpoint,
    hostname,
    ...(principal !== undefined && { principal }),
    ...(roles === undefined ? { role } : { roles }),
  }
}

interface Executor {
  readonly lives: boolean
  readonly resources: readonly Resource[]
  readonly document: Document
}

/** By framework. A plain command is its own executor, whose id is the task's. */
function executorsOf(sources: {
  readonly tasks: AgentTasks
  readonly infos: readonly ExecutorInfo[]
  readonly containers: readonly ContainerState[]
  readonly sandboxes: string
}): Map<string, Executor[]> {
  const { tasks, infos, containers, sandboxes } = sources
  const found = new Map<string, Run>()
  const runOf = (framework: string, executor: string, container: string) =>
    entryOf(found, container, () => ({ framework, executor, container, ...noTasks() }))
  const running = new Map<string, string>()
  for (const { framework_id, executor_id, container_id } of containers) {
    const framework = framework_id?.value ?? ''
    const executor = executor_id?.value ?? ''
    running.set(`${framework}\n${executor}`, container_id.value)
    runOf(framework, executor, container_id.value)
  }
  const lists = {
    tasks: tasks.launched_tasks,
    queued_tasks: [...tasks.pending_tasks, ...tasks.queued_tasks],
    completed_tasks: [...tasks.terminated_tasks, ...tasks.completed_tasks],
  }
  for (const [list, each] of Object.entries(lists) as Array<[keyof typeof lists, Task[]]>) {
    for (const task of each) {
      const framework = task.framework_id.value
      const executor = task.executor_id?.value ?? task.task_id.value
      const container = containerOf(task) ?? running.get(`${framework}\n${executor}`)
      if (container !== undefined) runOf(framework, executor, container)[list].push(task)
    }
  }
  const frameworks = new Map<string, Executor[]>()
  for (const run of found.values()) {
    const { framework, executor, container } = run
    const info = infos.find(
      (each) => each.executor_id.value === executor && each.framework_id?.value === framework,
    )
    const known = entryOf(frameworks, framework, () => [])
    const lives = running.get(`${framework}\n${executor}`) === container
    const own = [
      ...(info?.resources ?? []),
      ...[...run.tasks, ...run.queued_tasks].flatMap(({ resources = [] }) => resources),
    ]
    const [task] = [...run.tasks, ...run.queued_tasks, ...run.completed_tasks]
    known.push({
      resources: own,
      lives,
      document: {
        ...(info === undefined ? {} : executorInfoObject(info)),
        id: executor,
        ...(info === undefined && task?.executor_id === undefined
          ? commandExecutor(executor)
          : { name: info?.name ?? '', source: info?.source ?? '' }),
        role: roleOf([...own, ...(task?.resources ?? [])]) ?? '*',
        container,
        directory: `${sandboxes}/frameworks/${framework}/executors/${executor}/runs/${container}`,
        resources: resourceSums(own),
        tasks: run.tasks.map(taskObject),
        queued_tasks: run.queued_tasks.map(taskObject),
        completed_tasks: run.completed_tasks.map(taskObject),
      },
    })
  }
  return frameworks
}

/** Mesos' name for the executor of a plain command whose description is gone. */
function commandExecutor(task: string) {
  return { name: `Command Executor (Task: ${task})`, source: task }
}

interface Run extends ReturnType<typeof noTasks> {
  readonly framework: string
  readonly executor: string
  readonly container: string
}

function noTasks(): Record<'tasks' | 'queued_tasks' | 'completed_tasks', Task[]> {
  return { tasks: [], queued_tasks: [], completed_tasks: [] }
}

/** The container of a task's executor. The tasks of a group have their own inside it. */
function containerOf({ statuses = [] }: Task): string | undefined {
  let id = statuses.findLast(({ container_status }) => container_status?.container_id !== undefined)
    ?.container_status?.container_id
  while (id?.parent !== undefined) id = id.parent
  return id?.value
}
