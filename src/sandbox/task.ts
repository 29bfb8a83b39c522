/** The facts of a task that follow from its statuses. */
import { exitStatusLabel, isTerminal, type TaskStatus } from '../../protocol/v1/status.ts'
import type { Task } from '../../protocol/v1/task.ts'
import { summarize, type UsageSummary } from '../usage/task-usage.ts'

/** The path of a task's sandbox on its agent. A task of a group has one inside its executor's. */
export function sandboxPath(
  task: Pick<Task, 'framework_id' | 'executor_id' | 'task_id' | 'statuses'>,
): string {
  const { framework_id, executor_id, task_id } = task
  // The executor of a plain command has the id of its task.
  const executor = executor_id?.value ?? task_id.value
  const whole = `/frameworks/${framework_id.value}/executors/${executor}/runs/latest`
  return containerStatusOf(task)?.container_id?.parent ? `${whole}/tasks/${task_id.value}` : whole
}

/** The last report that names the task's container. */
export function containerStatusOf({
  statuses = [],
}: Pick<Task, 'statuses'>): TaskStatus['container_status'] {
  return statuses.findLast(({ container_status }) => container_status?.container_id)
    ?.container_status
}

/** The exit code of the task's command, 128 + n for signal n; undefined if unknown. */
export function exitStatusOf(status: TaskStatus | undefined): number | undefined {
  const text = status?.labels?.labels?.find(({ key }) => key === exitStatusLabel)?.value ?? ''
  return /^\d{1,3}$/.test(text) && Number(text) <= 255 ? Number(text) : undefined
}

/** SIGKILL and SIGTERM. They come from outside, as from an operator's shell or a host that shuts down. */
const killedStatuses = [128 + 9, 128 + 15]

/** Whether the program has failed by its own doing: it has exited with an error, crashed, or exceeded its memory. */
export function hasFailedByItself(status: TaskStatus): boolean {
  if (status.state !== 'TASK_FAILED') return false
  if (status.reason !== undefined) return status.reason === 'REASON_CONTAINER_LIMITATION_MEMORY'
  const code = exitStatusOf(status)
  return code !== undefined && !killedStatuses.includes(code)
}

/** What a task used and asked for. Null if it has run and ended, but nobody has measured it. */
export function usageOf({
  state,
  statuses = [],
  resources = [],
}: Pick<Task, 'state' | 'statuses' | 'resources'>): UsageSummary | null | undefined {
  const end = statuses.findLast(({ usage }) => usage !== undefined)
  if (end?.usage === undefined) {
    const hasRun = statuses.some((status) => status.state === 'TASK_RUNNING')
    return hasRun && isTerminal(state) ? null : undefined
  }
  const sum = (wanted: string) =>
    resources
      .filter(({ name }) => name === wanted)
      .reduce((total, { scalar }) => total + Math.round((scalar?.value ?? 0) * 1000), 0) / 1000
  const asked = { cpus: sum('cpus'), mem: sum('mem') }
  return summarize([{ usage: end.usage, asked, isFinished: end.state === 'TASK_FINISHED' }])
}
