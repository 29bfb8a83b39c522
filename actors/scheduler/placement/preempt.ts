/**
 * Kills tasks of a lower class when a *group* (a service, or a run of a job) of a higher class has
 * waited too long. This preemption stays within one role. Between roles only the master preempts.
 *
 * `rank` is the class: 0 for "spare", 1 for "normal" and 2 for "preferred". The killed tasks are
 * the *victims*, and victims.ts chooses as few as possible.
 *
 * Example: a normal task of 4 cpus has waited since 12:00, and a spare task of 4 cpus of its role
 * fills the only agent. At 12:03 the spare task is killed. If the normal task still waits at 12:04,
 * it may preempt again.
 */

import type { Offer } from '../../../protocol/v1/index.ts'
import { roleOfName } from '../../../protocol/work/names.ts'
import { teamOfName } from '../../../src/security/acl/team-shares.ts'
import { Constraints, SpreadCounts } from '../../../src/workloads/fit/constraints.ts'
import { ownStorage } from '../../../src/workloads/storage.ts'
import type { TaskGroup } from '../core/groups.ts'
import { markDirty } from '../core/tables.ts'
import { barredAgents, tieOf } from '../data/ties.ts'
import { trialRequest } from './fit.ts'
import { hasClaim } from './queue/findings.ts'
import type { PlacementState } from './state.ts'
import { victimsFor } from './victims.ts'

/** How long a group waits for free room before it preempts. */
const PREEMPT_AFTER_MS = 180_000
/**
 * The pause between two attempts of one group. This is enough for the victims to end, and for their
 * resources to be offered.
 */
const AGAIN_MS = 60_000
/**
 * An agent that has made no offer for this long counts as full, because the master keeps offering
 * free resources while a task waits.
 */
const FRESH_MS = 15_000

/**
 * Call this for a group that wants tasks. Kills victims if the group has waited long enough, and if
 * the kills make room for its next task or its whole gang. Returns the time until this must be
 * called again, ms.
 */
export function preempt(state: PlacementState, group: TaskGroup, rank: number): number {
  const { waiting, cx } = state
  const nowMs = cx.monotonic()
  const sinceMs = waiting.get(group.name) ?? nowMs
  waiting.set(group.name, sinceMs)
  const leftMs = sinceMs + PREEMPT_AFTER_MS - nowMs
  if (leftMs > 0) return leftMs
  waiting.set(group.name, nowMs - PREEMPT_AFTER_MS + AGAIN_MS)
  const [pendingTask] = group.pending
  const wait = state.waits.get(group.name)
  // A group with a claim has booked free room, and only lacks the offer for that room.
  if (pendingTask === undefined || (wait && hasClaim(state.decision, wait))) return AGAIN_MS
  // A group that even an idle cluster could not run gains nothing from a kill.
  if (state.feasibility.reasons.has(group.name)) return AGAIN_MS
  const tie = tieOf(state.data, group, pendingTask)
  if (tie?.problem !== undefined) return AGAIN_MS
  const lower = [...state.tasks.values()].flatMap(({ workload, task }) => {
    const template = workload.templateOf(task)
    // The resources of another role's task would go back to the allocator, and might not come to
    // this group.
    if (roleOfName(workload.document.name) !== roleOfName(group.name)) return []
    const isLower = workload.rank < rank && task.ending !== true && task.state !== 'unreachable'
    // Killing a task on revocable resources (`borrowed`) frees nothing that this group could use.
    // Neither does killing an instance with its own storage, whose resources stay reserved for that
    // instance.
    return isLower && task.borrowed !== true && ownStorage(template) === undefined
      ? { task, template, workload }
      : []
  })
  if (lower.length === 0) return AGAIN_MS
  const template = group.template(pendingTask.version)
  const constraints = new Constraints(group.place, state.master.region)
  const counts = new SpreadCounts(group.members.filter(({ ending }) => ending !== true))
  const request = trialRequest(template, constraints, counts, {
    barred: barredAgents(state.data, group.record, template),
    binding: pendingTask.binding,
    agentId: tie?.host?.agent_id,
  })
  // Agents that are reserved for work ahead in the queue are left out, because the victims' room
  // would go to that work.
  const { barriers = [] } = (wait && state.decision.entries.get(wait)) ?? {}
  const agents = agentsNow(state).filter(
    ({ agent_id }) => !barriers.some(({ places }) => places.has(agent_id.value)),
  )
  // A global service has a fixed agent for each task, so victims are chosen on each of those agents
  // separately.
  const pinned = new Set(group.pending.map(({ agentId }) => agentId))
  const byAgent = Map.groupBy(lower, ({ task }) => task.agent_id)
  const choices =
    pendingTask.agentId === undefined
      ? [victimsFor(request, group.together ? group.pending.length : 1, agents, lower)]
      : agents
          .filter(({ agent_id }) => pinned.has(agent_id.value))
          .map((offer) => victimsFor(request, 1, [offer], byAgent.get(offer.agent_id.value) ?? []))
  const team = teamOfName(state, state.rules.known, group.name)
  const taker = { group: group.name, rank, team, untilMs: nowMs + AGAIN_MS }
  for (const choice of choices) {
    const victims = [...choice.values()].flat()
    // A gang also needs the chosen agents that have no victims, so lower classes must stay off all
    // chosen agents.
    if (victims.length > 0) for (const id of choice.keys()) state.preemptedAgents.set(id, taker)
    for (const { task, workload } of victims) {
      cx.log('info', `${task.task_id} ends for ${group.name}, which is of a higher class`)
      task.ending = true
      task.outranked = true
      state.driver.kill(task.task_id, { agentId: task.agent_id })
      markDirty(state, workload.record)
    }
  }
  return AGAIN_MS
}

/**
 * One offer for each known agent, with what is free there: the agent's last offer if that is
 * recent, and otherwise an offer without resources.
 */
function agentsNow({ agents, tasks, cx }: PlacementState): Offer[] {
  const all = new Map<string, Offer>()
  for (const { task } of tasks.values()) {
    const { agent_id: id, host: hostname } = task
    const unknown = { id: { value: '' }, framework_id: { value: '' }, agent_id: { value: id } }
    all.set(id, { ...unknown, hostname })
  }
  for (const [id, { offer, atMs }] of agents) {
    all.set(id, cx.monotonic() - atMs < FRESH_MS ? offer : { ...offer, resources: [] })
  }
  return [...all.values()]
}
