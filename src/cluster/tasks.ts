/** Lists the master's tasks, and finds the one that a user names. */

import { workloadLabel } from '../../protocol/master/usage.ts'
import { GetTasks, type MasterTasks } from '../../protocol/operator/index.ts'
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
import { containerStatusOf } from '../sandbox/task.ts'
import { MAIN_PART } from '../workloads/spec.ts'
import type { ClusterClient } from './connection.ts'
import { type Candidate, type Caution, idsIn, notFound, resolveId, resolveToEnd } from './ids.ts'
import { type VisibleTeams, visibleTeams } from './teams.ts'

/**
 * Active, unreachable and completed tasks.
 * @param id_prefix lets the master leave out the others. COMPAT(0.9.0): its masters send all.
 */
export async function allTasks(client: ClusterClient, id_prefix?: string): Promise<Task[]> {
  return joined((await client.master(GetTasks, id_prefix ? { id_prefix } : {})).get_tasks)
}

/** All tasks, with only the fields of `brief` in GET_TASKS. They take a third of the bytes. */
export async function briefTasks(client: ClusterClient): Promise<Task[]> {
  return joined((await client.master(GetTasks, { brief: true })).get_tasks)
}

function joined({ tasks, unreachable_tasks, completed_tasks }: MasterTasks): Task[] {
  return [...tasks, ...unreachable_tasks, ...completed_tasks]
}

/** A task that a user may name. */
export interface TaskCandidate extends Candidate {
  /** Of several tasks with the same name, these are meant. */
  readonly isLive: boolean
  /** The top-level role in which it runs, if its id may not say so. */
  readonly role?: string | undefined
}

/**
 * The task that a user means. Besides an id or its prefix, that is the name of an instance, as in
 * `web-0` or `shop/web-0`, or of a service with one instance. A name means the task that lives, or
 * else the last one.
 * @param tasks oldest first
 * @throws CommandError NOT_FOUND, or AMBIGUOUS_ID with the candidates
 */
export function resolveTask<C extends TaskCandidate>(typed: string, tasks: readonly C[]): C {
  return resolveId('task', ...narrow(typed, tasks))
}

/** What decides the role of a name that has none. `chosen` is `--role`. */
type Scope = Partial<VisibleTeams> & { readonly chosen?: string }

/** What to look for, and the tasks to look among. */
function narrow<C extends TaskCandidate>(
  typed: string,
  all: readonly C[],
  scope?: Scope,
): [string, C[]] {
  const given = withRole(all, typed, scope)
  // An init task or sidecar counts only if it is named, because its id begins with its main task's.
  const tasks = all.filter(({ id }) => {
    const { task_id, part } = splitTaskId(id)
    return (
      part === undefined || given.includes(partTaskId(task_id, '')) || namesOf(id).includes(given)
    )
  })
  const named = tasks.filter(({ id }) => namesOf(id).includes(given))
  if (named.length === 0 || tasks.some(({ id }) => id === given)) return [given, tasks]
  const live = named.filter(({ isLive }) => isLive)
  const last = new Map(named.map((task) => [namesOf(task.id)[0], task]))
  const meant = live.length > 0 ? live : [...last.values()]
  return [typed, meant.map((task) => ({ ...task, names: [typed], label: task.id }))]
}

/** `web-0` and `web` for `web-0-1a790bac`; `web-0.logs` and `web.logs` for its sidecar. */
function namesOf(id: string): string[] {
  const [, instance, service, part = ''] = /^((.+)-\d+)-[0-9a-f]{8}(\.[^.]+)?$/.exec(id) ?? []
  return instance === undefined ? [] : [instance + part, service + part]
}

const roleInId = ({ id }: TaskCandidate) => roleOfTaskId(splitTaskId(id).task_id)

function isKnown(tasks: readonly TaskCandidate[], text: string): boolean {
  return tasks.some(
    ({ id, names }) => id.startsWith(text) || names?.includes(text) || namesOf(id).includes(text),
  )
}

/**
 * As ids spell it. A name without a role is in the chosen one, else in the only role that has tasks, or else in the default team.
 * @throws CommandError NOT_FOUND if only other roles have the name
 */
function withRole(tasks: readonly TaskCandidate[], typed: string, scope: Scope = {}): string {
  const { names = [], defaultTeam, chosen } = scope
  const inIds = tasks.map(roleInId)
  // The tasks of a team's own frameworks have any ids.
  const isOneTeam = new Set(tasks.map(({ role }, at) => role ?? inIds[at])).size === 1
  const roles = new Set(inIds.filter((role) => role !== undefined))
  // She no longer sees the tasks of a team that she has left, but may still mean them.
  const hasLeft = defaultTeam !== undefined && !names.includes(defaultTeam)
  const role = chosen ?? (isOneTeam && roles.size === 1 && !hasLeft ? [...roles][0] : defaultTeam)
  const found = [typed, idPrefixOf(qualifyName(typed, role))].find((text) => isKnown(tasks, text))
  if (found !== undefined) return found
  const elsewhere = [...roles]
    .map((each) => `${each}/${typed}`)
    .filter((name) => isKnown(tasks, idPrefixOf(name)))
  if (elsewhere.length === 0) return typed
  const { code, message } = notFound('task', typed, [])
  throw new CommandError(code, message, `Did you mean ${elsewhere.slice(0, 10).join(' or ')}?`)
}

