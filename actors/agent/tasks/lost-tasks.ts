/**
 * Finds tasks that were sent to their executor but did not arrive. Each SUBSCRIBE lists the
 * executor's tasks. A missing one is lost, because nothing is sent twice. But the SUBSCRIBE may be
 * older than the task, if it was repeated until it was answered, or delayed by a broker. Its mark
 * shows which launches precede it, and it says nothing about later ones. For those the executor is
 * asked to subscribe again, with an event that follows the launch.
 */
import type { ExecutorSubscribed } from '../../../protocol/agent/container.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import type { Context } from '../../../src/runtime/index.ts'
import type { AgentState, AgentTask, Executor } from '../state.ts'
import { event } from './orders.ts'
import { forFramework } from './outcomes.ts'
import { endTask } from './statuses.ts'

/** Pause before an executor is asked again, ms, since it may be about to report the task. */
const askAgainMs = 5000

/** Ends tasks that a SUBSCRIBE should list but does not. */
export function dropLost(
  state: AgentState,
  executor: Executor,
  { unacknowledged_tasks, launches_seen }: Payload<typeof ExecutorSubscribed>,
  cx: Context,
): void {
  const named = new Set(unacknowledged_tasks.map(({ task_id }) => task_id.value))
  const unreconciled: AgentTask[] = []
  for (const task of [...executor.tasks.values()]) {
    if (!awaitsFirstStatus(task) || named.has(task.info.task_id.value)) continue
    if (precedes(task, launches_seen)) drop(state, task, cx)
    else unreconciled.push(task)
  }
  askAgain(executor, unreconciled, cx)
}

/** The task was sent, and has had no status since. */
function awaitsFirstStatus({ phase, state }: AgentTask): boolean {
  return phase === 'launched' && state === 'TASK_STAGING'
}

/** Launches from before the restart precede all later ones. */
function precedes({ launch = 0 }: AgentTask, launchesSeen: number | undefined): boolean {
  return launchesSeen !== undefined && launch <= launchesSeen
}

function askAgain(executor: Executor, unreconciled: readonly AgentTask[], cx: Context): void {
  const timer = `doubt ${executor.container}`
  cx.cancel(timer)
  if (unreconciled.length === 0) return
  cx.after(timer, askAgainMs, () => {
    if (executor.phase !== 'running' || !unreconciled.some(awaitsFirstStatus)) return
    event(executor, { type: 'HEARTBEAT', resubscribe: true }, cx)
    askAgain(executor, unreconciled, cx)
  })
}

function drop(state: AgentState, task: AgentTask, cx: Context): void {
  const status = {
    state: forFramework(task.executor.framework.info, 'TASK_DROPPED'),
    reason: 'REASON_AGENT_RESTARTED',
    message: 'the task did not reach its executor',
  } as const
  endTask(state, task, status, cx)
}
