/**
 * Checks tasks before their launch, with the rules of Mesos in the same order. A problem is a sentence that names the
 * field, and becomes the message of TASK_ERROR.
 */

import {
  type ExecutorInfo,
  idProblem,
  type Resource,
  type TaskInfo,
} from '../../../protocol/v1/index.ts'
import { isCatchable } from '../../../src/containers/signals.ts'
import {
  checkClaim,
  checkExecutorResources,
  checkLimits,
  checkTaskResources,
  executorMinimumFault,
  formatFault,
  none,
  type Resources,
  transform,
  withoutAllocation,
  withReservations,
} from '../../../src/resources/index.ts'
import { oncePerDocument } from '../books/interning.ts'
import {
  checkProblem,
  containerProblem,
  healthCheckProblem,
  type Problem,
} from './check-validation.ts'
import { commandProblem } from './command-validation.ts'
import { isSameExecutor } from './same-executor.ts'

/** The context for checks of a task: its offers, agent and framework. */
export interface LaunchContext {
  readonly agentId: string
  readonly frameworkId: string
  /** The role of the offers. */
  readonly role: string
  /** Whether an active or unreachable task of the framework has this id. */
  readonly isTaken: (taskId: string) => boolean
  /** The running executor of the framework on the agent with this id. */
  readonly runningExecutor: (executorId: string) => ExecutorInfo | undefined
  /** Whether the agent supports `limits`. */
  readonly supportsLimits: boolean
}

/** The resources of the offers that a valid launch uses, without allocation. */
export interface Claimed {
  readonly tasks: readonly Resources[]
  /** Empty without an executor, or if it is already running. */
  readonly executor: Resources
}

export type Verdict =
  | { readonly ok: true; readonly claimed: Claimed }
  | { readonly ok: false; readonly problem: string }

/** Checks one task of LAUNCH, after `normaliseTask`, against the remaining offered resources. */
export function validateTask(
  task: TaskInfo,
  context: LaunchContext,
  remaining: Resources,
): Verdict {
  const problem = taskProblem(task, context, false) ?? ownExecutorProblem(task, context)
  if (problem !== undefined) return { ok: false, problem }
  return validateResourceUse([task], task.executor, false, context, remaining)
}

/** Checks all tasks of LAUNCH_GROUP together. */
export function validateTaskGroup(
  executor: ExecutorInfo,
  tasks: readonly TaskInfo[],
  context: LaunchContext,
  remaining: Resources,
): Verdict {
  const problem = groupProblem(executor, tasks, context)
  if (problem !== undefined) return { ok: false, problem }
  return validateResourceUse(tasks, executor, true, context, remaining)
}

/** Fills in optional fields. */
export function normaliseTask(task: TaskInfo, { role, frameworkId }: LaunchContext): TaskInfo {
  const { health_check, executor } = task
  return {
    ...task,
    resources: (withReservations(task).resources ?? []).map((each) => allocated(each, role)),
    ...(health_check !== undefined && { health_check: withType(health_check) }),
    ...(executor !== undefined && { executor: normaliseExecutor(executor, role, frameworkId) }),
  }
}

export function normaliseExecutor(
  executor: ExecutorInfo,
  role: string,
  frameworkId: string,
): ExecutorInfo {
  return {
    ...executor,
    framework_id: executor.framework_id ?? { value: frameworkId },
    resources: (executor.resources ?? []).map((resource) => allocated(resource, role)),
  }
}

function allocated(resource: Resource, role: string): Resource {
  if (resource.allocation_info?.role !== undefined) return resource
  return { ...resource, allocation_info: { role } }
}

function withType(check: NonNullable<TaskInfo['health_check']>) {
  if (check.type !== undefined) return check
  if ((check.command === undefined) === (check.http === undefined)) return check
  return { ...check, type: check.http === undefined ? ('COMMAND' as const) : ('HTTP' as const) }
}

