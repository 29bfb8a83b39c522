/** Preempts tasks of lower classes when one of a higher class has waited too long. */

import type { Offer, Resource } from '../../../protocol/v1/index.ts'
import { roleOfName } from '../../../protocol/work/names.ts'
import { groupBy } from '../../../src/base/group-by.ts'
import { teamOfName } from '../../../src/security/acl/team-shares.ts'
import { AMOUNT_NAMES, totalOf } from '../../../src/workloads/fit/amounts.ts'
import { Constraints, SpreadCounts } from '../../../src/workloads/fit/constraints.ts'
import { lastingAmounts } from '../../../src/workloads/parts.ts'
import type { Template } from '../../../src/workloads/spec.ts'
import { ownStorage } from '../../../src/workloads/storage.ts'
import type { TaskGroup } from '../core/groups.ts'
import { markDirty } from '../core/tables.ts'
import type { TaskRecord } from '../core/task-records.ts'
import type { Workload } from '../core/workload.ts'
import { barredAgents, tieOf } from '../data/ties.ts'
import { type PlacementRequest, RemainingOffer, trialRequest } from './fit.ts'
import { hasClaim } from './queue/findings.ts'
import type { PlacementState } from './state.ts'

/** How long a task waits for a free place first. */
const PREEMPT_AFTER_MS = 180_000
/** Enough for tasks to end and their resources to be offered. */
const AGAIN_MS = 60_000
/**
 * An agent without an offer for this long is full, because free resources keep being offered while a
 * task waits.
 */
const FRESH_MS = 15_000

/** For a group whose tasks did not fit into the offers. Returns when to call this again, ms. */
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
  // With a claim it has free room, and only its offer is missing.
  if (pendingTask === undefined || (wait && hasClaim(state.decision, wait))) return AGAIN_MS
  const tie = tieOf(state.data, group, pendingTask)
  if (tie?.problem !== undefined) return AGAIN_MS
  const lower = [...state.tasks.values()].flatMap(({ workload, task }) => {
    const template = workload.templateOf(task)
    // Another role's resources would go back to the allocator, and not to this group.
    if (roleOfName(workload.document.name) !== roleOfName(group.name)) return []
    const isLower = workload.rank < rank && task.ending !== true && task.state !== 'unreachable'
    // Others cannot use revocable resources, and data cannot move.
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
  // On an agent that is reserved for other work, the room of the victims would go to that work.
  const { barriers = [] } = (wait && state.decision.standings.get(wait)) ?? {}
  const agents = agentsNow(state).filter(
    ({ agent_id }) => !barriers.some(({ places }) => places.has(agent_id.value)),
  )
  // A global service needs room on each of its agents.
  const pinned = new Set(group.pending.map(({ agentId }) => agentId))
  const byAgent = groupBy(lower, ({ task }) => task.agent_id)
  const victims =
    pendingTask.agentId === undefined
      ? (victimsFor(request, agents, lower) ?? [])
      : agents.flatMap((offer) => {
          const id = offer.agent_id.value
          return (pinned.has(id) && victimsFor(request, [offer], byAgent.get(id) ?? [])) || []
        })
  const team = teamOfName(state, state.rules.known, group.name)
  for (const { task, workload } of victims) {
    cx.log('info', `${task.task_id} ends for ${group.name}, which is of a higher class`)
    task.ending = true
    task.outranked = true
    state.driver.kill(task.task_id, { agentId: task.agent_id })
    state.preemptedAgents.set(task.agent_id, {
      group: group.name,
      rank,
      team,
      untilMs: nowMs + AGAIN_MS,
    })
    markDirty(state, workload.record)
  }
  return AGAIN_MS
}

/** The current offers, with an empty one for each agent that is full. */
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

interface Victim {
  readonly task: TaskRecord
  readonly template: Template
  readonly workload: Workload
}

/**
 * The fewest tasks on one agent whose end makes room for the request. Lower classes and younger
 * tasks go first. Undefined if nothing helps.
 * @param agents the last offer of each agent, with what is free now
 */
function victimsFor(
  request: PlacementRequest,
  agents: readonly Offer[],
  victims: readonly Victim[],
): readonly Victim[] | undefined {
  let best: readonly Victim[] | undefined
  const byAgent = groupBy(victims, ({ task }) => task.agent_id)
  for (const offer of agents) {
    const there = (byAgent.get(offer.agent_id.value) ?? []).sort(
      (a, b) => a.workload.rank - b.workload.rank || b.task.launched_ms - a.task.launched_ms,
    )
    const fits = (without: readonly Victim[]) =>
      new RemainingOffer(offerWithout(offer, without)).placementFailure(request) === undefined
    if (!fits(there)) continue
    let needed: readonly Victim[] = there
    // Spares as many as possible, the most important first.
    for (const victim of [...there].reverse()) {
      const fewer = needed.filter((each) => each !== victim)
      if (fits(fewer)) needed = fewer
    }
    if (best === undefined || needed.length < best.length) best = needed
  }
  return best
}

/** The offer as it would be if these tasks had ended. */
function offerWithout(offer: Offer, without: readonly Victim[]): Offer {
  const freed = totalOf(without.map(({ template }) => lastingAmounts(template)))
  const scalars = AMOUNT_NAMES.map(
    (name): Resource => ({ name, type: 'SCALAR', scalar: { value: freed[name] } }),
  )
  const range = without
    .flatMap(({ task }) => Object.values(task.ports))
    .map((port) => ({ begin: port, end: port }))
  const ports: Resource = { name: 'ports', type: 'RANGES', ranges: { range } }
  return { ...offer, resources: [...(offer.resources ?? []), ...scalars, ports] }
}
