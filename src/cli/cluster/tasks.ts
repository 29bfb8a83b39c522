/** Lists the master's tasks, and finds the one that a user names. */
import { GetTasks } from '../../../protocol/operator.ts'
import type { ContainerId } from '../../../protocol/v1/ids.ts'
import type { Task } from '../../../protocol/v1/task.ts'
import { CommandError } from '../errors.ts'
import type { ClusterClient } from './connection.ts'
import { resolveId } from './ids.ts'

/** Active, unreachable and completed tasks. */
export async function allTasks(client: ClusterClient): Promise<Task[]> {
  const { get_tasks: listed } = await client.master(GetTasks)
  return [...listed.tasks, ...listed.unreachable_tasks, ...listed.completed_tasks]
}

/** Finds a task by unique prefix of its id, or as FRAMEWORK/TASK. */
export async function findTask(client: ClusterClient, given: string): Promise<Task> {
  return resolveId('task', given, candidatesOf(await allTasks(client))).task
}

/** The same for commands that need a running task: those that have ended count only without one. */
export async function findRunningTask(client: ClusterClient, given: string): Promise<Task> {
  const all = await allTasks(client)
  const running = all.filter(({ state }) => state === 'TASK_RUNNING')
  const isAny = running.some(({ task_id }) => task_id.value.startsWith(given))
  return resolveId('task', given, candidatesOf(isAny ? running : all)).task
}

export function candidatesOf(tasks: readonly Task[]) {
  return tasks.map((task) => {
    const label = `${task.framework_id.value}/${task.task_id.value}`
    return { id: task.task_id.value, names: [label], label, task }
  })
}

/** The master's current record of the task; undefined if the master has forgotten it. */
export async function currentTask(client: ClusterClient, task: Task): Promise<Task | undefined> {
  return (await allTasks(client)).find(
    ({ task_id, framework_id }) =>
      task_id.value === task.task_id.value && framework_id.value === task.framework_id.value,
  )
}

/** @throws CommandError for a task that is not running */
export function containerOf({ task_id, state, statuses = [] }: Task): ContainerId {
  const found = statuses.findLast(({ container_status }) => container_status?.container_id)
  const id = found?.container_status?.container_id
  if (state === 'TASK_RUNNING' && id !== undefined) return id
  throw new CommandError('NOT_RUNNING', `${task_id.value} is not running: it is ${state}`)
}
