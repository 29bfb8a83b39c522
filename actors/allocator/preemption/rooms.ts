/**
 * Keeps the rooms of plans from other clients, and offers them when they are complete. Say that a
 * room needs 4 CPUs, and its victims have freed 3. Runs then offer those 3 CPUs to nobody. Once all
 * 4 are free, the next run offers them to the waiting client before it serves anybody else.
 *
 * The resources stay free in the ledger meanwhile. The rooms of one agent form a queue, and the
 * oldest room gets free resources first.
 */

import { merge, subtract } from '../../../src/resources/index.ts'
import { type Bundle, bundleOf, EMPTY, type ResourceNames } from '../bundles/bundle.ts'
import { firstPorts } from '../bundles/chop.ts'
import type { Cluster } from '../cluster.ts'
import { usableBy } from '../eligibility/eligibility.ts'
import { availableOf } from '../ledger/ledger.ts'
import type { Agent, Client, Need } from '../model.ts'
import { isEligible, waitingTasks } from '../requests/demands.ts'
import { type Stock, stockOf, tasksIn } from '../requests/need.ts'
import { partFor } from '../requests/requests.ts'
import { KEEP_MS, ROOM_OFFER_MS } from '../tuning.ts'
import { setRoomOffers } from './offers.ts'
import { type PlannedRoom, type Preemption, type PreemptionPlan, removePlan } from './state.ts'

/** Waiting tasks that have a place on an agent. */
export type TasksOnAgent = Pick<PlannedRoom, 'demand' | 'tasks'>

/**
 * The stock that remains when these tasks have taken their resources. Amounts may be negative. A
 * task that needs a particular port or volume takes all resources of that name, to be on the safe
 * side.
 */
export function stockAfter(stock: Stock, placed: readonly TasksOnAgent[]): Stock {
  const own = stock.own.slice()
  let { ports, resources } = stock
  for (const { demand, tasks } of placed) {
    const { need } = demand
    for (const { number, millis } of need.amounts) if (number in own) own[number]! -= tasks * millis
    ports -= tasks * need.ports
    const taken = new Set(need.unique.map(({ name }) => name))
    if (taken.size > 0) resources = resources.filter(({ name }) => !taken.has(name))
  }
  return { ...stock, own, ports, resources }
}

/** The agent's free resources that no room needs: 2 CPUs if 6 are free and a room needs 4. */
export function freeBesidePlans(cluster: Cluster, agent: Agent): Bundle {
  let free = availableOf(cluster, agent)
  for (const room of cluster.preemption?.rooms.get(agent) ?? []) {
    const { resources } = partOf(free, room, false, cluster.names)
    free = bundleOf(subtract(free.resources, resources), cluster.names)
  }
  return free
}

/**
 * Passes the rooms of each complete plan to `give`, which offers them whatever the client's
 * filters. The plan then ends, and each agent's part becomes a `RoomOffer`.
 *
 * Room that was declined before is offered again only in a periodic run. A decline starts a run, so
 * the room would otherwise go back and forth without a pause.
 */
export function offerPlannedRooms(
  cluster: Cluster,
  preemption: Preemption,
  { nowMs, isPeriodic }: { readonly nowMs: number; readonly isPeriodic: boolean },
  give: (agent: Agent, client: Client, bundle: Bundle, exclusiveMs?: number) => void,
): void {
  for (const plan of [...preemption.plans]) {
    const isDue = isPeriodic || plan.keptUntilMs === undefined
    if (!isDue || !isComplete(cluster, preemption, plan)) continue
    removePlan(preemption, plan)
    const { demand, rooms, hadVictims, keptUntilMs = nowMs + KEEP_MS } = plan
    const byAgent = new Map<Agent, number>()
    for (const { agent, tasks } of rooms) byAgent.set(agent, (byAgent.get(agent) ?? 0) + tasks)
    for (const [agent, tasks] of byAgent) {
      const isLast = !preemption.rooms.has(agent)
      const free = availableOf(cluster, agent)
      const room = partOf(free, { demand, tasks }, isLast, cluster.names)
      // The offer is exclusive for 30 s. If it were lent after the usual 500 ms, the role whose
      // tasks were killed for the room would get the resources back.
      give(agent, demand.client, room, hadVictims ? ROOM_OFFER_MS : undefined)
      const roomOffer = { demand, tasks, hadVictims, keptUntilMs, untilMs: nowMs + ROOM_OFFER_MS }
      setRoomOffers(preemption, agent, [...(preemption.roomOffers.get(agent) ?? []), roomOffer])
    }
  }
}

/**
 * Whether the plan can be offered: its victims are gone, its tasks still wait and are within the
 * role's limit, and each room fits into the free resources that older rooms on its agent leave.
 */
function isComplete(cluster: Cluster, preemption: Preemption, plan: PreemptionPlan): boolean {
  const { demand, rooms } = plan
  if (hasVictims(plan)) return false
  const { client, need } = demand
  const { quota } = client
  const all = tasksOf(plan)
  const exceedsLimit = need.amounts.some(
    ({ number, millis }) =>
      quota !== undefined && quota.consumed[number]! + all * millis > quota.limits[number]!,
  )
  if (exceedsLimit || waitingTasks(demand) < all) return false
  return rooms.every((room) => {
    const { agent, tasks } = room
    const queue = preemption.rooms.get(agent) ?? []
    const free = usableBy(client, availableOf(cluster, agent), cluster.names)
    const stock = stockAfter(stockOf(free, cluster.names), queue.slice(0, queue.indexOf(room)))
    return isEligible(demand, agent) && tasksIn(stock, need, tasks) === tasks
  })
}

export function hasVictims({ rooms }: Pick<PreemptionPlan, 'rooms'>): boolean {
  return rooms.some(({ victims }) => victims.length > 0)
}

export function tasksOf({ rooms }: Pick<PreemptionPlan, 'rooms'>): number {
  return rooms.reduce((sum, { tasks }) => sum + tasks, 0)
}

/**
 * The part of the free resources for these tasks, or as much of that part as is free.
 *
 * @param allPorts no other room needs ports of the agent, so tasks that need 2 ports may get all
 */
function partOf(
  free: Bundle,
  { demand: { client, need }, tasks }: TasksOnAgent,
  allPorts: boolean,
  names: ResourceNames,
): Bundle {
  const part = partFor([[need, tasks]], usableBy(client, free, names), names)
  if (allPorts || part === EMPTY || !takesAnyPorts(need)) return part
  return bundleOf(merge(firstPorts(part.resources, tasks * need.ports)), names)
}

function takesAnyPorts({ ports, unique }: Need): boolean {
  return ports > 0 && !unique.some(({ name }) => name === 'ports')
}
