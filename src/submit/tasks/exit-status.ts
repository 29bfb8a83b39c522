/** The exit code of `meseta run` for the end of a task. */

import { exitCodes } from '../../base/command-error.ts'
import type { TaskProgress } from '../../framework/index.ts'
import { exitStatusOf } from '../../sandbox/task.ts'

/**
 * 0 if all finished, 5 if the rules refused them, and 1 if one of several failed. A single task
 * gives its own exit code.
 */
export function exitCodeOf(all: readonly TaskProgress[]): number {
  const failed = all.filter(({ state }) => state !== 'TASK_FINISHED')
  const [only] = failed
  if (only === undefined) return exitCodes.ok
  if (failed.every(({ status }) => status?.reason?.endsWith('_UNAUTHORIZED')))
    return exitCodes.denied
  if (all.length > 1) return exitCodes.failure
  return exitStatusOf(only.status) || exitCodes.failure
}
