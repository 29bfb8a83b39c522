/**
 * The master's part of preemption. The allocator decides (actors/allocator/preemption). The master
 * lists tasks for it (listing.ts), warns the victims' frameworks with inverse offers, and kills.
 */
import type { Preempt } from '../../../protocol/allocator/preemption.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import { merge } from '../../../src/resources/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { count } from '../books/counters.ts'
import { rescindOffers } from '../books/offers.ts'
import { endNotice, putNotice } from '../books/preemptions.ts'
import { documents, holdsResources } from '../books/shares.ts'
import type { Agent, Framework, MasterState, Notice, Task } from '../books/state.ts'
import { evict } from '../tasks/kill.ts'
import type { Unit } from '../tasks/units.ts'
import { hasVolume, isTaskEnding } from './listing.ts'

type Victim = Payload<typeof Preempt>['victims'][number]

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
