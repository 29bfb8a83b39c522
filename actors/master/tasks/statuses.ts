/** Forwards task statuses from agents to frameworks, and acknowledgements back. */

import { AcknowledgeUpdate, type StatusUpdate } from '../../../protocol/agent/index.ts'
import { type Failure, failure } from '../../../protocol/errors.ts'
import type { CallOf } from '../../../protocol/scheduler/index.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import { isTerminal, type TaskStatus } from '../../../protocol/v1/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { count } from '../books/counters.ts'
import { reportDrop } from '../books/dropped-calls.ts'
import { sendStatus } from '../books/events.ts'
import type { Agent, Framework, MasterState, Task } from '../books/state.ts'
import { acknowledgeEnd, reportTask } from '../books/tasks.ts'
import { dropped } from '../faults/fields.ts'
import { shutDownFramework } from './kill.ts'

/** STATUS_UPDATE of a registered agent: forwards it to the framework, then updates the books. */
export function updateStatus(
  state: MasterState,
  agent: Agent,
  { framework_id, status: reported, latest_state }: Payload<typeof StatusUpdate>,
  cx: Context,
): void {
  const framework = state.frameworks.get(framework_id.value)
  if (framework === undefined) {
    count(state, 'master/invalid_status_updates')
    const removed = state.completedFrameworks.get(framework_id.value)
    if (removed !== undefined) shutDownFramework(state, agent, removed.info, cx)
    return
  }
  if (isEndOfFormer(framework, agent, reported)) {
    repeatAcknowledgement(state, framework, agent, reported.task_id.value, cx)
    return
  }
  const status =
    reported.agent_id?.value === agent.id
      ? reported
      : { ...reported, agent_id: { value: agent.id } }
  const forwarded = sendStatus(state, framework, status, cx)
  const task = framework.tasks.get(status.task_id.value)
  count(state, task === undefined ? 'master/invalid_status_updates' : 'master/valid_status_updates')
  if (task?.agent_id.value !== agent.id) return
  reportWrongAcknowledgement(state, framework, task, status, cx)
  reportTask(state, task, status, latest_state, forwarded, cx)
}

/**
 * An ACKNOWLEDGE with another uuid may only repeat an earlier one. It counts as a mistake once the
 * agent has to repeat the status.
 */
function reportWrongAcknowledgement(
  state: MasterState,
  framework: Framework,
  task: Task,
  { uuid }: TaskStatus,
  cx: Context,
): void {
  const awaited = state.misacknowledged.get(task)
  if (awaited === undefined || uuid === undefined) return
  state.misacknowledged.delete(task)
  if (!sameBytes(awaited, uuid)) return
  const problem = 'must have the agent_id and uuid of the latest update, which is now repeated'
  reportDrop(state, framework, dropped('ACKNOWLEDGE', 'acknowledge', problem), cx)
}

/** ACKNOWLEDGE: informs the agent. A task whose end is acknowledged becomes completed. */
export function acknowledge(
  state: MasterState,
  framework: Framework,
  { acknowledge: { agent_id, task_id, uuid } }: CallOf<'ACKNOWLEDGE'>,
  cx: Context,
): Failure | undefined {
  const agent = state.agents.get(agent_id.value)
  count(
    state,
    agent?.connected
      ? 'master/valid_status_update_acknowledgements'
      : 'master/invalid_status_update_acknowledgements',
  )
  if (agent === undefined) return failure('UNKNOWN_AGENT', { agent_id: agent_id.value })
  if (!agent.connected) return failure('AGENT_DISCONNECTED', { agent_id: agent_id.value })
  const task = framework.tasks.get(task_id.value)
  if (task?.status_update_uuid !== undefined) {
    const isRight = task.agent_id.value === agent.id && sameBytes(task.status_update_uuid, uuid)
    if (isRight) state.misacknowledged.delete(task)
    else state.misacknowledged.set(task, task.status_update_uuid)
  }
  if (task?.agent_id.value === agent.id) {
    const { status_update_state: told, status_update_uuid: toldUuid } = task
    // A previous master forwarded this status. The agent will send it again, and this master will
    // forward it.
    if (told === undefined || toldUuid === undefined) return undefined
    if (isTerminal(told) && sameBytes(toldUuid, uuid)) acknowledgeEnd(state, framework, task)
  }
  const framework_id = { value: framework.id }
  cx.send(agent.pid, AcknowledgeUpdate, { epoch: state.epoch, framework_id, task_id, uuid })
  return undefined
}

/** Whether a status repeats an acknowledged end. It would pass for the end of the next task with the id. */
export function isEndOfFormer(
  { acknowledged }: Framework,
  agent: Agent,
  { task_id, uuid }: Pick<TaskStatus, 'task_id' | 'uuid'>,
): boolean {
  const former = acknowledged.get(task_id.value)
  if (former?.agent_id.value !== agent.id) return false
  const end = former.status_update_uuid
  return end !== undefined && uuid !== undefined && sameBytes(end, uuid)
}

/**
 * Acknowledges the end of the former task with this id again, if it ran on this agent. The first
 * acknowledgement may be lost, and the agent needs it before it can use the id for another task.
 */
export function repeatAcknowledgement(
  state: MasterState,
  framework: Framework,
  agent: Pick<Agent, 'id' | 'pid'>,
  taskId: string,
  cx: Context,
): void {
  const former = framework.acknowledged.get(taskId)
  if (former?.agent_id.value !== agent.id) return
  const { framework_id, task_id, status_update_uuid: uuid } = former
  if (uuid === undefined) return
  cx.send(agent.pid, AcknowledgeUpdate, { epoch: state.epoch, framework_id, task_id, uuid })
}

function sameBytes(left: Uint8Array, right: Uint8Array): boolean {
  for (let at = 0; at < left.length; at++) if (left[at] !== right[at]) return false
  return left.length === right.length
}
