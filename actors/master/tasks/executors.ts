/** Executors: their messages and their end, and the schedulers' calls SHUTDOWN and MESSAGE. */
import {
  type ExecutorMessage,
  type ExitedExecutor,
  FrameworkMessage,
  ShutdownExecutor,
} from '../../../protocol/agent/index.ts'
import { type Failure, failure } from '../../../protocol/errors.ts'
import type { CallOf } from '../../../protocol/scheduler/index.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { count } from '../books/counters.ts'
import { reportDrop } from '../books/dropped-calls.ts'
import { sendEvent } from '../books/events.ts'
import { endExecutor, hasExecutor } from '../books/executors.ts'
import type { Agent, Framework, MasterState } from '../books/state.ts'
import { dropped } from '../faults/fields.ts'

/** EXITED_EXECUTOR of a registered agent. The framework is notified once. */
export function onExecutorExited(
  state: MasterState,
  agent: Agent,
  { framework_id, executor_id, status }: Payload<typeof ExitedExecutor>,
  cx: Context,
): void {
  if (!hasExecutor(agent, framework_id.value, executor_id.value)) return
  endExecutor(state, agent, framework_id.value, executor_id.value, cx)
  const framework = state.frameworks.get(framework_id.value)
  if (framework === undefined) return
  const agent_id = { value: agent.id }
  const failure = { agent_id, executor_id, status: waitStatus(status) }
  sendEvent(state, framework, { type: 'FAILURE', failure }, cx)
}

const SIGNAL_MAX = 64

/**
 * Converts an exit status in the shell's format (128 + n for signal n) to waitpid's format, which
 * schedulers read with macros such as WIFEXITED. -1, which means unknown, is unchanged.
 */
function waitStatus(status: number): number {
  if (status < 0) return status
  return status > 128 && status <= 128 + SIGNAL_MAX ? status - 128 : status << 8
}

/** EXECUTOR_MESSAGE of a registered agent; delivered at most once. */
export function fromExecutor(
  state: MasterState,
  agent: Agent,
  { framework_id, executor_id, data }: Payload<typeof ExecutorMessage>,
  cx: Context,
): void {
  const framework = state.frameworks.get(framework_id.value)
  count(state, `master/${framework ? 'valid' : 'invalid'}_executor_to_framework_messages`)
  if (framework === undefined) return
  const message = { agent_id: { value: agent.id }, executor_id, data }
  sendEvent(state, framework, { type: 'MESSAGE', message }, cx)
}

/** MESSAGE of a scheduler; delivered at most once. */
export function toExecutor(
  state: MasterState,
  framework: Framework,
  { message: { agent_id, executor_id, data } }: CallOf<'MESSAGE'>,
  cx: Context,
): Failure | undefined {
  const agent = state.agents.get(agent_id.value)
  count(state, `master/${agent?.connected ? 'valid' : 'invalid'}_framework_to_executor_messages`)
  if (agent === undefined) return failure('UNKNOWN_AGENT', { agent_id: agent_id.value })
  if (!agent.connected) return failure('AGENT_DISCONNECTED', { agent_id: agent_id.value })
  reportUnknownExecutor(state, framework, agent, 'MESSAGE', executor_id.value, cx)
  const framework_id = { value: framework.id }
  cx.send(agent.pid, FrameworkMessage, { epoch: state.epoch, framework_id, executor_id, data })
  return undefined
}

/** SHUTDOWN of a scheduler; sent even if the agent is disconnected. */
export function shutdownExecutor(
  state: MasterState,
  framework: Framework,
  { shutdown: { agent_id, executor_id } }: CallOf<'SHUTDOWN'>,
  cx: Context,
): Failure | undefined {
  const agent = state.agents.get(agent_id.value)
  if (agent === undefined) return failure('UNKNOWN_AGENT', { agent_id: agent_id.value })
  reportUnknownExecutor(state, framework, agent, 'SHUTDOWN', executor_id.value, cx)
  const framework_id = { value: framework.id }
  cx.send(agent.pid, ShutdownExecutor, { epoch: state.epoch, framework_id, executor_id })
  return undefined
}

/** The agent will drop such a call. The executor of a command task has the id of its task. */
function reportUnknownExecutor(
  state: MasterState,
  framework: Framework,
  agent: Agent,
  call: 'MESSAGE' | 'SHUTDOWN',
  id: string,
  cx: Context,
): void {
  if (hasExecutor(agent, framework.id, id)) return
  if (framework.tasks.get(id)?.agent_id.value === agent.id) return
  const field = `${call.toLowerCase()}.executor_id`
  const problem = 'the framework has no such executor on this agent'
  reportDrop(state, framework, dropped(call, field, problem, 'UNKNOWN_EXECUTOR'), cx)
}
