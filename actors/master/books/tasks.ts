/**
 * Transitions of tasks.
 *
 * A task is active until its terminal status is acknowledged. It holds its resources until it
 * becomes terminal or unreachable. A terminal state reported by its agent is never overwritten.
 */

import { RecoverResources } from '../../../protocol/allocator/index.ts'
import {
  isTerminal,
  type Task as TaskDocument,
  type TaskState,
  type TaskStatus,
  type TaskStatusReason,
} from '../../../protocol/v1/index.ts'
import { withStatus } from '../../../protocol/v1/status.ts'
import { invariant } from '../../../src/base/invariant.ts'
import { omit } from '../../../src/base/omit.ts'
import { withReservations } from '../../../src/resources/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { allocatedRole } from '../../../src/security/acl/index.ts'
import { ownerOfRole } from '../../../src/security/acl/owners.ts'
import { count, counterNames } from './counters.ts'
import { announce, sendStatus } from './events.ts'
import { holdsResources, taskShares } from './shares.ts'
import { type Agent, type Framework, type MasterState, type Task, toTimeInfo } from './state.ts'
import { masterStatus, stateForFramework, volumeMark } from './statuses.ts'
import { open } from './write.ts'

/** Adds a task to its agent and to the active tasks of its framework. */
export function addTask(
  state: MasterState,
  framework: Framework,
  agent: Agent,
  task: TaskDocument,
  cx: Context,
): void {
  invariant(state.agentsBySlot[agent.slot] === agent, 'a new task has an agent in the books')
  shareDocuments(state, framework, agent, task)
  open(framework).tasks.set(task.task_id.value, task)
  open(agent).tasks.add(task)
  announce(state, 'task', task.task_id.value, { type: 'TASK_ADDED', task_added: { task } }, cx)
}

/** There may be millions of tasks, so documents that several tasks share are stored once. */
function shareDocuments(
  { interned }: MasterState,
  framework: Framework,
  agent: Agent,
  task: TaskDocument,
): void {
  task.framework_id = framework.info.id ?? task.framework_id
  task.agent_id = agent.info.id ?? task.agent_id
  // An agent reports a task as its checkpoint has it, which may be without `reservations`.
  const { resources } = withReservations(task)
  if (resources !== undefined) task.resources = interned.resources(resources)
}

const endCounter = counterNames((state) => `master/${state.replace('task_', 'tasks_')}`)

/** The only place that changes the state of a task. */
function enterStatus(
  state: MasterState,
  task: Task,
  status: TaskStatus,
  next: TaskState,
  cx: Context,
): void {
  const wasOver = isTerminal(task.state)
  // The master may name another end for a task that it has declared lost with its agent.
  invariant(
    !wasOver || next === task.state || !state.agents.has(task.agent_id.value),
    'a terminal state that an agent reported is never overwritten',
  )
  const held = holdsResources(task)
  const { statuses = [], framework_id } = task
  const isEnd = isTerminal(status.state) && !statuses.some((each) => isTerminal(each.state))
  if (isEnd) countReason(state, status)
  const entry = open(task)
  entry.state = next
  entry.statuses = withStatus(statuses, status)
  if (!holdsResources(task)) {
    // If the agent has left the books, the allocator has already freed its resources.
    if (held && state.agents.has(task.agent_id.value)) {
      const freed = Object.freeze({ shares: taskShares(task), used: true })
      cx.send(state.allocator, RecoverResources, freed)
    }
    if (!wasOver) count(state, endCounter(next))
  }
  const body = { framework_id, status, state: next }
  announce(state, 'task', task.task_id.value, { type: 'TASK_UPDATED', task_updated: body }, cx)
}

/** Counts a task that the master refused to launch. */
export function countRefusal(state: MasterState, status: TaskStatus): void {
  count(state, 'master/tasks_error')
  countReason(state, status)
}

/** Counts why tasks end, under Mesos' names. */
function countReason(state: MasterState, status: TaskStatus): void {
  const { source = 'SOURCE_MASTER', reason } = status
  if (reason === undefined) return
  // Mesos' metrics still call agents slaves.
  const [by, why] = [source, reason].map((name) => name.toLowerCase().replace('_agent', '_slave'))
  count(state, `master/${status.state.toLowerCase()}/${by}/${why}`)
}

/**
 * Applies a status reported by an agent. `latest` is the newest state that the agent knows.
 * @param forwarded whether the status was sent to the framework
 */
export function reportTask(
  state: MasterState,
  task: Task,
  status: TaskStatus,
  latest: TaskState,
  forwarded: boolean,
  cx: Context,
): void {
  const kept = status.data === undefined ? { ...status } : omit(status, 'data')
  kept.task_id = task.task_id
  kept.agent_id = task.agent_id
  enterStatus(state, task, kept, isTerminal(task.state) ? task.state : latest, cx)
  if (!forwarded) return
  const entry = open(task)
  entry.status_update_state = status.state
  if (status.uuid !== undefined) entry.status_update_uuid = status.uuid
}

/** Why a task ends or becomes unreachable without a report from its agent. */
export interface TaskOutcome {
  readonly state: TaskState
  readonly reason: TaskStatusReason
  readonly message: string
  readonly unreachableMs?: number
}

