/**
 * Converts documents of the cluster to rows of tables. Expensive values are calculated once for
 * each document.
 */

import type { Resource } from '../../../protocol/v1/resources.ts'
import type { AgentState, FrameworkState } from '../../../protocol/v1/state.ts'
import { enteredAt, isTerminal, type TaskState } from '../../../protocol/v1/status.ts'
import type { Task } from '../../../protocol/v1/task.ts'
import { defined } from '../../../src/base/defined.ts'
import { exitStatusOf } from '../../../src/sandbox/task.ts'
import type {
  AgentCondition,
  AgentRow,
  Amount,
  Counts,
  FrameworkCondition,
  FrameworkRow,
  TaskRow,
} from '../../../src/ui/view-models/index.ts'
import { entryOf } from '../entry-of.ts'
import type { Contents, TaskRow as MirrorRow } from '../mirror/index.ts'
import type { History } from './history.ts'

/** The resources shown on the pages, in this order. */
const names = ['cpus', 'mem', 'disk', 'gpus'] as const
type Sums = Readonly<Record<(typeof names)[number], number>>

const noSums: Sums = { cpus: 0, mem: 0, disk: 0, gpus: 0 }

/** Caches the result of `make` for as long as the document exists. */
function memoize<Key extends object, Value>(make: (key: Key) => Value): (key: Key) => Value {
  const known = new WeakMap<Key, Value>()
  return (key) => entryOf(known, key, () => make(key))
}

/** Without revocable resources. */
export function sumsOf(resources: readonly Resource[] = []): Sums {
  const sums = { ...noSums }
  for (const { name, scalar, revocable } of resources) {
    if (scalar !== undefined && revocable === undefined && name in sums)
      sums[name as keyof Sums] += scalar.value
  }
  return sums
}

/** Resources without any amount are left out, except CPUs and memory. */
export function amountsOf(total: Sums, allocated: Sums, offered: Sums): Amount[] {
  return names
    .filter((name) => total[name] > 0 || name === 'cpus' || name === 'mem')
    .map((name) => ({
      name,
      total: rounded(total[name]),
      allocated: rounded(allocated[name]),
      offered: rounded(offered[name]),
    }))
}

export const agentSums = memoize((agent: AgentState) => ({
  total: sumsOf(agent.total_resources ?? agent.agent_info.resources),
  allocated: sumsOf(agent.allocated_resources),
  offered: sumsOf(agent.offered_resources),
}))

function addSums(left: Sums, right: Sums): Sums {
  return {
    cpus: left.cpus + right.cpus,
    mem: left.mem + right.mem,
    disk: left.disk + right.disk,
    gpus: left.gpus + right.gpus,
  }
}

/** The cluster's total resources. */
export function clusterSums({ agents }: Pick<Contents, 'agents'>) {
  let total = noSums
  let allocated = noSums
  let offered = noSums
  for (const agent of agents.values()) {
    const sums = agentSums(agent)
    total = addSums(total, sums.total)
    allocated = addSums(allocated, sums.allocated)
    offered = addSums(offered, sums.offered)
  }
  return { total, allocated, offered }
}

export function rounded(value: number): number {
  return Math.round(value * 100) / 100
}

export function conditionOf(agent: AgentState): AgentCondition {
  const { active, deactivated, drain_info } = agent
  if (drain_info?.state === 'DRAINING') return 'draining'
  if (drain_info?.state === 'DRAINED') return 'drained'
  if (deactivated === true) return 'deactivated'
  return active ? 'active' : 'disconnected'
}

/** Milliseconds of a Mesos time, which counts nanoseconds. */
export function msOf(time: { readonly nanoseconds: number } | undefined): number | undefined {
  return time === undefined ? undefined : Math.round(time.nanoseconds / 1e6)
}

