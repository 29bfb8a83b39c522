/**
 * Statuses of tasks: from executors and the agent itself into the durable streams, from there to
 * the master, and the schedulers' acknowledgements back.
 */

import { StatusTaken } from '../../../protocol/agent/container.ts'
import { StatusUpdate } from '../../../protocol/agent/index.ts'
import { AcknowledgeStream, StoreUpdate } from '../../../protocol/agent/updates.ts'
import type { ContainerStatus } from '../../../protocol/v1/container.ts'
import { isTerminal, type TaskStatus } from '../../../protocol/v1/status.ts'
import { uuidBytes } from '../../../src/base/uuid.ts'
import type { Context, Pid } from '../../../src/runtime/index.ts'
import { applyStatus, removeTask } from '../books.ts'
import { countEnd } from '../counts.ts'
import type { AgentHandlers } from '../machine.ts'
import { isLive, isUndelivered } from '../phases.ts'
import { type AgentState, type AgentTask, agentId, type Executor, isCustom } from '../state.ts'
import { event } from './orders.ts'
import { eviction, preemption, whileDraining, whilePreempted } from './outcomes.ts'
import { countAcknowledgement } from './reused-ids.ts'

export const statuses: AgentHandlers = {
  UPDATE_STORED(state, body, cx) {
    const task = state.frameworks.get(body.framework_id.value)?.tasks.get(body.task_id.value)
    if (body.source !== 'SOURCE_EXECUTOR') return
    take(task?.executor.pid, { task_id: body.task_id, uuid: body.uuid }, cx)
  },
  FORWARD_UPDATE(state, body, cx) {
    const { framework_id, status } = body
    if (state.phase !== 'RUNNING' || state.leader === undefined) return
    const task = taskOfStream(state, framework_id.value, status.task_id.value)
    if (task !== undefined) task.forwarded = status
    const latest_state = task?.state ?? status.state
    cx.send(state.leader.pid as Pid, StatusUpdate, { framework_id, status, latest_state })
  },
  STREAM_ACKNOWLEDGED(state, { framework_id, task_id, closed }) {
    const known = taskOfStream(state, framework_id.value, task_id.value)
    // The stream of a running task closes if it began with the refusal of another with that id.
    const task = known && (!isLive(known) || isUndelivered(known)) ? known : undefined
    if (closed && task !== undefined) removeTask(state, task)
    countAcknowledgement(state, framework_id.value, task_id.value, -1)
    state.moved = true
  },
  ACKNOWLEDGEMENT_IGNORED(state, { framework_id, task_id }) {
    countAcknowledgement(state, framework_id.value, task_id.value, -1)
  },
  ACKNOWLEDGE_UPDATE(state, { framework_id, task_id, uuid }, cx) {
    if (state.updates === undefined) return
    countAcknowledgement(state, framework_id.value, task_id.value, 1)
    cx.send(state.updates, AcknowledgeStream, { framework_id, task_id, uuid })
  },
}

/** The tasks of a terminating framework have no streams, but a refused task may have the id of one. */
function taskOfStream(state: AgentState, frameworkId: string, id: string): AgentTask | undefined {
  const framework = state.frameworks.get(frameworkId)
  return framework?.terminating ? undefined : framework?.tasks.get(id)
}

/** Handles a status from an executor. One that need not be stored is still answered. */
export function onStatusReported(
  state: AgentState,
  executor: Executor,
  status: TaskStatus,
  cx: Context,
): void {
  const { framework } = executor
  const agent = state.info.id
  if (status.agent_id !== undefined && status.agent_id.value !== agent?.value) return
  if (status.uuid === undefined) return
  const answer = { task_id: status.task_id, uuid: status.uuid }
  const task = framework.tasks.get(status.task_id.value)
  if (framework.terminating || task === undefined || isOutOfOrder(task, status)) {
    state.counts['slave/invalid_status_updates']++
    cx.log('debug', 'dropped a status update', { task: status.task_id.value, state: status.state })
    take(executor.pid, answer, cx)
    if (!framework.terminating && isRunningAfterEnd(task, status)) {
      event(executor, { type: 'KILL', kill: { task_id: status.task_id } }, cx)
    }
    return
  }
  // A recovered container no longer knows its images, and a restored scheduler reads only the last status.
  const images = task.statuses.at(-1)?.container_status?.images
  const full: TaskStatus = {
    ...whileDraining(state, framework.info, status),
    ...whilePreempted(task, status),
    ...(isTerminal(status.state) && eviction(executor)),
    ...(executor.preempted && isTerminal(status.state) && preemption(executor)),
    source: 'SOURCE_EXECUTOR',
    container_status: withAgentAddress(state, {
      container_id: { value: task.executor.container },
      ...(images && { images }),
      ...status.container_status,
    }),
    executor_id: task.executor.info.executor_id,
    timestamp: status.timestamp ?? cx.now() / 1000,
    agent_id: { value: agentId(state) },
  }
  // Sums of usage must rest on the agent's own figures, not on what a framework's program says.
  if (isCustom(executor)) delete full.usage
  state.counts['slave/valid_status_updates']++
  apply(state, task, full)
  send(state, framework.id, full, cx)
}

