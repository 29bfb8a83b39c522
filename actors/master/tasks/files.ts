/**
 * READ_TASK_FILE and LIST_TASK_FILES: passes them to the task's agent, which answers the caller.
 * They need no subscription, so that a callback can wait for a file while its driver cannot subscribe.
 */
import { ServeTaskFile } from '../../../protocol/agent/index.ts'
import { formatOf } from '../../../protocol/encoding/codec.ts'
import { type Failure, failure } from '../../../protocol/errors.ts'
import { err } from '../../../protocol/result.ts'
import {
  requestIn,
  type TaskFileCall,
  type TaskPlace,
} from '../../../protocol/scheduler/task-files.ts'
import { defined } from '../../../src/base/defined.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { containerStatusOf } from '../../../src/sandbox/task.ts'
import { type Sender, validatePrincipal } from '../access/principals.ts'
import { isIssuedFor, refusalOfNewId } from '../access/reserved-ids.ts'
import { type Framework, isAwaited, type MasterState } from '../books/state.ts'
import type { RawCall } from '../intake/messages.ts'
import type { Answer } from '../operator/answer.ts'

/** The agent confirms at once, before it reads. */
const CONFIRM_MS = 5000

export function passTaskFileCall(
  state: MasterState,
  call: TaskFileCall,
  raw: RawCall,
  sender: Sender,
  answer: Answer,
  cx: Context,
): undefined {
  const { reply } = raw
  if (reply === undefined) return
  const id = call.framework_id.value
  const framework = state.frameworks.get(id)
  // The task may be in that ACCEPT.
  if (framework?.acquiring !== undefined) {
    framework.acquiring.calls.push(() => passTaskFileCall(state, call, raw, sender, answer, cx))
    return
  }
  const refusal = framework
    ? validatePrincipal(state, framework, call, sender, cx)
    : refusalOfUnknown(state, id, sender, cx)
  if (refusal !== undefined) return answer(err(refusal))

  const task_id = requestIn(call).task_id.value
  const place = placeOf(framework, call)
  const agent_id = place.agent_id?.value
  if (agent_id === undefined) return answer(err(failure('UNKNOWN_TASK', { task_id })))
  const agent = state.agents.get(agent_id)
  if (!agent?.connected) return answer(err(absence(state, agent_id, task_id)))

  const login = sender.caller ?? sender.speaker
  const needs_access = login !== undefined && !isIssuedFor(id, sender)
  const format = formatOf(raw.data)
  const is_anonymous = framework !== undefined && framework.info.principal === undefined
  const caller = { login, needs_access, is_anonymous }
  const body = defined({ epoch: state.epoch, call, place, reply, format, ...caller })
  cx.ask(agent.pid, ServeTaskFile, body, { timeoutMs: CONFIRM_MS }, (outcome) => {
    if (outcome.ok || outcome.error.code === 'TIMEOUT') return
    // COMPAT(0.9.0): its agents do not know the message.
    if (outcome.error.code === 'NOT_UNDERSTOOD') {
      const message = `The agent on ${agent.info.hostname} cannot send files yet. Upgrade it.`
      answer(err({ code: 'UNSUPPORTED_CALL', message }))
    } else answer(err(failure('AGENT_DISCONNECTED', { agent_id })))
  })
}

/** A new leader knows only the frameworks that have subscribed or have running tasks. */
function refusalOfUnknown(
  state: MasterState,
  id: string,
  sender: Sender,
  cx: Context,
): Failure | undefined {
  if (state.completedFrameworks.has(id)) return failure('FRAMEWORK_REMOVED')
  return refusalOfNewId(state, id, sender, cx)
}

function placeOf(framework: Framework | undefined, call: TaskFileCall): TaskPlace {
  const { task_id, agent_id, executor_id, container_id } = requestIn(call)
  const given = defined({ agent_id, executor_id, container_id })
  if (framework === undefined || (agent_id && container_id)) return given
  const task =
    framework.tasks.get(task_id.value) ??
    framework.unreachable.get(task_id.value) ??
    framework.completed.findLast((each) => each.task_id.value === task_id.value)
  if (task === undefined || (agent_id && agent_id.value !== task.agent_id.value)) return given
  return defined({
    agent_id: task.agent_id,
    executor_id: task.executor_id,
    container_id: containerStatusOf(task)?.container_id,
  })
}

/** Only AGENT_DISCONNECTED is worth waiting for. */
function absence(state: MasterState, agent_id: string, task_id: string): Failure {
  if (state.agents.has(agent_id) || isAwaited(state, agent_id))
    return failure('AGENT_DISCONNECTED', { agent_id })
  const fate = state.registry.unreachable.has(agent_id) ? 'is unreachable' : 'is gone'
  const message = `The files of the task ${task_id} are on the agent ${agent_id}, which ${fate}.`
  return { ...failure('UNKNOWN_AGENT', { agent_id }), message }
}
