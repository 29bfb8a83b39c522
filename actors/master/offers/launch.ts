/** LAUNCH and LAUNCH_GROUP: checks tasks, adds them to the books and sends them to their agent. */

import { RunTasks } from '../../../protocol/agent/index.ts'
import { clipped, excessText, sizeLimits, sizeOf } from '../../../protocol/sizes.ts'
import type {
  ExecutorInfo,
  FrameworkInfo,
  OfferOperation,
  Task,
  TaskInfo,
  TaskStatusReason,
} from '../../../protocol/v1/index.ts'
import { seal } from '../../../src/security/secrets/index.ts'
import { sendStatus } from '../books/events.ts'
import { addExecutor, hasExecutor } from '../books/executors.ts'
import { listFailedOperation } from '../books/failed-operations.ts'
import { oncePerDocument } from '../books/interning.ts'
import type { Framework } from '../books/state.ts'
import { masterStatus, stateForFramework } from '../books/statuses.ts'
import { addTask, countRefusal } from '../books/tasks.ts'
import { repeatAcknowledgement } from '../tasks/statuses.ts'
import { type Acceptance, availableTo, use } from './accept-state.ts'
import { resolveExecutor } from './reused-executor.ts'
import {
  type Claimed,
  type LaunchContext,
  normaliseExecutor,
  normaliseTask,
  validateTask,
  validateTaskGroup,
} from './task-validation.ts'

/**
 * Refuses invalid tasks individually. Command tasks are sent together, others with their executor.
 */
export function launch(acceptance: Acceptance, { id, launch }: OfferOperation): void {
  const context = launchContext(acceptance)
  /** By executor id. The empty id stands for command tasks. */
  const batches = new Map<string, { tasks: TaskInfo[]; executor?: ExecutorInfo; start: boolean }>()
  for (const info of launch?.task_infos ?? []) {
    const given = normaliseTask(info, context)
    // Tasks with equal resources then share one check.
    given.resources = acceptance.state.interned.resources(given.resources ?? [])
    const resolved = resolveExecutor(given, context)
    if (resolved === undefined) {
      const message = `the executor ${given.executor?.executor_id.value} is not running`
      refuseTask(acceptance, given, 'TASK_DROPPED', 'REASON_EXECUTOR_TERMINATED', message)
      continue
    }
    const { task, executor } = resolved
    const verdict =
      id === undefined
        ? validateTask(executor ? { ...task, executor } : task, context, availableTo(acceptance))
        : ({ ok: false, problem: 'operation.id: must not be set for LAUNCH' } as const)
    if (!verdict.ok) {
      taskError(acceptance, task, 'REASON_TASK_INVALID', verdict.problem)
      continue
    }
    const key = executor?.executor_id.value ?? ''
    const batch = batches.get(key)
    const head = batch === undefined ? headSize(acceptance, executor) : 0
    const excess = countLaunch(acceptance, head + taskSize(task))
    if (excess !== undefined) {
      taskError(acceptance, task, 'REASON_TASK_INVALID', excess)
      continue
    }
    const start = key !== '' && context.runningExecutor(key) === undefined
    enter(acceptance, [task], executor, verdict.claimed)
    if (batch !== undefined) batch.tasks.push(task)
    else batches.set(key, { tasks: [task], start, ...(executor !== undefined && { executor }) })
  }
  for (const { tasks, executor, start } of batches.values()) {
    run(acceptance, tasks, executor, start, false)
  }
}

/** Launches all tasks of the group or none. */
export function launchGroup(
  acceptance: Acceptance,
  { id, launch_group: group }: OfferOperation,
): void {
  const { role, framework } = acceptance
  if (group === undefined) return
  const context = launchContext(acceptance)
  const executor = normaliseExecutor(group.executor, role, framework.id)
  const tasks = (group.task_group.tasks ?? []).map((task) => normaliseTask(task, context))
  const verdict =
    id === undefined
      ? validateTaskGroup(executor, tasks, context, acceptance.remaining)
      : ({ ok: false, problem: 'operation.id: must not be set for LAUNCH_GROUP' } as const)
  const refuse = (problem: string) => {
    for (const task of tasks) taskError(acceptance, task, 'REASON_TASK_GROUP_INVALID', problem)
  }
  if (!verdict.ok) {
    refuse(verdict.problem)
    return
  }
  // Each task of a group has a copy of its executor.
  const size = headSize(acceptance, executor) + sizeOf(tasks) + tasks.length * sizeOf(executor)
  const excess = countLaunch(acceptance, size)
  if (excess !== undefined) {
    refuse(excess)
    return
  }
  const start = context.runningExecutor(executor.executor_id.value) === undefined
  const whole = tasks.map((task) => ({ ...task, executor }))
  enter(acceptance, whole, executor, verdict.claimed)
  run(acceptance, whole, executor, start, true)
}

