/** Whether a task has a persistent volume. No task on another agent can then take its place. */
import { fieldOf, listOf } from './launches.ts'

/** The master puts this label on its own statuses of such a task. Meseta only. */
export const volumeLabel = 'persistent_volume'

/** Both may be malformed, or absent. */
export function usesVolume(task: unknown, executor?: unknown): boolean {
  return [task, executor].some((user) =>
    listOf(fieldOf(user, 'resources')).some((each) => fieldOf(each, 'disk', 'persistence')),
  )
}
