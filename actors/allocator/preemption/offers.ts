/**
 * Preemption's record of pending offers. The ledger does not tell offers from tasks, but preemption
 * must: nothing is killed for tasks that already fit into their client's offers, and resources on
 * offer do not count as used by a role. This file also follows the offers of finished rooms
 * (`RoomOffer`) until they are used or come back.
 */

import type { Resource } from '../../../protocol/v1/resources.ts'
import { merge } from '../../../src/resources/index.ts'
import { bundleOf, EMPTY } from '../bundles/bundle.ts'
import type { Cluster } from '../cluster.ts'
import type { Agent, Client } from '../model.ts'
import type { Demand } from '../requests/demand.ts'
import { pauseDemand, resumeDemand, waitingTasks } from '../requests/demands.ts'
import { admits } from '../requests/need.ts'
import { type Amounts, addPlan, type Preemption, type RoomOffer } from './state.ts'

/**
 * By agent: how many of the waiting tasks fit into the client's pending offers. An offer of 5 CPUs
 * has 2 places for tasks of 2 CPUs.
 */
export function offeredPlaces({ offers }: Preemption, demand: Demand): Map<Agent, number> {
  const { client, need, count } = demand
  const places = new Map<Agent, number>()
  for (const [agent, { millis }] of offers.get(client)?.byAgent ?? []) {
    if (places.size >= count) break
    let tasks = count
    for (const amount of need.amounts) {
      tasks = Math.min(tasks, Math.floor((millis[amount.number] ?? 0) / amount.millis))
    }
    if (tasks > 0 && admits(need, agent)) places.set(agent, tasks)
  }
  return places
}

/** Adds resources to the client's pending offers, or subtracts them if `sign` is -1. */
export function changeOffers(
  { offers }: Preemption,
  client: Client,
  agent: Agent,
  change: Amounts,
  sign: 1 | -1,
): void {
  const own = offers.get(client) ?? { byAgent: new Map<Agent, Amounts>(), total: EMPTY }
  const before = own.byAgent.get(agent) ?? EMPTY
  const { millis, plain } = combine(before, change, sign)
  // If the client reserves 2 offered CPUs, they were added as plain, but are subtracted as
  // reserved. So the plain amount is capped at the whole amount.
  const after = { millis, plain: plain.map((amount, i) => Math.min(amount, millis[i] ?? 0)) }
  own.total = combine(combine(own.total, before, -1), after, 1)
  if (millis.some((amount) => amount > 0)) own.byAgent.set(agent, after)
  else own.byAgent.delete(agent)
  if (own.byAgent.size > 0) offers.set(client, own)
  else offers.delete(client)
}

function combine(left: Amounts, right: Amounts, sign: 1 | -1): Amounts {
  const vector = (a: Float64Array, b: Float64Array) => {
    const result = new Float64Array(Math.max(a.length, b.length))
    for (let i = 0; i < result.length; i++)
      result[i] = Math.max(0, (a[i] ?? 0) + sign * (b[i] ?? 0))
    return result
  }
  return { millis: vector(left.millis, right.millis), plain: vector(left.plain, right.plain) }
}

/**
 * The client has launched tasks with offered resources. Using a room clears its demand's pauses.
 */
export function noteUse(
  { preemption, names }: Cluster,
  client: Client,
  agent: Agent,
  resources: readonly Resource[],
): void {
  if (preemption === undefined) return
  changeOffers(preemption, client, agent, bundleOf(merge(resources), names), -1)
  for (const { demand } of endRoomOffers(preemption, client, agent)) resumeDemand(demand)
}

/**
 * Offered resources have come back unused. If tasks were killed for them, the room is kept as a
 * plan without victims, and offered again until 12 s after its first offer. After that, the room is
 * given up, and nothing is preempted for the demand for a minute or more.
 */
export function noteReturn(
  { preemption, names }: Cluster,
  client: Client,
  agent: Agent,
  resources: readonly Resource[],
  nowMs: number,
): void {
  if (preemption === undefined) return
  changeOffers(preemption, client, agent, bundleOf(merge(resources), names), -1)
  for (const { demand, tasks, hadVictims, keptUntilMs } of endRoomOffers(
    preemption,
    client,
    agent,
  )) {
    if (!hadVictims || waitingTasks(demand) === 0 || nowMs < demand.pausedUntilMs) continue
    // A gang is paused at once, because its rooms come back one by one, and are of no use apart.
    if (nowMs < keptUntilMs && !demand.together) {
      const rooms = [{ demand, agent, tasks, victims: [], yielding: [] }]
      const plan = { demand, rooms, deadlineMs: nowMs, isInDoubt: false, hadVictims, keptUntilMs }
      addPlan(preemption, plan)
    } else pauseDemand(demand, nowMs)
  }
}

/** The client's offers of the agent have ended with the agent or the framework. */
export function forgetOffers({ preemption }: Cluster, client: Client, agent: Agent): void {
  const offered = preemption?.offers.get(client)?.byAgent.get(agent)
  if (preemption === undefined || offered === undefined) return
  changeOffers(preemption, client, agent, offered, -1)
  endRoomOffers(preemption, client, agent)
}

/**
 * Ends and returns the client's room offers on the agent that its pending offers no longer cover.
 * An answer does not name a room, so the amounts decide. With two rooms of 2 CPUs and 2 CPUs still
 * on offer, the older room stays and the younger ends.
 */
function endRoomOffers(preemption: Preemption, client: Client, agent: Agent): RoomOffer[] {
  const roomOffers = preemption.roomOffers.get(agent)
  if (roomOffers === undefined) return []
  const left = Array.from(preemption.offers.get(client)?.byAgent.get(agent)?.millis ?? [])
  const ended = roomOffers.filter(({ demand, tasks }) => {
    if (demand.client !== client) return false
    const { amounts } = demand.need
    if (amounts.some(({ number, millis }) => (left[number] ?? 0) < tasks * millis)) return true
    for (const { number, millis } of amounts) left[number]! -= tasks * millis
    return false
  })
  const lasting = roomOffers.filter((roomOffer) => !ended.includes(roomOffer))
  setRoomOffers(preemption, agent, lasting)
  return ended
}

export function setRoomOffers({ roomOffers }: Preemption, agent: Agent, list: RoomOffer[]): void {
  if (list.length > 0) roomOffers.set(agent, list)
  else roomOffers.delete(agent)
}
