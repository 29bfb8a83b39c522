/** Builds the TaskInfo of a task that an executor runs. */
import type { ExecutorInfo } from '../../../protocol/v1/command.ts'
import type { TaskInfo } from '../../../protocol/v1/task.ts'
import { type CommandOptions, type Place, type TaskOptions, taskOf } from '../task-info.ts'
import type { Executor } from './definition.ts'
import { encodeInput } from './values.ts'

export interface ExecutorTaskOptions
  extends Omit<TaskOptions, keyof CommandOptions | 'command' | 'executor'> {
  /** Default: that of the need. You must take the resources for an ExecutorInfo yourself. */
  readonly executor?: Executor | ExecutorInfo
  /** For the executor's function: a value that JSON can hold, or bytes. */
  readonly input?: unknown
}

/** Without its resources and its executor. @throws TypeError for a wrong option */
export function executorTaskOf(place: Place, options: ExecutorTaskOptions): TaskInfo {
  const { executor: _, input, ...fields } = options
  const shared = ['env', 'uris', 'user'].find((name) => name in fields)
  if (shared !== undefined)
    throw new TypeError(
      `the tasks of an executor share its process, so give ${shared} to the executor`,
    )
  const { command: __, ...task } = taskOf(place, '', fields)
  return { ...task, ...encodeInput(input, fields.labels) }
}