export function agentRow(agent: AgentState, { tasks }: Pick<Contents, 'tasks'>): AgentRow {
  const { agent_info, version, registered_time, drain_info, estimated_drain_start_time } = agent
  const id = agent_info.id?.value ?? ''
  const { total, allocated, offered } = agentSums(agent)
  const condition = conditionOf(agent)
  const began = msOf(estimated_drain_start_time)
  const grace = msOf(drain_info?.config.max_grace_period)
  return defined({
    id,
    host: agent_info.hostname,
    condition,
    tasks: activeOf(tasks.countsOfAgent(id)),
    amounts: amountsOf(total, allocated, offered),
    version: version || undefined,
    since: condition === 'disconnected' ? undefined : msOf(registered_time),
    zone: agent_info.domain?.fault_domain?.zone.name,
    until: began !== undefined && grace !== undefined ? began + grace : undefined,
  })
}

/** Number of tasks that have not ended. */
function activeOf(counts: Counts<TaskState>): number {
  let sum = 0
  for (const [state, count] of Object.entries(counts))
    if (!isTerminal(state as TaskState)) sum += count
  return sum
}

export function activeCounts(counts: Counts<TaskState>): Counts<TaskState> {
  return Object.fromEntries(
    Object.entries(counts).filter(([state]) => !isTerminal(state as TaskState)),
  )
}

export function frameworkCondition(framework: FrameworkState, ended: boolean): FrameworkCondition {
  if (ended) return 'ended'
  if (framework.recovered) return 'recovering'
  if (!framework.connected) return 'disconnected'
  return framework.active ? 'active' : 'suppressed'
}

/** @param whole the cluster's total */
export function frameworkRow(
  framework: FrameworkState,
  { tasks }: Pick<Contents, 'tasks'>,
  whole: Sums,
  ended = false,
): FrameworkRow {
  const { framework_info: info, registered_time, unregistered_time } = framework
  const id = info.id?.value ?? ''
  return {
    id,
    name: info.name,
    condition: frameworkCondition(framework, ended),
    roles: info.roles ?? [info.role ?? '*'],
    tasks: tasks.countsOfFramework(id),
    share: shareOf(frameworkSums(framework), whole),
    ...defined({ since: msOf(registered_time), ended: msOf(unregistered_time) }),
  }
}

export const frameworkSums = memoize((framework: FrameworkState) =>
  sumsOf(framework.allocated_resources),
)

/** The largest fraction of any resource, which allocation compares. */
export function shareOf(part: Sums, whole: Sums): number {
  return Math.max(...names.map((name) => (whole[name] > 0 ? part[name] / whole[name] : 0)))
}

/** Fields of a row that the mirror does not have at hand. */
const taskDetails = memoize((row: MirrorRow) => detailsOf(row.document()))

function detailsOf({ resources, statuses = [], state }: Task) {
  const { cpus, mem } = sumsOf(resources)
  const running = enteredAt(statuses.find((status) => status.state === 'TASK_RUNNING'))
  const last = statuses.findLast((status) => status.state === state) ?? statuses.at(-1)
  const exit = exitStatusOf(last)
  return defined({
    cpus: rounded(cpus),
    mem: rounded(mem),
    result: exit ? `exit ${exit}` : state === 'TASK_FINISHED' ? '' : (last?.message ?? ''),
    started: running === undefined ? undefined : Math.round(running * 1000),
    ended: isTerminal(state) && last?.timestamp ? Math.round(last.timestamp * 1000) : undefined,
  })
}

/** The cluster's state, and the history, which still knows the hosts of lost agents. */
export interface Known {
  readonly contents: Contents
  readonly history: History
}

export function taskRow(row: MirrorRow, known: Known): TaskRow {
  const { id, name, state, framework, agent, begun } = row
  return {
    id,
    name,
    state,
    framework,
    frameworkName: frameworkName(framework, known.contents),
    agent,
    host: hostName(agent, known),
    begun,
    ...taskDetails(row),
  }
}

export function frameworkName(
  id: string,
  { frameworks, completedFrameworks }: Pick<Contents, 'frameworks' | 'completedFrameworks'>,
): string {
  const framework = frameworks.get(id) ?? completedFrameworks.get(id)
  return framework?.framework_info.name || id
}

export function hostName(id: string, { contents, history }: Known): string {
  return contents.agents.get(id)?.agent_info.hostname || history.hostOf(id)
}