function taskProblem(task: TaskInfo, context: LaunchContext, inGroup: boolean): Problem {
  const { task_id, agent_id, kill_policy, max_completion_time, check, health_check } = task
  const id = idProblem(task_id.value)
  if (id !== undefined) return `task_id.value: ${id}`
  if (context.isTaken(task_id.value)) return `task_id.value: '${task_id.value}' is already in use`
  if (agent_id.value !== context.agentId) {
    return `agent_id.value: must be the agent of the offer, ${context.agentId}`
  }
  if ((kill_policy?.grace_period?.nanoseconds ?? 0) < 0) {
    return 'kill_policy.grace_period: must not be negative'
  }
  if ((max_completion_time?.nanoseconds ?? 0) < 0) {
    return 'max_completion_time: must not be negative'
  }
  return (
    warningProblem(task) ??
    (check && checkProblem(check, 'check')) ??
    (health_check && healthCheckProblem(health_check, 'health_check')) ??
    commandProblem(task.command, task.container, 'command') ??
    containerProblem(task.container, 'container') ??
    limitsProblem(task, context, inGroup)
  )
}

function warningProblem(task: TaskInfo): Problem {
  const { time_warning, max_completion_time, container } = task
  if (time_warning === undefined) return undefined
  if (max_completion_time === undefined) return 'time_warning: needs max_completion_time'
  if (!isCatchable(time_warning.signal))
    return 'time_warning.signal: must be a signal that a program can handle'
  if (time_warning.before.nanoseconds <= 0) return 'time_warning.before: must be more than 0'
  return container?.type === 'DOCKER' ? 'time_warning: needs a container of type MESOS' : undefined
}

function limitsProblem(task: TaskInfo, context: LaunchContext, inGroup: boolean): Problem {
  if (task.limits === undefined) return undefined
  const requested = checkTaskResources(task.resources ?? [])
  if (!requested.ok) return formatFault(requested.error)
  const limits = Object.fromEntries(
    Object.entries(task.limits).map(([name, { value }]) => [name, { value: Number(value) }]),
  )
  const sharesCgroups = inGroup && sharing(task)
  const fault = checkLimits(limits, requested.value, {
    supported: context.supportsLimits,
    sharesCgroups,
  })
  return fault && formatFault(fault)
}

/** A task of LAUNCH has either a command or an executor. */
function ownExecutorProblem(task: TaskInfo, context: LaunchContext): Problem {
  const { command, executor, container } = task
  if (task.lifecycle !== undefined) return 'lifecycle: must not be set outside a task group'
  if ((command === undefined) === (executor === undefined)) {
    return 'must have exactly one of command and executor'
  }
  if (container?.linux_info?.share_cgroups === false) {
    return 'container.linux_info.share_cgroups: must not be false outside a task group'
  }
  if (executor === undefined) {
    return command?.value === undefined && command?.shell !== false
      ? 'command.value: is missing'
      : undefined
  }
  if (executor.type === 'DEFAULT') return 'executor.type: must be CUSTOM or unset'
  return executorProblem(executor, context)
}

function executorProblem(executor: ExecutorInfo, context: LaunchContext): Problem {
  const { executor_id, type, command, container, shutdown_grace_period, framework_id } = executor
  const running = context.runningExecutor(executor_id.value)
  // It was checked at its start, and has lost the values of its secrets since.
  if (executor === running) return undefined
  const id = idProblem(executor_id.value)
  if (id !== undefined) return `executor.executor_id.value: ${id}`
  if (type === 'DEFAULT') {
    if (command !== undefined) return 'executor.command: must not be set for DEFAULT'
    if (container !== undefined && container.type !== 'MESOS') {
      return 'executor.container.type: must be MESOS for DEFAULT'
    }
    if (container?.mesos?.image !== undefined) {
      return 'executor.container.mesos.image: must not be set for DEFAULT'
    }
  } else if (command === undefined) return 'executor.command: is missing'
  if ((shutdown_grace_period?.nanoseconds ?? 0) < 0) {
    return 'executor.shutdown_grace_period: must not be negative'
  }
  if (framework_id?.value !== context.frameworkId) {
    return `executor.framework_id: must be ${context.frameworkId}`
  }
  if (container?.linux_info?.share_cgroups === true) {
    return 'executor.container.linux_info.share_cgroups: must not be true'
  }
  if (running && !isSameExecutor(running, executor)) {
    return `executor: differs from the running executor '${executor_id.value}' on the agent`
  }
  return (
    commandProblem(command, container, 'executor.command') ??
    containerProblem(container, 'executor.container')
  )
}

