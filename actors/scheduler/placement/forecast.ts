/**
 * Predicts when a waiting group can start, by placing it on the agents as they will be. Tasks of
 * jobs end, at the latest by their time limits. Instances of services stay. Pure.
 */

import { featuresInOffer } from '../../../protocol/v1/agent.ts'
import type { AgentState, Offer, Resource } from '../../../protocol/v1/index.ts'
import { groupBy } from '../../../src/base/group-by.ts'
import { isAllocatableTo, isPersistentVolume, upgrade } from '../../../src/resources/index.ts'
import {
  AMOUNT_NAMES,
  addAmounts,
  amountsIn,
  atLeastNothing,
  excessOf,
  toAmounts,
} from '../../../src/workloads/fit/amounts.ts'
import { Constraints, SpreadCounts } from '../../../src/workloads/fit/constraints.ts'
import { lastingAmounts, launchAmounts } from '../../../src/workloads/parts.ts'
import type { Template } from '../../../src/workloads/spec.ts'
import { ownStorage } from '../../../src/workloads/storage.ts'
import { siblingsOf, type TaskGroup } from '../core/groups.ts'
import type { TaskRecord } from '../core/task-records.ts'
import { bindingIdOf } from '../data/volumes/bindings.ts'
import { idOf } from '../data/volumes/on-agents.ts'
import { type PlacementRequest, RemainingOffer, trialRequest } from './fit.ts'
import { placeAll } from './search.ts'
import type { Forecast, PlacementState } from './state.ts'
import type { Survey } from './survey.ts'

/** A task that has resources which the group could use. */
export interface Occupant {
  readonly task: TaskRecord
  readonly template: Template
  /** Infinity for a job without a time limit; undefined for a service. */
  readonly endMs: number | undefined
  /** An estimate, which only orders the agents. */
  readonly likelyEndMs: number
}

export interface Outlook {
  readonly survey: Survey
  readonly occupants: readonly Occupant[]
  readonly role: string
  /** The master's region. */
  readonly region: string | undefined
  /** Ids of the agents that it holds already. */
  readonly held: ReadonlySet<string>
}

/** Undefined: it would not even fit if only the services were left. */
export function forecast(group: TaskGroup, outlook: Outlook): Forecast | undefined {
  const { survey, occupants, role, region } = outlook
  const constraints = new Constraints(group.place, region)
  const requests = (): PlacementRequest[] => {
    const counts = new SpreadCounts(siblingsOf(group))
    const tasks = group.together ? group.pending : group.pending.slice(0, 1)
    return tasks.map(({ version, agentId }) =>
      trialRequest(group.template(version), constraints, counts, { agentId }),
    )
  }
  const place = (agents: Agents) => placeAll(requests(), [...agents.values()])
  const fits = (agents: Agents) => Array.isArray(place(agents))
  const empty = new Map(survey.agents.map((agent) => [idOf(agent), wholeAgent(agent, role)]))
  const services = occupants.filter(({ endMs }) => endMs === undefined)
  const lasting = occupied(empty, services)
  const [first] = requests()
  if (first === undefined || !fits(occupied(lasting, []))) return undefined
  const candidates = new Set(
    [...lasting]
      .filter(([, agent]) => agent.placementFailure(first) === undefined)
      .map(([id]) => id),
  )

  const withoutOthers = occupied(lasting, [])
  for (const agent of survey.agents)
    lasting.get(idOf(agent))?.occupy(foreignUse(agent, survey, role), [])
  const jobs = occupants.filter(
    ({ task, endMs }) => endMs !== undefined && candidates.has(task.agent_id),
  )
  const leftAt = (atMs: number) => jobs.filter(({ endMs = 0 }) => endMs > atMs)
  const fitsAt = (atMs: number) => fits(occupied(lasting, leftAt(atMs)))
  const present = occupied(lasting, jobs)
  const neededOf = (then: Agents) => {
    if (!group.together) return candidates
    const order = bySoonestPlace([...candidates], first, present, jobs, outlook.held)
    const placeOn = (count: number) => place(occupied(pick(then, order.slice(0, count)), []))
    const count = firstIndex(order.length, (at) => Array.isArray(placeOn(at)))
    const placed = placeOn(count)
    return Array.isArray(placed)
      ? new Set(placed.map(({ offer }) => offer.agent_id.value))
      : candidates
  }
  if (!fitsAt(Number.POSITIVE_INFINITY))
    return { candidates, agents: neededOf(withoutOthers), awaitsJobs: false }
  const now = place(occupied(present, []))
  if (Array.isArray(now)) {
    const places = new Map<string, number>()
    for (const { offer } of now)
      places.set(offer.agent_id.value, (places.get(offer.agent_id.value) ?? 0) + 1)
    return { candidates, agents: new Set(places.keys()), awaitsJobs: false, fitsNow: true, places }
  }
  const ends = [...new Set(jobs.map(({ endMs = 0 }) => endMs))]
    .filter(Number.isFinite)
    .sort((a, b) => a - b)
  const startMs = ends[firstIndex(ends.length, (at) => fitsAt(ends[at] as number))]
  const agents = neededOf(occupied(lasting, leftAt(startMs ?? Number.POSITIVE_INFINITY)))
  return { candidates, agents, awaitsJobs: true, ...(startMs !== undefined && { startMs }) }
}