/** Applies a status, and counts the end of the task. */
function apply(state: AgentState, task: AgentTask, status: TaskStatus): boolean {
  const wasLive = isLive(task)
  const isNews = applyStatus(task, status)
  if (wasLive && !isLive(task)) {
    countEnd(state.counts, status.state)
    if (status.reason === 'REASON_CONTAINER_LAUNCH_FAILED')
      state.counts['slave/container_launch_errors']++
  }
  return isNews
}

/** A container's address: the host's address, if it has no network of its own. */
function withAgentAddress(
  { options: { ip } }: AgentState,
  known: ContainerStatus,
): ContainerStatus {
  const { network_infos = [] } = known
  if (network_infos.length > 0 || ip === '') return known
  return { ...known, network_infos: [{ ip_addresses: [{ ip_address: ip }] }] }
}

/**
 * A status for a task that does not exist yet, or has ended, unless it repeats the final status.
 */
function isOutOfOrder(task: AgentTask, status: TaskStatus): boolean {
  if (isUndelivered(task)) return true
  if (isLive(task)) return false
  const last = task.statuses.at(-1)?.uuid
  return last === undefined || Buffer.compare(last, status.uuid ?? new Uint8Array()) !== 0
}

/**
 * Whether a task is running although the agent ended it, or has seen the acknowledgement of its
 * end. Nobody else would stop it. TASK_KILLING does not count, because it may be the answer to the
 * kill.
 */
function isRunningAfterEnd(task: AgentTask | undefined, { state }: TaskStatus): boolean {
  if (state !== 'TASK_STARTING' && state !== 'TASK_RUNNING') return false
  if (task === undefined) return true
  return !isLive(task) && task.statuses.at(-1)?.source === 'SOURCE_AGENT'
}

/** A status created by the agent, for a task that it may not know (any more). */
export function storeStatus(
  state: AgentState,
  framework: string,
  status: Pick<TaskStatus, 'task_id' | 'state'> & Partial<TaskStatus>,
  cx: Context,
  task = taskOfStream(state, framework, status.task_id.value),
): void {
  const known = state.frameworks.get(framework)
  const full: TaskStatus = {
    ...whileDraining(state, known?.info, status),
    ...whilePreempted(task, status),
    ...(task !== undefined && {
      container_status: withAgentAddress(state, status.container_status ?? {}),
    }),
    source: 'SOURCE_AGENT',
    timestamp: cx.now() / 1000,
    agent_id: { value: agentId(state) },
    uuid: uuidBytes(cx.newId()),
  }
  if (task !== undefined && !apply(state, task, full)) return
  send(state, framework, full, cx)
}

/** Ends a task on behalf of the agent. */
export function endTask(
  state: AgentState,
  task: AgentTask,
  status: Pick<TaskStatus, 'state' | 'reason' | 'message'>,
  cx: Context,
): void {
  if (!isTerminal(status.state)) throw new Error(`${status.state} ends no task`)
  const { framework, info } = task.executor
  const ids = { task_id: task.info.task_id, executor_id: info.executor_id }
  storeStatus(state, framework.id, { ...ids, ...status }, cx, task)
}

function send(state: AgentState, framework: string, status: TaskStatus, cx: Context): void {
  if (state.updates === undefined) throw new Error('a status came before the update streams')
  cx.send(state.updates, StoreUpdate, { framework_id: { value: framework }, status })
}

function take(
  executor: Pid | undefined,
  body: { readonly task_id: { value: string }; readonly uuid: Uint8Array },
  cx: Context,
): void {
  if (executor !== undefined) cx.send(executor, StatusTaken, body)
}