function groupProblem(
  executor: ExecutorInfo,
  tasks: readonly TaskInfo[],
  context: LaunchContext,
): Problem {
  if (tasks.length === 0) return 'task_group.tasks: must not be empty'
  const ids = new Set(tasks.map(({ task_id }) => task_id.value))
  if (ids.size < tasks.length) return 'task_group.tasks: must not have duplicate task ids'
  if (executor.type === undefined || executor.type === 'UNKNOWN') {
    return 'executor.type: must be DEFAULT or CUSTOM'
  }
  if (executor.container?.type === 'DOCKER') return 'executor.container.type: must not be DOCKER'
  for (const task of tasks) {
    const problem = memberProblem(task, executor, context)
    if (problem !== undefined) return `task '${task.task_id.value}': ${problem}`
  }
  if (new Set(tasks.map(sharing)).size > 1) {
    return 'container.linux_info.share_cgroups: must be the same for all tasks of a group'
  }
  return orderProblem(executor, tasks, context) ?? executorProblem(executor, context)
}

function orderProblem(
  { type, executor_id }: ExecutorInfo,
  tasks: readonly TaskInfo[],
  context: LaunchContext,
): Problem {
  const main = tasks.filter(({ lifecycle }) => lifecycle === undefined)
  if (main.length === tasks.length) return undefined
  if (main.length !== 1 || main[0] !== tasks.at(-1))
    return 'task_group.tasks: all but the last must have a lifecycle, or none'
  return type !== 'DEFAULT' || context.runningExecutor(executor_id.value) !== undefined
    ? 'executor: must be a new one of the type DEFAULT for tasks with a lifecycle'
    : undefined
}

function memberProblem(task: TaskInfo, executor: ExecutorInfo, context: LaunchContext): Problem {
  const { container, health_check } = task
  if (task.executor !== undefined && !isSameExecutor(task.executor, executor)) {
    return 'executor: must be the same as for the group'
  }
  if (container?.type === 'DOCKER') return 'container.type: must not be DOCKER in a group'
  const overNetwork = health_check?.type === 'HTTP' || health_check?.type === 'TCP'
  if (overNetwork && (container?.network_infos?.length ?? 0) > 0) {
    return 'container.network_infos: cannot be combined with a network health check'
  }
  return taskProblem(task, context, true)
}

/** Whether a task of a group shares the cgroups of its executor, which is the default. */
function sharing({ container }: TaskInfo): boolean {
  return container?.linux_info?.share_cgroups ?? true
}

/** What follows from a task's resources alone. */
const examined = oncePerDocument((resources: readonly Resource[]) => {
  const checked = checkTaskResources(resources)
  return { checked, claim: checked.ok ? transform(checked.value, withoutAllocation) : none }
})

/** Checks the resources of tasks and executor, and that the offers contain them. */
function validateResourceUse(
  tasks: readonly TaskInfo[],
  executor: ExecutorInfo | undefined,
  isGroup: boolean,
  context: LaunchContext,
  remaining: Resources,
): Verdict {
  const claims: Resources[] = []
  for (const { resources = [] } of tasks) {
    const { checked, claim } = examined(resources)
    if (!checked.ok) return { ok: false, problem: formatFault(checked.error) }
    const roleProblem = foreignRoleProblem(checked.value, context.role)
    if (roleProblem !== undefined) return { ok: false, problem: roleProblem }
    claims.push(claim)
  }
  let executorResources = none
  if (executor !== undefined) {
    const checked = checkExecutorResources(executor.resources ?? [], isGroup)
    if (!checked.ok) return { ok: false, problem: formatFault(checked.error) }
    const tooSmall = isGroup ? executorMinimumFault(checked.value, true) : undefined
    if (tooSmall !== undefined) return { ok: false, problem: formatFault(tooSmall) }
    const roleProblem = foreignRoleProblem(checked.value, context.role)
    if (roleProblem !== undefined) return { ok: false, problem: roleProblem }
    executorResources = transform(checked.value, withoutAllocation)
  }
  const runs =
    executor !== undefined && context.runningExecutor(executor.executor_id.value) !== undefined
  const claim = {
    tasks: claims,
    ...(executor !== undefined && { executor: executorResources }),
    executorRunning: runs,
  }
  const fault = checkClaim(claim, remaining, 'resources')
  if (fault !== undefined) return { ok: false, problem: formatFault(fault) }
  return { ok: true, claimed: { tasks: claims, executor: runs ? none : executorResources } }
}

function foreignRoleProblem(resources: Resources, role: string): Problem {
  const other = resources.find(({ allocation_info }) => allocation_info?.role !== role)
  if (other === undefined) return undefined
  return `resources: are allocated to role '${other.allocation_info?.role}', but the offers to '${role}'`
}