/** The lowest index below `length` from which on the test holds, or else `length`. */
function firstIndex(length: number, holds: (index: number) => boolean): number {
  let [low, high] = [0, length]
  while (low < high) {
    const middle = (low + high) >> 1
    if (holds(middle)) high = middle
    else low = middle + 1
  }
  return low
}

/**
 * Orders agents by when they will probably have room for a task. Those that are held come right after
 * those with room, because an estimate is not worth what they have gathered.
 */
function bySoonestPlace(
  ids: string[],
  { template }: PlacementRequest,
  present: Agents,
  jobs: readonly Occupant[],
  held: ReadonlySet<string>,
): string[] {
  const wanted = toAmounts(launchAmounts(template))
  const byAgent = groupBy(jobs, ({ task }) => task.agent_id)
  const keyOf = (id: string) => {
    const free = present.get(id)!.amounts()
    const names = AMOUNT_NAMES.filter((name) => wanted[name] > 0)
    const places = Math.min(...names.map((name) => free[name] / wanted[name]))
    let placeMs = 0
    for (const job of (byAgent.get(id) ?? []).sort((a, b) => a.likelyEndMs - b.likelyEndMs)) {
      if (excessOf(wanted, free) === undefined) break
      addAmounts(free, job.template)
      placeMs = job.likelyEndMs
    }
    // Tasks of other frameworks are in the way.
    if (excessOf(wanted, free) !== undefined) placeMs = Number.MAX_SAFE_INTEGER
    return { id, tier: places >= 1 ? 0 : held.has(id) ? 1 : 2, placeMs, places }
  }
  return ids
    .map(keyOf)
    .sort((a, b) => a.tier - b.tier || a.placeMs - b.placeMs || b.places - a.places)
    .map(({ id }) => id)
}

function pick(agents: Agents, ids: readonly string[]): Agents {
  return new Map(ids.map((id) => [id, agents.get(id)!]))
}

type Agents = ReadonlyMap<string, RemainingOffer>
type Placed = Pick<Occupant, 'task' | 'template'>

/** What a role could get now on each agent of the last survey that is not to be vacated. */
export function unusedAgents(
  { surveyor, tasks, maintenance }: PlacementState,
  role: string,
): RemainingOffer[] {
  if (surveyor.last === undefined) return []
  const own = [...tasks.values()].map(({ workload, task }) => ({
    task,
    template: workload.templateOf(task),
  }))
  return freeAgents(surveyor.last, own, role).filter(
    ({ offer }) => !maintenance.has(offer.agent_id.value),
  )
}

/** What a role could get on each agent now. */
export function freeAgents(survey: Survey, own: readonly Placed[], role: string): RemainingOffer[] {
  const agents = survey.agents.map((agent) => {
    const whole = wholeAgent(agent, role)
    whole.occupy(foreignUse(agent, survey, role), [])
    return [idOf(agent), whole] as const
  })
  return [...occupied(new Map(agents), own).values()]
}

/** Copies of the agents, with these tasks on them. */
function occupied(agents: Agents, occupants: readonly Placed[]): Agents {
  const copies = new Map([...agents].map(([id, agent]) => [id, agent.copy()]))
  for (const { task, template } of occupants) {
    const amounts = takesSharedRoom(task, template) ? lastingAmounts(template) : {}
    copies.get(task.agent_id)?.occupy(amounts, Object.values(task.ports))
  }
  return copies
}

/** Revocable resources, and those that are reserved with storage, serve nobody else. */
export function takesSharedRoom({ borrowed }: TaskRecord, template: Template): boolean {
  return borrowed !== true && ownStorage(template) === undefined
}

export function usableBy(role: string, resources: readonly Resource[] = []): Resource[] {
  return resources
    .map((each) => upgrade(each))
    .filter(
      (each) =>
        isAllocatableTo(each, role) && !isPersistentVolume(each) && bindingIdOf(each) === undefined,
    )
}

export function wholeAgent(agent: AgentState, role: string): RemainingOffer {
  return new RemainingOffer(wholeOffer(agent, role))
}

export function wholeOffer(agent: AgentState, role: string): Offer {
  const { hostname, attributes, domain, features } = agent.agent_info
  return {
    id: { value: '' },
    framework_id: { value: '' },
    agent_id: { value: idOf(agent) },
    hostname,
    resources: usableBy(role, agent.total_resources),
    ...featuresInOffer(features),
    ...(attributes && { attributes }),
    ...(domain && { domain }),
  }
}

/** What other frameworks used at the time of the survey. */
function foreignUse(agent: AgentState, survey: Survey, role: string) {
  const all = amountsIn(usableBy(role, agent.allocated_resources))
  return atLeastNothing(addAmounts(all, survey.own.get(idOf(agent)) ?? {}, -1))
}
