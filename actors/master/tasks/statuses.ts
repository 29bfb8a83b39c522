/** Forwards task statuses from agents to frameworks, and acknowledgements back. */

import { AcknowledgeUpdate, ShutdownFramework, type StatusUpdate } from '../../../protocol/agent.ts'
import { type Failure, failure } from '../../../protocol/errors.ts'
import type { Payload } from '../../../protocol/message.ts'
import type { CallOf } from '../../../protocol/scheduler.ts'
import { isTerminal } from '../../../protocol/v1/index.ts'
import { extended } from '../../../src/extended.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { count } from '../books/counters.ts'
import { sendStatus } from '../books/events.ts'
import type { Agent, Framework, MasterState } from '../books/state.ts'
import { completeTask, reportTask } from '../books/tasks.ts'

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
    if (state.completedFrameworks.has(framework_id.value)) {
      cx.send(agent.pid, ShutdownFramework, { epoch: state.epoch, framework_id })
    }
    return
  }
  const status = extended(reported, { agent_id: { value: agent.id } })
  const forwarded = sendStatus(state, framework, status, cx)
  const task = framework.tasks.get(status.task_id.value)
  count(state, task === undefined ? 'master/invalid_status_updates' : 'master/valid_status_updates')
  if (task?.agent_id.value !== agent.id) return
  reportTask(state, task, status, latest_state, forwarded, cx)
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
  if (task?.agent_id.value === agent.id) {
    const { status_update_state: told, status_update_uuid: toldUuid } = task
    // A previous master forwarded this status. The agent will send it again, and this master will
    // forward it.
    if (told === undefined || toldUuid === undefined) return undefined
    if (isTerminal(told) && sameBytes(toldUuid, uuid)) completeTask(state, framework, task)
  }
  const framework_id = { value: framework.id }
  cx.send(agent.pid, AcknowledgeUpdate, { epoch: state.epoch, framework_id, task_id, uuid })
  return undefined
}

function sameBytes(left: Uint8Array, right: Uint8Array): boolean {
  return left.length === right.length && left.every((byte, index) => byte === right[index])
}
