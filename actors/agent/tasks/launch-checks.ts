/**
 * Decides whether a launch is refused. Pure decisions on data. Unsupported features are refused
 * with an explanation, instead of running the task without them.
 */

import { isDeepStrictEqual } from 'node:util'
import type { RunTasks } from '../../../protocol/agent/index.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import { clipped, excessText, ORDINARY_BYTES, sizeLimits, sizeOf } from '../../../protocol/sizes.ts'
import type { ExecutorInfo } from '../../../protocol/v1/command.ts'
import type { ContainerInfo } from '../../../protocol/v1/container.ts'
import { idProblem } from '../../../protocol/v1/ids.ts'
import type { TaskStatus } from '../../../protocol/v1/status.ts'
import type { TaskInfo } from '../../../protocol/v1/task.ts'
import { withoutInput } from '../../../src/containers/exec/input.ts'
import {
  type ContainerConfig,
  containerProblem,
  mappedPortProblem,
  sharedNetworkProblem,
  teamConfigOf,
} from '../../containers/index.ts'
import { hasRoomFor } from '../books.ts'
import { executorPath, frameworkPath } from '../disk/paths.ts'
import { isEnding } from '../phases.ts'
import { unknownResources } from '../resources/ledger.ts'
import { containerPathProblem } from '../resources/volumes.ts'
import {
  type AgentState,
  agentId,
  type Executor,
  executorsOf,
  type Framework,
  tasksMax,
} from '../state.ts'
import { forFramework } from './outcomes.ts'
import { formerMemberProblem, teamSettingsOf, teamUserProblem } from './teams.ts'

export type Launch = Payload<typeof RunTasks>

/** The status that a task gets instead of a launch. */
export type Refusal = Pick<TaskStatus, 'state' | 'reason' | 'message'>

/**
 * Why the agent ignores the launch without a status update, or undefined. The master then learns of
 * it by reconciliation (rows 2, 3).
 */
export function reasonToIgnore(state: AgentState, launch: Launch): string | undefined {
  const framework = state.frameworks.get(launch.framework_info.id?.value ?? '')
  if (launch.framework_info.id === undefined) return 'the framework id is missing'
  if (state.stop === 'CLOSING') return 'the agent is stopping'
  const id = agentId(state)
  if (launch.tasks.some(({ agent_id }) => agent_id.value !== id)) return 'it is for another agent'
  if (new Set(launch.tasks.map(({ task_id }) => task_id.value)).size < launch.tasks.length)
    return 'two of its tasks have the same id'
  if (framework?.terminating) return undefined
  // Never twice, since a broker's messages might be repeated.
  if (launch.tasks.some(({ task_id }) => framework?.tasks.has(task_id.value))) {
    return 'a task with this id already exists'
  }
  return undefined
}

/** Why a task is refused; undefined if it is not. In a group the first refusal applies to all. */
export function refusalOf(
  state: AgentState,
  framework: Framework | undefined,
  launch: Launch,
  task: TaskInfo,
): Refusal | undefined {
  const drop = (reason: NonNullable<TaskStatus['reason']>, message: string): Refusal => ({
    state: forFramework(launch.framework_info, 'TASK_DROPPED'),
    reason,
    message,
  })
  const invalid = (message: string): Refusal => ({
    state: 'TASK_ERROR',
    reason: launch.group ? 'REASON_TASK_GROUP_INVALID' : 'REASON_TASK_INVALID',
    message: clipped(message),
  })
  const { executor } = launch
  const executorId = executor?.executor_id.value ?? task.task_id.value
  const problem = idProblem(task.task_id.value) ?? idProblem(executorId)
  if (problem !== undefined) return invalid(`the id of the task or its executor ${problem}`)
  if (state.drain !== undefined) return drop('REASON_AGENT_DRAINING', 'the agent is draining')
  if (state.stop !== undefined) return drop('REASON_AGENT_DRAINING', 'the agent is stopping')
  if (framework?.terminating) {
    return drop('REASON_EXECUTOR_TERMINATED', "the framework's former tasks are ending; try again")
  }
  if (!hasRoomFor(state, task)) {
    return drop('REASON_GC_ERROR', `the agent is at its limit of ${tasksMax} tasks`)
  }
  const ids = {
    agent: agentId(state),
    framework: launch.framework_info.id?.value ?? '',
    executor: executorId,
    container: '',
  }
  const { work_dir } = state.options
  if ([executorPath, frameworkPath].some((pathOf) => state.removing.has(pathOf(work_dir, ids)))) {
    return drop('REASON_GC_ERROR', 'old sandboxes of this executor are being removed; try again')
  }
  const known = framework?.executors.get(executorId)
  const missing = unsupported(state, launch, task, known)
  if (missing !== undefined) return invalid(missing)
  const unknown =
    unknownResources(state.ledger, task.resources) ??
    unknownResources(state.ledger, executor?.resources)
  if (unknown !== undefined) {
    return drop('REASON_RESOURCES_UNKNOWN', `the agent does not have ${unknown}`)
  }
  if (executor === undefined) {
    return known && drop('REASON_TASK_INVALID', `the executor ${executorId} is already running`)
  }
  if (known === undefined) {
    return launch.launch_executor
      ? undefined
      : drop('REASON_EXECUTOR_TERMINATED', `the executor ${executorId} is not running`)
  }
  if (launch.launch_executor) {
    return drop('REASON_EXECUTOR_TERMINATED', `the executor ${executorId} is already running`)
  }
  return isEnding(known)
    ? drop('REASON_EXECUTOR_TERMINATED', `the executor ${executorId} is terminating`)
    : undefined
}

