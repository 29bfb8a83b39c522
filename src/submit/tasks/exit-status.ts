/** The exit code of `meseta run` for the end of a task. */
import { exitStatusLabel, type TaskStatus } from '../../../protocol/v1/status.ts'
import { exitCodes } from '../../base/command-error.ts'
import type { TaskProgress } from '../../framework/index.ts'

/** Wait status of a process, as defined by POSIX. */
const exitCodeMax = 255

/** The exit code of the task's command, 128 + n for signal n; undefined if unknown. */
export function exitStatusOf(status: TaskStatus | undefined): number | undefined {
  const label = status?.labels?.labels?.find(({ key }) => key === exitStatusLabel)
  if (label?.value === undefined || !/^\d{1,3}$/.test(label.value)) return undefined
  const code = Number(label.value)
  return code <= exitCodeMax ? code : undefined
}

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
