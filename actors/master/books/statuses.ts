/** Task statuses created by the master. */
import type { TaskReference } from '../../../protocol/agent/index.ts'
import { usesVolume, volumeLabel } from '../../../protocol/scheduler/task-volumes.ts'
import { isTerminal, type TaskState, type TaskStatus } from '../../../protocol/v1/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { type Framework, isPartitionAware, type MasterState, type Task } from './state.ts'

/** Has no uuid, because it needs no acknowledgement. */
export function masterStatus(taskId: string, state: TaskState, cx: Context): TaskStatus {
  return {
    task_id: { value: taskId },
    state,
    source: 'SOURCE_MASTER',
    timestamp: cx.now() / 1000,
  }
}

/** `aware` for frameworks with PARTITION_AWARE, otherwise TASK_LOST. */
export function stateForFramework(framework: Framework, aware: TaskState): TaskState {
  return isPartitionAware(framework) ? aware : 'TASK_LOST'
}

/** Statuses have no resources, so a restarted scheduler could not tell which tasks it may replace. */
export function volumeMark(state: MasterState, task: Task | undefined): Pick<TaskStatus, 'labels'> {
  if (task === undefined) return {}
  const executors = state.agents.get(task.agent_id.value)?.executors.get(task.framework_id.value)
  const executor = task.executor_id && executors?.get(task.executor_id.value)
  return usesVolume(task, executor) ? { labels: { labels: [{ key: volumeLabel }] } } : {}
}

/** Names a task to an agent, which must choose its last state if the launch never arrived. */
export function referenceTo({ frameworks }: MasterState, task: Task): TaskReference {
  const { framework_id, task_id } = task
  const framework = frameworks.get(framework_id.value)
  const isAware = framework !== undefined && isPartitionAware(framework)
  return { framework_id, task_id, ...(isAware && { partition_aware: true }) }
}

/**
 * The last state that was sent to the framework. Undefined if its agent has yet to report the end:
 * after a re-registration the books may contain the end of a task while its statuses are still on
 * their way.
 */
export function lastReportedState({
  state,
  status_update_state: told,
}: Task): TaskState | undefined {
  return told ?? (isTerminal(state) ? undefined : state)
}