/** Refuses all tasks of a launch if the agent could no longer report their resources to a master. */
export function capacityRefusal(state: AgentState, launch: Launch): Refusal | undefined {
  const sizes = [...launch.tasks, launch.executor].map((each) => sizeOf(each?.resources))
  if (sizes.every((size) => size < ORDINARY_BYTES)) return undefined
  let total = sizes.reduce((sum, size) => sum + size)
  for (const { info, tasks } of executorsOf(state)) {
    total += sizeOf(info.resources)
    for (const task of tasks.values()) total += sizeOf(task.info.resources)
  }
  if (total <= sizeLimits.agentResources) return undefined
  return {
    state: forFramework(launch.framework_info, 'TASK_DROPPED'),
    reason: launch.group ? 'REASON_TASK_GROUP_INVALID' : 'REASON_TASK_INVALID',
    message: `the resources of the agent's tasks would have ${excessText(total, sizeLimits.agentResources)}`,
  }
}

/** Features of a task that this agent does not support. */
function unsupported(
  { support, access: { acls }, options }: AgentState,
  launch: Launch,
  task: TaskInfo,
  running: Executor | undefined,
): string | undefined {
  const { executor, group, framework_info: framework } = launch
  const tasks = executor === undefined ? [task] : launch.tasks
  const teams = running === undefined ? teamSettingsOf(acls, { ...launch, tasks }) : running.teams
  const own = executor === undefined || executor.type === 'DEFAULT' ? task : executor
  const ofTeam = teamConfigOf({
    ...own,
    command: own.command,
    framework,
    switchUser: options.switch_user,
    teams,
  })
  const all = [...tasks, executor].flatMap((each) => each?.resources ?? [])
  const user = own.command?.user || framework.user
  const forbidden =
    teamUserProblem(acls, teams, user) ??
    formerMemberProblem(acls, teams?.team, user) ??
    (ofTeam.confinement && running === undefined
      ? mappedPortProblem(executor?.container, all)
      : undefined) ??
    (ofTeam.confinement && mappedPortProblem(task.container, all))
  if (forbidden !== undefined) return forbidden
  if (executor?.type === 'DEFAULT') return unsupportedMember(executor, task, ofTeam, support)
  if (executor === undefined && group) return 'a group of tasks needs an executor'
  if (executor === undefined && task.command === undefined)
    return 'the task has neither a command nor an executor'
  if (executor !== undefined && executor.command === undefined) {
    return 'a custom executor needs a command'
  }
  if (executor !== undefined && Object.keys(task.limits ?? {}).length > 0)
    return 'limits beyond requests are for tasks without an executor'
  const { command, resources = [] } = executor ?? task
  const container = executor === undefined ? withoutInput(task.container) : executor.container
  return (
    containerProblem({ command, container, resources, limits: task.limits, ...ofTeam }, support) ??
    containerPathProblem(task.resources, hasImage(container)) ??
    containerPathProblem(executor?.resources, hasImage(container))
  )
}

export function hasImage(container: ContainerInfo | undefined): boolean {
  return container?.type === 'DOCKER' || container?.mesos?.image !== undefined
}

/** Fields of its container that a group uses, or that do not reach the group's tasks in Mesos either. */
const ofDefaultExecutor = 'type network_infos linux_info rlimit_info tty_info mesos docker'.split(
  ' ',
)

/** The same for a task in a group of the default executor. */
function unsupportedMember(
  { container: shared, resources }: ExecutorInfo,
  { command, container, resources: own = [], limits }: TaskInfo,
  ofTeam: Pick<ContainerConfig, 'confinement' | 'builtInUser'>,
  support: AgentState['support'],
): string | undefined {
  if (command === undefined) return 'the task has no command'
  const [first] =
    Object.entries(shared ?? {}).find(
      ([name, value]) => !ofDefaultExecutor.includes(name) && !isDeepStrictEqual(value, []),
    ) ?? []
  if (first !== undefined)
    return `this agent does not support executor.container.${first} for a group; give it to its tasks`
  // Directories of the executor are always available.
  const isOwn = ({ source }: NonNullable<ContainerInfo['volumes']>[number]) =>
    source?.sandbox_path?.type !== 'PARENT'
  const rest = container && {
    ...withoutInput(container),
    type: container.type,
    volumes: (container.volumes ?? []).filter(isOwn),
  }
  return (
    (shared && sharedNetworkProblem(shared, support)) ??
    containerProblem({ command, container: rest, resources: own, limits, ...ofTeam }, support) ??
    containerPathProblem(own, hasImage(container)) ??
    containerPathProblem(resources)
  )
}
