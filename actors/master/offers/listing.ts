/**
 * Lists what runs on agents, for the allocator's reviews (actors/allocator/review.ts). Nominations
 * wait for resources to come free, so they ask for occupants: each task, executor and offer by
 * itself. Preemption kills, so it asks for units: a command task, or an executor with all its tasks.
 * An executor with three tasks is four occupants, but one unit.
 */
import type {
  GangMember,
  ListedOccupant,
  ListedUnit,
  ListOccupants,
} from '../../../protocol/allocator/listing.ts'
import { workloadLabel } from '../../../protocol/master/usage.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import type { Resource } from '../../../protocol/v1/index.ts'
import { enteredAt } from '../../../protocol/v1/status.ts'
import { gangLabel } from '../../../protocol/v1/task.ts'
import { isPersistentVolume } from '../../../src/resources/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { sharesOf } from '../books/shares.ts'
import type { Agent, MasterState, Task } from '../books/state.ts'
import { killGraceMs } from '../tasks/kill.ts'
import { type Unit, unitsOn } from '../tasks/units.ts'

/** An answer takes no further optional agents once it has this many tasks: a few ms of work. */
const LISTED_TASKS_MAX = 5000

/** LIST_OCCUPANTS. Answered in one turn, so that it agrees with what the allocator was told before. */
export function listOccupants(
  state: MasterState,
  { as, agent_ids, optional_agent_ids = [] }: Payload<typeof ListOccupants>,
  cx: Context,
): void {
  const agents = []
  let tasks = 0
  for (const [index, agent_id] of [...agent_ids, ...optional_agent_ids].entries()) {
    const agent = state.agents.get(agent_id)
    if (index >= agent_ids.length && tasks >= LISTED_TASKS_MAX) break
    if (agent === undefined) continue
    if (index >= agent_ids.length) tasks += agent.tasks.size
    agents.push({
      agent_id,
      occupants: as === 'OCCUPANTS' ? occupantsOn(state, agent, cx) : [],
      units:
        as === 'UNITS'
          ? unitsOn(agent).map((unit) => listedUnitOf(state, agent, unit, cx.now()))
          : [],
    })
  }
  const awaited = Math.max(0, state.registry.admitted.size - state.agents.size)
  const listed = agents.flatMap(({ units }) => units)
  const gang_members = gangMembers(state, listed, cx.now())
  // Frozen, so that it is not copied.
  cx.reply(Object.freeze({ agents, gang_members, awaited }))
}

function occupantsOn(state: MasterState, agent: Agent, cx: Context): ListedOccupant[] {
  const running = unitsOn(agent).flatMap((unit) => occupantsIn(state, agent, unit, cx.now()))
  return [...running, ...offersOf(agent, cx.monotonic())]
}

/** The tasks of an executor end one by one, so the executor and each task are listed separately. */
function occupantsIn(
  state: MasterState,
  agent: Agent,
  unit: Unit,
  nowMs: number,
): ListedOccupant[] {
  const { frameworkId, executor, tasks } = unit
  const occupantsOf = (held: readonly Resource[] | undefined, sinceMs: number, task?: Task) => {
    const workload = task?.labels?.labels?.find(({ key }) => key === workloadLabel)?.value
    return sharesOf(frameworkId, agent.id, held).map(({ framework_id, role, resources }) => ({
      framework_id,
      role,
      resources,
      seconds: Math.max(0, nowMs - sinceMs) / 1000,
      ...(workload !== undefined && { workload }),
    }))
  }
  const startMs = ({ statuses }: Task) => 1000 * (enteredAt(statuses?.[0]) ?? nowMs / 1000)
  const occupants = tasks.flatMap((task) => occupantsOf(task.resources, startMs(task), task))
  if (executor === undefined) return occupants
  const sinceMs =
    state.executorsSeenMs.get(executor) ??
    tasks.reduce((first, task) => Math.min(first, startMs(task)), nowMs)
  state.executorsSeenMs.set(executor, sinceMs)
  return [...occupants, ...occupantsOf(executor.resources, sinceMs, tasks[0])]
}

