/** Lists the master's tasks, and finds the one that a user names. */

import { GetTasks } from '../../protocol/operator/index.ts'
import type { ContainerId } from '../../protocol/v1/ids.ts'
import { isTerminal } from '../../protocol/v1/status.ts'
import type { Task } from '../../protocol/v1/task.ts'
import {
  idPrefixOf,
  partTaskId,
  qualifyName,
  roleOfTaskId,
  splitTaskId,
} from '../../protocol/work/names.ts'
import { CommandError } from '../base/command-error.ts'
import { containerStatusOf } from '../client/task.ts'
import { MAIN_PART } from '../workloads/spec.ts'
import type { ClusterClient } from './connection.ts'
import { resolveId } from './ids.ts'

/** Active, unreachable and completed tasks. */
export async function allTasks(client: ClusterClient): Promise<Task[]> {
  const { get_tasks: listed } = await client.master(GetTasks)
  return [...listed.tasks, ...listed.unreachable_tasks, ...listed.completed_tasks]
}

/** Finds a task by unique prefix of its id, or as FRAMEWORK/TASK. */
export async function findTask(client: ClusterClient, given: string): Promise<Task> {
  const all = await allTasks(client)
  return resolveTask(all, withRole(all, given))
}

/** A member of a team sees the tasks of one role, and may leave it out, as in the names of services. */
export function withRole(tasks: readonly Task[], given: string): string {
  const ids = tasks.map(({ task_id }) => task_id.value)
  if (given === '' || ids.some((id) => id.startsWith(given))) return given
  const [role, ...others] = new Set(ids.map((id) => roleOfTaskId(splitTaskId(id).task_id)))
  if (role === undefined || others.length > 0) return given
  const full = idPrefixOf(qualifyName(given, role))
  return ids.some((id) => id.startsWith(full)) ? full : given
}

function resolveTask(tasks: readonly Task[], given: string): Task {
  return resolveId('task', given, candidatesOf(tasks, [given])).task
}

/** The same for commands that need a running task: those that have ended count only without one. */
export async function findRunningTask(
  client: ClusterClient,
  typed: string,
  part = '',
): Promise<Task> {
  const all = await allTasks(client)
  const given = withRole(all, typed)
  const isMain = part === '' || part === MAIN_PART
  // A main task has not started while its init tasks run.
  const running = all.filter(({ state }) =>
    isMain ? state === 'TASK_RUNNING' : !isTerminal(state),
  )
  const isAny = running.some(({ task_id }) => task_id.value.startsWith(given))
  const main = resolveTask(isAny ? running : all, given)
  if (isMain) return main
  const prefix = partTaskId(main.task_id.value, '')
  const parts = all.filter(({ task_id }) => task_id.value.startsWith(prefix))
  const nameOf = ({ task_id }: Task) => task_id.value.slice(prefix.length)
  const found = parts.find((task) => nameOf(task) === part)
  if (found !== undefined) return found
  const next = `Its parts: ${[MAIN_PART, ...parts.map(nameOf)].join(', ')}`
  throw new CommandError('NOT_FOUND', `${main.task_id.value} has no part ${part}`, next)
}

/** `web-0` means the instance that runs now, although the ids of those before it begin alike. */
export function withoutPredecessors(tasks: readonly Task[], given: readonly string[]): Task[] {
  const matches = ({ task_id }: Task, each: string) =>
    /-\d+$/.test(each) && task_id.value.startsWith(`${each}-`)
  const live = tasks.filter(({ state }) => !isTerminal(state))
  const replaced = given.filter((each) => live.some((task) => matches(task, each)))
  return tasks.filter(
    (task) => !isTerminal(task.state) || !replaced.some((each) => matches(task, each)),
  )
}

/** An init task or sidecar counts only if it is named, because its id begins with its main task's. */
export function candidatesOf(tasks: readonly Task[], given: readonly string[]) {
  const mayBeMeant = (task: Task) => {
    const { task_id, part } = splitTaskId(task.task_id.value)
    return part === undefined || given.some((each) => each.includes(partTaskId(task_id, '')))
  }
  return tasks.filter(mayBeMeant).map((task) => {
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
export function containerOf(task: Task): ContainerId {
  const { task_id, state } = task
  const id = containerStatusOf(task)?.container_id
  if (state === 'TASK_RUNNING' && id !== undefined) return id
  throw new CommandError('NOT_RUNNING', `${task_id.value} is not running: it is ${state}`)
}
