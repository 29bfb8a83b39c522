/**
 * All changes of frameworks, executors and tasks. Each keeps the maps, the count and the operators'
 * lists consistent, and marks what the end of the turn must check (life/settled.ts).
 */

import type { ExecutorInfo } from '../../protocol/v1/command.ts'
import type { FrameworkInfo } from '../../protocol/v1/framework.ts'
import { isTerminal, type TaskStatus, withStatus } from '../../protocol/v1/status.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { hasRoom } from '../../src/base/fair.ts'
import { invariant } from '../../src/base/invariant.ts'
import { hex } from '../../src/base/uuid.ts'
import { allocatedRole } from '../../src/security/acl/index.ts'
import { ownerOfFramework, ownerOfRole, shareOf } from '../../src/security/acl/owners.ts'
import {
  checkExecutorStep,
  checkTaskStep,
  type ExecutorPhase,
  isLive,
  isUndelivered,
  type TaskPhase,
} from './phases.ts'
import {
  type AgentState,
  type AgentTask,
  type Executor,
  type Framework,
  tasksMax,
} from './state.ts'

/** The framework with that id, added if it is new. One that returns is no longer completed. */
export function frameworkOf(state: AgentState, info: FrameworkInfo): Framework {
  const id = info.id?.value ?? ''
  let framework = state.frameworks.get(id)
  if (framework === undefined) {
    framework = { id, info, terminating: false, executors: new Map(), tasks: new Map() }
    state.frameworks.set(id, framework)
    state.completedFrameworks.delete(id)
  }
  return framework
}

/** Its executors are removed as soon as they have ended, whatever their tasks are waiting for. */
export function terminateFramework(state: AgentState, framework: Framework): void {
  framework.terminating = true
  for (const executor of framework.executors.values()) markIfEnded(state, executor)
}

export function addExecutor(
  framework: Framework,
  info: ExecutorInfo,
  container: string,
  command: boolean,
  teams?: Executor['teams'],
): Executor {
  const executor: Executor = {
    framework,
    info,
    container,
    command,
    teams,
    phase: 'registering',
    pid: undefined,
    used: command,
    launches: 0,
    preempted: false,
    tasks: new Map(),
  }
  framework.executors.set(info.executor_id.value, executor)
  return executor
}

export function moveExecutor(state: AgentState, executor: Executor, phase: ExecutorPhase): void {
  checkExecutorStep(executor.phase, phase)
  const wasLive = isLive(executor)
  executor.phase = phase
  state.moved = true
  if (isLive(executor)) return
  if (wasLive) state.counts['slave/executors_terminated']++
  executor.pid = undefined
  markIfEnded(state, executor)
}

function markIfEnded(state: AgentState, executor: Executor): void {
  if (isLive(executor)) return
  state.moved = true
  state.ended.add(executor)
}

/** Removes an executor from its framework, and the framework if that was its last. */
export function removeExecutor(state: AgentState, executor: Executor): { frameworkGone: boolean } {
  const { framework } = executor
  const id = executor.info.executor_id.value
  if (framework.executors.get(id) === executor) framework.executors.delete(id)
  if (framework.executors.size > 0 || state.frameworks.get(framework.id) !== framework) {
    return { frameworkGone: false }
  }
  state.frameworks.delete(framework.id)
  const owner = ownerOfFramework(state.access.acls, framework.info)
  state.completedFrameworks.set(framework.id, framework.info, owner)
  return { frameworkGone: true }
}

export function addTask(
  state: AgentState,
  executor: Executor,
  info: TaskInfo,
  group: readonly string[] | undefined,
): AgentTask {
  const task: AgentTask = {
    info,
    executor,
    group,
    phase: 'pending',
    launch: undefined,
    state: 'TASK_STAGING',
    statuses: [],
    applied: new Set(),
    forwarded: undefined,
  }
  executor.tasks.set(info.task_id.value, task)
  executor.framework.tasks.set(info.task_id.value, task)
  state.taskCount++
  return task
}

export function moveTask(task: AgentTask, phase: TaskPhase): void {
  checkTaskStep(task.phase, phase)
  task.phase = phase
}

/** Applies a status once. Returns false if the task has already ended. */
export function applyStatus(task: AgentTask, status: TaskStatus): boolean {
  if (!isLive(task)) return false
  const uuid = hex(status.uuid ?? new Uint8Array())
  if (task.applied.has(uuid)) return true
  task.applied.add(uuid)
  task.state = status.state
  if (isTerminal(status.state)) moveTask(task, 'terminated')
  const { data: _, ...kept } = status
  task.statuses.splice(0, task.statuses.length, ...withStatus(task.statuses, kept))
  return true
}

/** Removes a task whose last status is acknowledged, or that never started. */
export function removeTask(state: AgentState, task: AgentTask): void {
  const { executor, info } = task
  const id = info.task_id.value
  if (!executor.tasks.delete(id)) return
  invariant(
    !isLive(task) || isUndelivered(task) || executor.framework.terminating,
    'a task that may run stays on the books',
  )
  executor.framework.tasks.delete(id)
  state.taskCount--
  const completed = {
    framework: executor.framework.id,
    info,
    executor: executor.info.executor_id.value,
    state: task.state,
    statuses: task.statuses,
  }
  state.completedTasks.set(completed, completed, ownerOfTask(state, info))
  markIfEnded(state, executor)
}

function ownerOfTask({ access }: AgentState, info: TaskInfo): string {
  return ownerOfRole(access.acls, allocatedRole(info))
}

/** Whether the task is within the agent's limit, or within the part of its team. */
export function hasRoomFor(state: AgentState, task: TaskInfo): boolean {
  const values = () => [...state.frameworks.values()].flatMap(({ tasks }) => [...tasks.values()])
  const share = shareOf(state.access.acls, ownerOfTask(state, task))
  return hasRoom(share, tasksMax, { size: state.taskCount, values }, ({ info }) =>
    ownerOfTask(state, info),
  )
}

/** Nothing of a former agent continues. */
export function forgetAll(state: AgentState): void {
  state.frameworks.clear()
  state.ended.clear()
  state.taskCount = 0
}
