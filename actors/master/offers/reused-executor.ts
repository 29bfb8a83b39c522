/**
 * Tasks whose executor has `reuse`. Such a task need not repeat the description of a running executor,
 * which a restarted scheduler may not know: its resources depend on the offer that started it.
 */
import type { ExecutorInfo, TaskInfo } from '../../../protocol/v1/index.ts'
import type { LaunchContext } from './task-validation.ts'

export interface Resolved {
  /** As its agent gets and stores it. */
  readonly task: TaskInfo
  /** The whole description of its executor. */
  readonly executor: ExecutorInfo | undefined
}

/** Undefined if the task only refers to an executor that has ended, as it may after any offer. */
export function resolveExecutor(task: TaskInfo, context: LaunchContext): Resolved | undefined {
  const { executor } = task
  if (!executor?.reuse) return { task, executor }
  const { executor_id, command: { value, user } = {} } = executor
  const running = context.runningExecutor(executor_id.value)
  if (running === undefined) return value === undefined ? undefined : { task, executor }
  // The framework's permission was checked for the user that the task names.
  if ((user || '') !== (running.command?.user || '')) return { task, executor }
  const reference = { executor_id, reuse: true, ...(user && { command: { user } }) }
  return { task: { ...task, executor: reference }, executor: running }
}
