/**
 * The master's part of preemption. The allocator decides (actors/allocator/preemption). The master
 * lists tasks for it, warns the victims' frameworks with inverse offers, and kills.
 */
import type {
  GangMember,
  ListedOccupant,
  ListOccupants,
  Preempt,
} from '../../../protocol/allocator-preemption.ts'
import type { Payload } from '../../../protocol/message.ts'
import type { Resource } from '../../../protocol/v1/index.ts'
import { enteredAt } from '../../../protocol/v1/status.ts'
import { gangLabel } from '../../../protocol/v1/task.ts'
import { isPersistentVolume, merge } from '../../../src/resources/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { count } from '../books/counters.ts'
import { rescindOffers } from '../books/offers.ts'
import { endNotice, putNotice } from '../books/preemptions.ts'
import { documents, holdsResources, sharesOf } from '../books/shares.ts'
import type { Agent, Framework, MasterState, Notice, Task } from '../books/state.ts'
import { evict, killGraceMs } from '../tasks/kill.ts'
import { type Unit, unitsOn } from '../tasks/units.ts'

type Victim = Payload<typeof Preempt>['victims'][number]

/** An answer takes no further optional agents once it has this many tasks: a few ms of work. */
const LISTED_TASKS_MAX = 5000

/** LIST_OCCUPANTS. Answered in one turn, so that it agrees with what the allocator was told before. */
export function listOccupants(
  state: MasterState,
  { agent_ids, optional_agent_ids }: Payload<typeof ListOccupants>,
  cx: Context,
): void {
  const agents = []
  let tasks = 0
  for (const [index, agent_id] of [...agent_ids, ...optional_agent_ids].entries()) {
    const agent = state.agents.get(agent_id)
    if (index >= agent_ids.length && tasks >= LISTED_TASKS_MAX) break
    if (agent === undefined) continue
    if (index >= agent_ids.length) tasks += agent.tasks.size
    const occupants = unitsOn(agent).map((unit) => occupantOf(state, agent, unit, cx.now()))
    agents.push({ agent_id, occupants })
  }
  const awaited = Math.max(0, state.registry.admitted.size - state.agents.size)
  const listed = agents.flatMap(({ occupants }) => occupants)
  const gang_members = gangMembers(state, listed, cx.now())
  cx.reply(Object.freeze({ agents, gang_members, awaited }))
}

function gangMembers(
  state: MasterState,
  listed: readonly ListedOccupant[],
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
      .map((unit) => ({ agent_id: agent.id, occupant: occupantOf(state, agent, unit, nowMs) })),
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

function occupantOf(state: MasterState, agent: Agent, unit: Unit, nowMs: number): ListedOccupant {
  const { frameworkId, executor, tasks } = unit
  const shares = [executor, ...tasks].flatMap((each) =>
    sharesOf(frameworkId, agent.id, each?.resources),
  )
  const role = shares[0]?.role ?? '*'
  const resources = shares.flatMap((share) => share.resources)
  const isProtected = hasVolume(resources) || shares.some((share) => share.role !== role)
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
    state: isProtected ? 'PROTECTED' : isEnding(state, unit) ? 'ENDING' : 'RUNNING',
    ...(gang !== undefined && { gang }),
  }
}

function hasVolume(resources: readonly Resource[] | undefined): boolean {
  return resources?.some(isPersistentVolume) ?? false
}

/**
 * Whether it ends in the time that a victim has. Otherwise it must become a victim, also if it is
 * being killed. An executor may ignore a kill, stay without tasks, or get new ones.
 */
function isEnding(state: MasterState, { executor, tasks }: Unit): boolean {
  if (executor !== undefined) return state.victims.has(executor)
  const task = tasks[0]!
  const order = state.kills.get(task)
  if (order === undefined) return false
  const grace = order.kill_policy?.grace_period ?? task.kill_policy?.grace_period
  return state.victims.has(task) || (grace?.nanoseconds ?? 0) <= killGraceMs(state) * 1e6
}

function isTaskEnding({ kills }: MasterState, task: Task): boolean {
  return kills.has(task) || task.state === 'TASK_KILLING'
}