/** Ids in the default role have no prefix, so a short name would match them although another role is chosen. */
function withoutDefaultRole<C extends TaskCandidate>(
  all: readonly C[],
  typed: string,
  chosen: string,
) {
  if (chosen === '*' || typed.includes('/')) return all
  return all.filter((task) => {
    const [instance] = namesOf(splitTaskId(task.id).task_id)
    const isInDefault = instance !== undefined && roleInId(task) === undefined
    return !isInDefault || task.role === chosen.split('/')[0] || typed.startsWith(`${instance}-`)
  })
}

/** Asks for the login's teams only if the meaning depends on them. */
async function narrowFor<C extends TaskCandidate>(
  client: ClusterClient,
  typed: string,
  all: readonly C[],
) {
  const { role: chosen } = client
  if (chosen) return narrow(typed, withoutDefaultRole(all, typed, chosen), { chosen })
  const lacksRole = !typed.includes('/') && !isKnown(all, typed) && all.some(roleInId)
  return narrow(typed, all, lacksRole ? await visibleTeams(client) : undefined)
}

/**
 * The tasks that the operands may mean. One that begins an id as it stands needs only the tasks that
 * begin like it. Otherwise, its meaning and the advice of an error depend on all of them.
 */
async function candidatesFor(client: ClusterClient, operands: readonly string[]) {
  const [typed = '', ...others] = operands
  // The id of `web.logs` has the instance before the dot.
  const [prefix] = typed.split('.')
  if (prefix && others.length === 0 && !/[/,]/.test(typed)) {
    const alike = candidatesOf(await allTasks(client, prefix))
    const { role } = client
    if (isKnown(role ? withoutDefaultRole(alike, typed, role) : alike, typed)) return alike
  }
  return candidatesOf(await allTasks(client))
}

/** The master's tasks may also be named as FRAMEWORK/TASK. */
function candidatesOf(tasks: readonly Task[]) {
  const changed = ({ statuses }: Task) => statuses?.at(-1)?.timestamp ?? 0
  return tasks
    .toSorted((a, b) => changed(a) - changed(b))
    .map((task) => {
      const label = `${task.framework_id.value}/${task.task_id.value}`
      const role = task.resources?.[0]?.allocation_info?.role?.split('/')[0]
      const isLive = !isTerminal(task.state)
      const id = task.task_id.value
      return { id, names: [label], label, ...chosenIn(task), isLive, role, task }
    })
}

/** The record of the service or job that a task belongs to, as in `job/lab/fit`. */
function workloadOf({ labels }: Task): string | undefined {
  return labels?.labels?.find(({ key }) => key === workloadLabel)?.value
}

/** The name of its service or job, as its id spells it. Any prefix can name another task. */
function chosenIn(task: Task): Pick<Candidate, 'chosen'> {
  const name = idPrefixOf(workloadOf(task)?.replace(/^\w+\//, '') ?? '')
  return name !== '' && task.task_id.value.startsWith(name) ? { chosen: name } : {}
}

/** Where a task stands in its job; undefined if it has none. */
export function elementOf(task: Task): { job: string; run: string; index: string } | undefined {
  const [, job] = /^job\/(.+)/.exec(workloadOf(task) ?? '') ?? []
  const [, run, index] = /-(\d+)-(\d+)-[0-9a-f]{8}$/.exec(task.task_id.value) ?? []
  return job && run && index ? { job, run, index } : undefined
}

export async function findTask(client: ClusterClient, typed: string): Promise<Task> {
  const all = await candidatesFor(client, [typed])
  return resolveId('task', ...(await narrowFor(client, typed, all))).task
}

/** @param caution for a command that ends the tasks: all are confirmed before it changes anything */
export async function findTasks(
  client: ClusterClient,
  operands: readonly string[],
  caution?: Caution<Candidate>,
): Promise<Task[]> {
  const all = await candidatesFor(client, operands)
  const found = new Set<Task>()
  for (const typed of idsIn(operands, all)) {
    const meant = await narrowFor(client, typed, all)
    const { task } = caution
      ? await resolveToEnd('task', ...meant, caution)
      : resolveId('task', ...meant)
    found.add(task)
  }
  return [...found]
}

/** For commands that need a running task: other tasks count only if none that runs matches. */
export async function findRunningTask(
  client: ClusterClient,
  typed: string,
  part = '',
): Promise<Task> {
  const all = await candidatesFor(client, [typed])
  const isMain = part === '' || part === MAIN_PART
  const [given, meant] = await narrowFor(client, typed, all)
  // A main task has not started while its init tasks run.
  const running = meant.filter(({ task, isLive }) =>
    isMain ? task.state === 'TASK_RUNNING' : isLive,
  )
  const isAny = running.some(({ id, names }) => id.startsWith(given) || names.includes(given))
  const main = resolveId('task', given, isAny ? running : meant).task
  if (isMain) return main
  const prefix = partTaskId(main.task_id.value, '')
  const parts = all.filter(({ id }) => id.startsWith(prefix)).map(({ task }) => task)
  const nameOf = ({ task_id }: Task) => task_id.value.slice(prefix.length)
  const found = parts.find((task) => nameOf(task) === part)
  if (found !== undefined) return found
  const next = `Its parts: ${[MAIN_PART, ...parts.map(nameOf)].join(', ')}`
  throw new CommandError('NOT_FOUND', `${main.task_id.value} has no part ${part}`, next)
}

/** The master's current record of the task; undefined if the master has forgotten it. */
export async function currentTask(client: ClusterClient, task: Task): Promise<Task | undefined> {
  return (await allTasks(client, task.task_id.value)).find(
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
