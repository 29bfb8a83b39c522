/** Waits for the next attempt of an MPI program. */
import type { RunState } from '../../../protocol/work/index.ts'

export type FirstTask = RunState['tasks'][number]

export interface RunWatch {
  /** The present state of the run. */
  look(): Promise<RunState | undefined>
  /** Whether the master lists the task. */
  isLaunched(taskId: string): Promise<boolean>
  /** Between two looks. */
  pause(): Promise<unknown>
}

/**
 * Resolves with task 0 of the attempt after `former`, or without a task if the run has ended. The scheduler
 * also lists a launch that the master is about to drop, because its offer was outdated. That is not an attempt.
 */
export async function nextAttempt(
  { look, isLaunched, pause }: RunWatch,
  former: FirstTask | undefined,
): Promise<{ readonly run: RunState; readonly task: FirstTask | undefined }> {
  for (; ; await pause()) {
    const run = await look()
    if (run === undefined) continue
    const task = run.tasks.find(({ index, task_id }) => index === 0 && task_id !== former?.task_id)
    if (run.ended !== undefined || (task && (await isLaunched(task.task_id)))) return { run, task }
  }
}
