/**
 * The first part of a review of preemption, which needs only the allocator's own model: which
 * waiting tasks may take resources from others, and on which agents the master should list the
 * tasks.
 */

import type { Cluster } from '../cluster.ts'
import { usableBy } from '../eligibility/eligibility.ts'
import { refusedUntil } from '../eligibility/filters.ts'
import type { Agent, Client } from '../model.ts'
import type { Demand } from '../requests/demand.ts'
import { isEligible, waitingTasks } from '../requests/demands.ts'
import { stockOf, tasksIn } from '../requests/need.ts'
import { partFor } from '../requests/requests.ts'
import { REVIEW_AGENTS_MAX } from '../tuning.ts'
import type { Basis, Projection } from './projection.ts'
import { freeBesidePlans } from './rooms.ts'
import type { Preemption } from './state.ts'

export interface Search {
  readonly demand: Demand
  /** Number of the waiting tasks that fit into free resources. */
  readonly freePlaces: number
  /** The agents on which a closer look may find room. */
  readonly promising: readonly Agent[]
}

/** On what basis, and for how many further tasks, the role may take resources from others. */
export interface Entitlement {
  readonly basis: Basis
  readonly tasks: number
}

/**
 * For how many of `wanted` tasks the role may preempt. Take tasks of 1 CPU, and a role that uses
 * 4 CPUs of a guarantee of 6 and a limit of 9. It is entitled to 2 tasks by its guarantee. Once
 * those are promised, the mode `shares` entitles it to up to 3 more, if victims are found whose
 * roles may lose them. A gang needs one basis for all its tasks.
 *
 * @returns a sentence for people if there is no entitlement
 */
export function entitlementOf(
  { mode }: Preemption,
  projection: Projection,
  demand: Demand,
  wanted: number,
): Entitlement | string {
  const { quota, role } = demand.client
  const least = demand.together ? wanted : 1
  const allowed = Math.min(wanted, projection.withinLimit(demand))
  if (allowed < least) return `its tasks would exceed the limit of role '${quota?.role}'`
  const guaranteed = projection.withinGuarantee(demand)
  if (guaranteed >= least) return { basis: 'guarantee', tasks: Math.min(allowed, guaranteed) }
  if (mode === 'shares') return { basis: 'share', tasks: allowed }
  return quota?.guarantees.some((amount) => amount > 0)
    ? `its tasks do not fit into the guarantee of role '${quota.role}'`
    : `role '${role}' has no guarantee`
}

/**
 * The donors for the demand's first task or its whole gang, or a sentence on why there are none.
 */
export function donorsOf(
  preemption: Preemption,
  projection: Projection,
  demand: Demand,
): ReadonlySet<Client> | string {
  const first = demand.together ? demand.count : 1
  const entitlement = entitlementOf(preemption, projection, demand, first)
  if (typeof entitlement === 'string') return entitlement
  projection.promise(demand, first)
  const donors = projection.donorsFor(demand.client, entitlement.basis)
  projection.promise(demand, -first)
  if (donors.size > 0) return donors
  return entitlement.basis === 'guarantee'
    ? 'no other role is above its guarantee'
    : 'with its tasks, its role would be ahead of all others'
}

/**
 * Counts the demand's tasks that fit into free resources, and collects up to 200 promising agents,
 * plus one for each task of a gang. An agent is promising if a donor holds resources there, no task
 * fits now, and a task would fit if the agent were empty. Yields once for each agent.
 *
 * Free resources count even if the framework has declined them. Otherwise a framework could get
 * tasks killed by declining what is free.
 */
export function* search(
  cluster: Cluster,
  projection: Projection,
  demand: Demand,
  donors: ReadonlySet<Client>,
  agents: readonly Agent[],
  nowMs: number,
): Generator<void, Search> {
  const { names } = cluster
  const { client, need, together } = demand
  const wanted = waitingTasks(demand)
  const most = REVIEW_AGENTS_MAX + (together ? wanted : 0)
  const usable = usablePlaces(projection, demand)
  const promising: Agent[] = []
  let freePlaces = 0
  for (const agent of agents) {
    yield
    if (freePlaces >= wanted) break
    // Frameworks avoid agents with planned maintenance.
    if (!isEligible(demand, agent) || agent.maintenance !== undefined) continue
    const free = usableBy(client, freeBesidePlans(cluster, agent), names)
    const places = tasksIn(stockOf(free, names), need, Math.min(wanted, usable - freePlaces))
    freePlaces += places
    if (promising.length >= most) continue
    // A gang needs all of its rooms at once, so it also needs agents that are free or on offer to
    // it.
    const isUseful = together
      ? places > 0 ||
        agent.holdings.some((each) => each.client === client || donors.has(each.client))
      : places === 0 && agent.holdings.some((each) => donors.has(each.client))
    if (!isUseful) continue
    const whole = usableBy(client, agent.total, names)
    if (tasksIn(stockOf(whole, names), need, 1) === 0) continue
    // If the framework has declined room for a single task here, the agent is of no use to it. A
    // gang also declines room that is merely not enough, so its filters are ignored.
    const one = partFor([[need, 1]], whole, names)
    if (together || refusedUntil(client.filters, agent, one, nowMs) === undefined)
      promising.push(agent)
  }
  return { demand, freePlaces, promising }
}

/**
 * How many of the tasks may use free resources, given the headroom of other roles. If 10 CPUs are
 * free and other guarantees lack 8, a role without a guarantee has places for 2 tasks of 1 CPU.
 */
function usablePlaces(projection: Projection, demand: Demand): number {
  const { client, need } = demand
  const guaranteed = projection.withinGuarantee(demand)
  const places = (basis: Basis) =>
    Math.min(
      ...need.amounts.map(({ number, millis }) =>
        Math.floor(projection.usableFree(client, basis, number) / millis),
      ),
    )
  return Math.min(places('guarantee'), guaranteed + places('share'))
}