/** PREEMPT: brings the inverse offers in line with the list of victims, and kills those that are due. */
export function preempt(
  state: MasterState,
  { victims, rescind }: Payload<typeof Preempt>,
  cx: Context,
): void {
  for (const { agent_id, framework_id } of rescind) {
    const offers = [...(state.agents.get(agent_id)?.offers ?? [])]
    const chosen = offers.filter(({ framework }) => (framework_id ?? framework.id) === framework.id)
    rescindOffers(state, chosen, cx)
  }
  const warned = new Map<string, Victim[]>()
  const killed = new Set<string>()
  for (const victim of victims) {
    const { framework_id, agent_id, for_role, deadline_ms } = victim
    const key = JSON.stringify([framework_id, agent_id, for_role, deadline_ms])
    if (!victim.kill) warned.set(key, [...(warned.get(key) ?? []), victim])
    else if (kill(state, victim, cx)) killed.add(key)
  }
  for (const [key, notice] of state.notices) {
    const remaining = new Set(warned.get(key)?.flatMap(({ task_ids }) => task_ids))
    const isSpared = (id: string) => {
      const task = notice.framework.tasks.get(id)
      return !remaining.has(id) && !!task && holdsResources(task) && !isTaskEnding(state, task)
    }
    const isWithdrawn = notice.taskIds.some(isSpared)
    const hasGrown = [...remaining].some((id) => !notice.taskIds.includes(id))
    if (warned.has(key) && !isWithdrawn && !hasGrown && !killed.has(key)) continue
    const outcome = killed.has(key) ? 'KILLED' : isWithdrawn || hasGrown ? 'WITHDRAWN' : 'RELEASED'
    endNotice(state, key, outcome, cx)
  }
  for (const [key, group] of warned) {
    const notice = state.notices.get(key) ?? newNotice(state, group, cx)
    if (notice !== undefined) putNotice(state, key, notice, cx)
  }
}

function newNotice(state: MasterState, group: readonly Victim[], cx: Context): Notice | undefined {
  const { agent_id, framework_id, for_role, deadline_ms } = group[0]!
  const agent = state.agents.get(agent_id)
  const framework = state.frameworks.get(framework_id)
  if (agent === undefined || framework === undefined) return undefined
  const parts = group.flatMap((victim) => {
    const { executor, tasks } = unitOf(agent, framework, victim)
    return [executor, ...tasks].flatMap((each) => each?.resources ?? [])
  })
  return {
    framework,
    agent,
    role: for_role,
    taskIds: group.flatMap(({ task_ids }) => task_ids),
    resources: documents(merge(parts)),
    deadlineMs: cx.now() + deadline_ms - cx.monotonic(),
    sent: undefined,
  }
}

/** The present tasks of the victim. */
function unitOf(agent: Agent, framework: Framework, { executor_id, task_ids }: Victim): Unit {
  const executor = agent.executors.get(framework.id)?.get(executor_id ?? '')
  const tasks =
    executor === undefined
      ? task_ids.flatMap((id) => framework.tasks.get(id) ?? [])
      : [...agent.tasks].filter(
          (task) =>
            task.framework_id.value === framework.id && task.executor_id?.value === executor_id,
        )
  const live = tasks.filter((task) => holdsResources(task) && agent.tasks.has(task))
  return { frameworkId: framework.id, executor, tasks: live }
}

/** Spares an executor that has got further tasks since the allocator looked at it. */
function kill(state: MasterState, victim: Victim, cx: Context): boolean {
  const agent = state.agents.get(victim.agent_id)
  const framework = state.frameworks.get(victim.framework_id)
  if (agent === undefined || framework === undefined) return false
  const { executor, tasks } = unitOf(agent, framework, victim)
  const isNew = ({ task_id, resources }: Task) =>
    !victim.task_ids.includes(task_id.value) || hasVolume(resources)
  if (tasks.some(isNew) || (executor === undefined && tasks.length === 0)) return false
  const { for_role } = victim
  evict(state, agent, { frameworkId: framework.id, executor, tasks }, for_role, cx)
  count(state, 'master/tasks_preempted', tasks.length)
  const { id: framework_id } = framework
  cx.log('info', 'preempting', { framework_id, tasks: victim.task_ids.join(', '), for_role })
  return true
}