/** Sets the state of a task on behalf of the master, and notifies the framework once. */
export function declareTask(
  state: MasterState,
  framework: Framework,
  task: Task,
  { state: next, reason, message, unreachableMs }: TaskOutcome,
  cx: Context,
): void {
  // As in Mesos, frameworks that lack the state TASK_GONE_BY_OPERATOR do not get its reason either.
  const isPlain = next === 'TASK_LOST' && reason === 'REASON_AGENT_REMOVED_BY_OPERATOR'
  const status: TaskStatus = {
    ...masterStatus(task.task_id.value, next, cx),
    reason: isPlain ? 'REASON_AGENT_REMOVED' : reason,
    message,
    agent_id: task.agent_id,
    ...(task.executor_id !== undefined && { executor_id: task.executor_id }),
    ...(unreachableMs !== undefined && { unreachable_time: toTimeInfo(unreachableMs) }),
    ...(next === 'TASK_UNREACHABLE' && volumeMark(state, task)),
  }
  sendStatus(state, framework, status, cx)
  enterStatus(state, task, status, next, cx)
}

/** The scheduler of services runs the tasks of all teams in one framework. */
function ownerOf({ access }: MasterState, task: Task): string {
  return ownerOfRole(access.acls, allocatedRole(task))
}

/** Moves an active or unreachable task to the completed ones. */
export function completeTask(state: MasterState, framework: Framework, task: Task): void {
  const { status_update_state: told } = task
  invariant(
    !holdsResources(task) || (told !== undefined && isTerminal(told)),
    'a task is completed only after its end',
  )
  const id = task.task_id.value
  const { tasks, unreachable, completed, acknowledged } = open(framework)
  tasks.delete(id)
  unreachable.delete(id)
  const dropped = completed.set(task, task, ownerOf(state, task))
  if (dropped !== undefined && acknowledged.get(dropped.task_id.value) === dropped)
    acknowledged.delete(dropped.task_id.value)
  const agent = state.agents.get(task.agent_id.value)
  if (agent !== undefined) open(agent).tasks.delete(task)
}

/** Completes a task whose end its framework has acknowledged. */
export function acknowledgeEnd(state: MasterState, framework: Framework, task: Task): void {
  open(framework).acknowledged.set(task.task_id.value, task)
  completeTask(state, framework, task)
}

/**
 * Keeps a task whose agent left without notice, because it may return with the agent, even if it
 * was reported as lost.
 */
export function keepUnreachable(state: MasterState, framework: Framework, task: Task): void {
  const { tasks, unreachable } = open(framework)
  tasks.delete(task.task_id.value)
  unreachable.set(task.task_id.value, task, ownerOf(state, task))
}

/**
 * Removes the entry of a task that has returned with its agent. Returns its unreachable or
 * completed entry.
 */
export function takeFormerTask(framework: Framework, id: string): Task | undefined {
  const { unreachable, completed, acknowledged } = open(framework)
  acknowledged.delete(id)
  const ended = completed.findLast(({ task_id }) => task_id.value === id)
  const former = unreachable.get(id) ?? ended
  unreachable.delete(id)
  if (ended !== undefined) completed.delete(ended)
  return former
}

/** Removes the tasks of an unreachable agent that the registry has dropped. */
export function forgetUnreachable(state: MasterState, agentId: string): void {
  for (const framework of state.frameworks.values()) {
    const { unreachable } = open(framework)
    for (const [taskId, task] of [...unreachable]) {
      if (task.agent_id.value === agentId) unreachable.delete(taskId)
    }
  }
}

/**
 * Ends all tasks of a framework. The framework gets no further events, and the allocator frees
 * their resources. There may be any number of them, so only the last ones are kept as completed.
 */
export function endTasks(state: MasterState, framework: Framework, cx: Context): void {
  const { tasks, unreachable } = open(framework)
  const surplus = tasks.size + unreachable.size - state.options.max_completed_tasks_per_framework
  const timestamp = cx.now() / 1000
  let index = 0
  for (const task of [...tasks.values(), ...unreachable.values()]) {
    if (index++ < surplus) {
      const agent = state.agents.get(task.agent_id.value)
      if (agent !== undefined) open(agent).tasks.delete(task)
      continue
    }
    const reason = 'REASON_FRAMEWORK_REMOVED'
    const source = 'SOURCE_MASTER'
    const killed = 'TASK_KILLED'
    const status = { task_id: task.task_id, state: killed, reason, source, timestamp } as const
    const entry = open(task)
    entry.state = killed
    entry.statuses = [...(task.statuses ?? []), status]
    completeTask(state, framework, task)
  }
  tasks.clear()
}

/**
 * Ends the tasks of an unreachable agent that will never return, including those reported as lost.
 */
export function loseUnreachableTasks(
  state: MasterState,
  agentId: string,
  why: Omit<TaskOutcome, 'state'>,
  cx: Context,
): void {
  for (const framework of state.frameworks.values()) {
    for (const task of [...framework.unreachable.values()]) {
      if (task.agent_id.value !== agentId) continue
      const outcome = { ...why, state: stateForFramework(framework, 'TASK_GONE_BY_OPERATOR') }
      declareTask(state, framework, task, outcome, cx)
      completeTask(state, framework, task)
    }
  }
}