/** Size of what a message to the agent has besides its tasks. */
function headSize({ framework }: Acceptance, executor: ExecutorInfo | undefined): number {
  const size = infoSizes.get(framework.info) ?? sizeOf(framework.info)
  infoSizes.set(framework.info, size)
  return size + sizeOf(executor)
}

/** Most of a task is its resources, which it shares with others. */
function taskSize(task: TaskInfo): number {
  return sizeOf({ ...task, resources: null }) - sizeOf(null) + resourcesSize(task.resources!).bytes
}

const resourcesSize = oncePerDocument((resources: object) => ({ bytes: sizeOf(resources) }))

const infoSizes = new WeakMap<FrameworkInfo, number>()

/** Counts the size of a launch, or returns why the ACCEPT has no room for it. */
function countLaunch(acceptance: Acceptance, size: number): string | undefined {
  const total = acceptance.launchBytes + size
  if (total > sizeLimits.message) {
    const sizes = excessText(total, sizeLimits.message)
    return `with their framework and executors, the tasks of this ACCEPT have ${sizes}`
  }
  acceptance.launchBytes = total
  return undefined
}

function launchContext({ framework, agent, role }: Acceptance): LaunchContext {
  return {
    agentId: agent.id,
    frameworkId: framework.id,
    role,
    isTaken: (id) => framework.tasks.has(id) || framework.unreachable.has(id),
    runningExecutor: (id) => agent.executors.get(framework.id)?.get(id),
    supportsLimits: agent.capabilities.includes('TASK_RESOURCE_LIMITS'),
  }
}

export function taskError(
  acceptance: Acceptance,
  task: TaskInfo,
  reason: TaskStatusReason,
  message: string,
): void {
  const { framework, cx } = acceptance
  const type = reason.startsWith('REASON_TASK_GROUP') ? 'LAUNCH_GROUP' : 'LAUNCH'
  listFailedOperation(framework, type, `task '${task.task_id.value}': ${message}`, cx)
  refuseTask(acceptance, task, 'TASK_ERROR', reason, message)
}

function refuseTask(
  { state, framework, agent, cx }: Acceptance,
  { task_id, executor }: TaskInfo,
  end: 'TASK_ERROR' | 'TASK_DROPPED',
  reason: TaskStatusReason,
  message: string,
): void {
  const told = end === 'TASK_ERROR' ? end : stateForFramework(framework, end)
  const status = {
    ...masterStatus(task_id.value, told, cx),
    reason,
    message: clipped(message),
    agent_id: { value: agent.id },
    ...(executor !== undefined && { executor_id: executor.executor_id }),
  }
  if (end === 'TASK_ERROR') countRefusal(state, status)
  sendStatus(state, framework, status, cx)
}

/** Adds tasks to the books, and their executor if it is not running yet. */
function enter(
  acceptance: Acceptance,
  tasks: readonly TaskInfo[],
  executor: ExecutorInfo | undefined,
  claimed: Claimed,
): void {
  const { state, framework, agent, cx } = acceptance
  for (const part of [...claimed.tasks, claimed.executor]) use(acceptance, part)
  if (executor !== undefined) {
    const runs = hasExecutor(agent, framework.id, executor.executor_id.value)
    if (!runs) addExecutor(agent, framework.id, seal(executor))
  }
  for (const task of tasks) addTask(state, framework, agent, seal(newTask(framework, task)), cx)
}

function newTask(framework: Framework, info: TaskInfo): Task {
  const { name, task_id, agent_id, resources, executor, command } = info
  const { labels, discovery, container, health_check, kill_policy, limits } = info
  const user = command?.user || executor?.command?.user || framework.info.user
  return {
    name,
    task_id,
    framework_id: { value: framework.id },
    agent_id,
    state: 'TASK_STAGING',
    user,
    ...(executor !== undefined && { executor_id: executor.executor_id }),
    ...(resources !== undefined && { resources }),
    ...(labels !== undefined && { labels }),
    ...(discovery !== undefined && { discovery }),
    ...(container !== undefined && { container }),
    ...(health_check !== undefined && { health_check }),
    ...(kill_policy !== undefined && { kill_policy }),
    ...(limits !== undefined && { limits }),
  }
}

function run(
  { state, framework, agent, cx }: Acceptance,
  tasks: TaskInfo[],
  executor: ExecutorInfo | undefined,
  launch_executor: boolean,
  group: boolean,
): void {
  for (const { task_id } of tasks) repeatAcknowledgement(state, framework, agent, task_id.value, cx)
  cx.send(agent.pid, RunTasks, {
    epoch: state.epoch,
    framework_info: framework.info,
    tasks,
    ...(executor !== undefined && { executor }),
    launch_executor,
    group,
  })
}