function offersOf({ offers }: Agent, nowMs: number): ListedOccupant[] {
  return [...offers]
    .filter(({ share, framework }) => !share.lent || framework.roles.length > 1)
    .map(({ share: { framework_id, role, resources, lent }, createdMs }) => ({
      framework_id,
      role,
      resources,
      offer: lent ? 'LENT' : 'EXCLUSIVE',
      seconds: (nowMs - createdMs) / 1000,
    }))
}

function gangMembers(
  state: MasterState,
  listed: readonly ListedUnit[],
  nowMs: number,
): GangMember[] {
  const inGangs = listed.filter(({ gang }) => gang !== undefined)
  const gangs = new Set(inGangs.map(({ gang }) => gang))
  const agents = new Set<Agent>()
  for (const id of new Set(inGangs.map(({ framework_id }) => framework_id))) {
    for (const task of state.frameworks.get(id)?.tasks.values() ?? []) {
      const agent = state.agents.get(task.agent_id.value)
      if (agent !== undefined && gangs.has(gangOf([task]))) agents.add(agent)
    }
  }
  return [...agents].flatMap((agent) =>
    unitsOn(agent)
      .filter(({ tasks }) => gangs.has(gangOf(tasks)))
      .map((unit) => ({ agent_id: agent.id, unit: listedUnitOf(state, agent, unit, nowMs) })),
  )
}

/** The id of the first gang that one of the tasks names. */
function gangOf(tasks: readonly Task[]): string | undefined {
  for (const { framework_id, labels } of tasks) {
    const name = labels?.labels?.find(({ key }) => key === gangLabel)?.value
    if (name) return JSON.stringify([framework_id.value, name])
  }
  return undefined
}

function listedUnitOf(state: MasterState, agent: Agent, unit: Unit, nowMs: number): ListedUnit {
  const { frameworkId, executor, tasks } = unit
  const shares = [executor, ...tasks].flatMap((each) =>
    sharesOf(frameworkId, agent.id, each?.resources),
  )
  const role = shares[0]?.role ?? '*'
  const resources = shares.flatMap((share) => share.resources)
  const isExempt = hasVolume(resources) || shares.some((share) => share.role !== role)
  // A task that is being killed anyway counts as the youngest, so it is the first choice.
  const ages = tasks
    .filter((task) => !isTaskEnding(state, task))
    .map(({ statuses }) => nowMs / 1000 - (enteredAt(statuses?.[0]) ?? nowMs / 1000))
  const gang = gangOf(tasks)
  return {
    framework_id: frameworkId,
    framework_name: state.frameworks.get(frameworkId)?.info.name ?? '',
    role,
    ...(executor !== undefined && { executor_id: executor.executor_id.value }),
    tasks: tasks.map(({ task_id, name, labels }) => ({
      id: task_id.value,
      name,
      labels: Object.fromEntries((labels?.labels ?? []).map(({ key, value = '' }) => [key, value])),
    })),
    resources,
    seconds: Math.max(0, ...ages),
    state: isExempt ? 'EXEMPT' : isEnding(state, unit) ? 'ENDING' : 'RUNNING',
    ...(gang !== undefined && { gang }),
  }
}

export function hasVolume(resources: readonly Resource[] | undefined): boolean {
  return resources?.some(isPersistentVolume) ?? false
}

/**
 * Whether the unit will end within the time that a victim has. Any other unit must become a victim
 * before a preemption can count on its resources. For example, a task that is being killed with a
 * grace period of an hour is not ending. An executor is ending only as a victim, because it may
 * ignore a kill, stay without tasks, or get new tasks.
 */
function isEnding(state: MasterState, { executor, tasks }: Unit): boolean {
  if (executor !== undefined) return state.victims.has(executor)
  const task = tasks[0]!
  const order = state.kills.get(task)
  if (order === undefined) return false
  const grace = order.kill_policy?.grace_period ?? task.kill_policy?.grace_period
  return state.victims.has(task) || (grace?.nanoseconds ?? 0) <= killGraceMs(state) * 1e6
}

export function isTaskEnding({ kills }: MasterState, task: Task): boolean {
  return kills.has(task) || task.state === 'TASK_KILLING'
}
