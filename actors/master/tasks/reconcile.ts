/** RECONCILE: reports the states of a framework's tasks. */
import { type Failure, failure } from '../../../protocol/errors.ts'
import type { CallOf } from '../../../protocol/scheduler/index.ts'
import {
  type AgentId,
  isTerminal,
  type TaskState,
  type TaskStatus,
} from '../../../protocol/v1/index.ts'
import { defined } from '../../../src/base/defined.ts'
import { type Context, inSlices } from '../../../src/runtime/index.ts'
import { isOfEarlierMaster } from '../books/agents.ts'
import { sendStatus } from '../books/events.ts'
import { type Framework, isActive, isAwaited, type MasterState, type Task } from '../books/state.ts'
import {
  lastReportedState,
  masterStatus,
  stateForFramework,
  volumeMark,
} from '../books/statuses.ts'

type Named = CallOf<'RECONCILE'>['reconcile']['tasks'] & object

/** Maximum number of unanswered calls of one framework. */
const RECONCILIATIONS_MAX = 16

/**
 * If the call names no tasks, answers with all active ones, otherwise with each named one, known or
 * not. A framework may have a hundred thousand tasks, so answers are sent in slices, one call after
 * the other.
 */
export function reconcile(
  state: MasterState,
  framework: Framework,
  { reconcile: { tasks = [] } }: CallOf<'RECONCILE'>,
  cx: Context,
): Failure | undefined {
  const { id, reconciliations } = framework
  if (reconciliations.length >= RECONCILIATIONS_MAX) {
    return failure('RATE_LIMITED', { sender: id, limit: RECONCILIATIONS_MAX })
  }
  const live = new Set(tasks.filter((named) => mayBeLive(state, framework, named)))
  reconciliations.push(answers(state, framework, tasks, live, cx))
  if (reconciliations.length === 1) goOn(framework, cx)
  return undefined
}

/** Whether the task is in the books, or may come back with an agent. */
function mayBeLive(
  state: MasterState,
  { tasks, unreachable }: Framework,
  { task_id, agent_id }: Named[number],
): boolean {
  if (tasks.has(task_id.value) || unreachable.has(task_id.value)) return true
  if (agent_id === undefined) return state.registry.admitted.size > state.agents.size
  if (state.agents.has(agent_id.value)) return false
  return isAwaited(state, agent_id.value) || state.registry.unreachable.has(agent_id.value)
}

function goOn(framework: Framework, cx: Context): void {
  const [first] = framework.reconciliations
  if (first === undefined) return
  inSlices(first, cx, () => {
    framework.reconciliations.shift()
    goOn(framework, cx)
  })
}

/** One task per step. Tasks that were live at the time of the call may end before their turn. */
function* answers(
  state: MasterState,
  framework: Framework,
  tasks: Named,
  live: ReadonlySet<Named[number]>,
  cx: Context,
): Generator<void, void> {
  const { streamId } = framework
  // A new subscription sends new calls.
  const isOver = () =>
    framework.streamId !== streamId ||
    !isActive(framework) ||
    state.frameworks.get(framework.id) !== framework
  if (tasks.length === 0) {
    for (const task of framework.tasks.values()) {
      if (isOver()) return
      const status = knownStatus(state, task, cx)
      if (status !== undefined) sendStatus(state, framework, status, cx)
      yield
    }
  }
  for (const named of tasks) {
    if (isOver()) return
    const { task_id, agent_id } = named
    // The framework already knows the end of a task that was removed in the meantime. TASK_GONE or
    // TASK_UNKNOWN would contradict it.
    const hasEnded = live.has(named) && !mayBeLive(state, framework, named)
    if (!hasEnded) reconcileTask(state, framework, task_id.value, agent_id, cx)
    yield
  }
}

/** Sends the state of one task to its framework. */
export function reconcileTask(
  state: MasterState,
  framework: Framework,
  taskId: string,
  agentId: AgentId | undefined,
  cx: Context,
): void {
  const task = framework.tasks.get(taskId)
  const status =
    task === undefined
      ? unknownTaskStatus(state, framework, taskId, agentId?.value, cx)
      : knownStatus(state, task, cx)
  if (status !== undefined) sendStatus(state, framework, status, cx)
}

/** No answer if the framework does not know yet that the task ended: the agent will report it. */
function knownStatus(state: MasterState, task: Task, cx: Context): TaskStatus | undefined {
  const last = task.statuses?.at(-1)
  // A task may have ended while its framework was away. The agent then repeats an earlier status first.
  const pending = last === undefined || isTerminal(last.state) ? undefined : last.state
  const told = lastReportedState(task) ?? pending
  if (told === undefined) return undefined
  // The final status may have been lost, so its details are repeated.
  const why = isTerminal(told) && last?.state === told ? last : undefined
  return {
    ...masterStatus(task.task_id.value, told, cx),
    reason: why?.reason ?? 'REASON_RECONCILIATION',
    message: why?.message ?? 'reconciliation: latest task state',
    agent_id: task.agent_id,
    ...(task.executor_id !== undefined && { executor_id: task.executor_id }),
    ...(last?.healthy !== undefined && { healthy: last.healthy }),
    ...(last?.check_status !== undefined && { check_status: last.check_status }),
    ...(last?.container_status !== undefined && { container_status: last.container_status }),
    ...(isTerminal(told)
      ? defined({ labels: why?.labels, usage: why?.usage })
      : volumeMark(state, task)),
  }
}

/** No answer while an agent that may have the task has not returned after a failover. */
function unknownTaskStatus(
  state: MasterState,
  framework: Framework,
  taskId: string,
  agentId: string | undefined,
  cx: Context,
): TaskStatus | undefined {
  const answer = (aware: TaskState, message: string): TaskStatus => ({
    ...masterStatus(taskId, stateForFramework(framework, aware), cx),
    reason: 'REASON_RECONCILIATION',
    message: `reconciliation: ${message}`,
    ...(agentId !== undefined && { agent_id: { value: agentId } }),
  })
  if (agentId === undefined) {
    return state.registry.admitted.size > state.agents.size
      ? undefined
      : answer('TASK_UNKNOWN', 'the task is unknown')
  }
  if (isAwaited(state, agentId)) return undefined
  if (state.agents.has(agentId)) return answer('TASK_GONE', 'the agent does not know the task')
  const unreachable = state.registry.unreachable.get(agentId)
  if (unreachable !== undefined) {
    const unreachable_time = { nanoseconds: unreachable.nanoseconds }
    const mark = volumeMark(state, framework.unreachable.get(taskId))
    return { ...answer('TASK_UNREACHABLE', 'the agent is unreachable'), unreachable_time, ...mark }
  }
  if (state.registry.gone.has(agentId))
    return answer('TASK_GONE_BY_OPERATOR', 'an operator marked the agent as gone')
  if (cx.monotonic() < state.incompleteUntilMs && isOfEarlierMaster(state, agentId))
    return undefined
  return answer('TASK_UNKNOWN', 'the task and the agent are unknown')
}
