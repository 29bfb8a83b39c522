/**
 * Offers the rooms of a nomination once all are full, and follows what the framework does with
 * them. A launch ends the nomination. A declined room is kept again and offered again, for 3 s or
 * 12 s from the first offer. If the room stays unused, the nomination ends, and its demand gets no
 * room for a minute or more.
 */
import type { Resource } from '../../../protocol/v1/resources.ts'
import {
  add,
  filter,
  isReserved,
  isRevocable,
  isShared,
  merge,
} from '../../../src/resources/index.ts'
import { type Bundle, bundleOf, EMPTY } from '../bundles/bundle.ts'
import type { Cluster } from '../cluster.ts'
import { usableBy } from '../eligibility/eligibility.ts'
import { refusedUntil } from '../eligibility/filters.ts'
import { termFor } from '../lending/account.ts'
import { type Agent, type Client, NEVER } from '../model.ts'
import { freeBesidePlans } from '../preemption/rooms.ts'
import type { Demand } from '../requests/demand.ts'
import { pauseDemand, restartWait, resumeDemand, waitingTasks } from '../requests/demands.ts'
import { admits } from '../requests/need.ts'
import { millisOf } from '../requests/requests.ts'
import { KEEP_MS, KEEP_PART_MS, ROOM_OFFER_MS } from '../tuning.ts'
import { placesIn } from './part.ts'
import { canStay, endNomination, fill, setKept } from './rooms.ts'
import { isFull, isOnOffer, type NominatedRoom, type Nomination, tasksOf } from './state.ts'

/**
 * Before each periodic run: ends the nominations that are no longer wanted or were not used, and
 * fills the rooms of the others. If a demand has three nominations and its count falls to 2, the
 * youngest ends. A gang's nomination ends if the size of the gang changes.
 */
export function checkNominations(cluster: Cluster, nowMs: number): void {
  const { byDemand, ready } = cluster.nominations
  for (const [demand, nominations] of byDemand) {
    let wanted = waitingTasks(demand) > 0 ? demand.countAtPriority : 0
    for (const nomination of nominations) {
      const tasks = tasksOf(nomination)
      const isWanted =
        (demand.together ? tasks === wanted : wanted > 0) && canLast(cluster, nomination)
      const hasExpired = isWanted && isUnused(nomination, nowMs)
      if (hasExpired) {
        pauseDemand(demand, nowMs)
        restartWait(demand, nowMs)
      }
      if (!isWanted || hasExpired) endNomination(cluster, nomination, nowMs)
      // A framework may lower its count before it accepts an offer. So a nomination on offer does
      // not use up one of the wanted tasks.
      else if (!nomination.rooms.some(isOnOffer)) wanted -= tasks
    }
  }
  for (const nomination of cluster.nominations.all) {
    for (const room of nomination.rooms) fill(cluster, room, nowMs)
    if (nomination.rooms.every(isFull)) ready.add(nomination)
  }
}

/**
 * Before each run: a plan ends the nominations whose room it may take, those of its client, and
 * those within its quota.
 */
export function yieldToPreemption(cluster: Cluster, nowMs: number): void {
  const { preemption, nominations } = cluster
  if (preemption === undefined || preemption.plans.size === 0) return
  for (const each of nominations.all)
    if (!canLast(cluster, each)) endNomination(cluster, each, nowMs)
}

function canLast(cluster: Cluster, { demand, rooms }: Nomination): boolean {
  return !hasPreemptionPlan(cluster, demand) && rooms.every((room) => canStay(cluster, room))
}

/** Whether preemption makes room for the same client, or within the same quota. */
export function hasPreemptionPlan({ preemption }: Cluster, { client }: Demand): boolean {
  for (const { demand } of preemption?.plans ?? []) {
    if ((demand.client.quota ?? demand.client) === (client.quota ?? client)) return true
  }
  return false
}

/**
 * Whether the framework has had its chance to use the offered rooms. An unanswered offer gets
 * `answerMsMax`. After a decline, the time is 12 s for a gang or a client without requests, which
 * may decline at first for good reasons. Otherwise the offer was exactly as requested, and it is
 * 3 s.
 */
function isUnused({ offeredMs, rooms, demand }: Nomination, nowMs: number): boolean {
  const keepMs = demand.together || !demand.client.requests ? KEEP_MS : KEEP_PART_MS
  return (
    offeredMs !== undefined &&
    nowMs - offeredMs >= (rooms.every(isOnOffer) ? answerMsMax(demand.client) : keepMs)
  )
}

/**
 * How long an offer of room stays exclusive: twice the client's last answer time, but from 12 s to
 * 30 s. A client that has never answered gets 30 s. A client that takes longer is probably frozen.
 */
function answerMsMax({ answerMs }: Client): number {
  return answerMs === 0 ? ROOM_OFFER_MS : Math.min(ROOM_OFFER_MS, termFor(answerMs))
}

/**
 * Passes the rooms of each complete nomination to `give`, which makes the offers. Requests and
 * filters apply as to any offer. If a filter blocks one room of a gang, no room is offered.
 */
export function offerNominatedRooms(
  cluster: Cluster,
  nowMs: number,
  give: (agent: Agent, client: Client, bundle: Bundle, exclusiveMs: number) => void,
): void {
  const { ready } = cluster.nominations
  for (const nomination of ready) {
    ready.delete(nomination)
    const { demand, rooms } = nomination
    const { client, need } = demand
    if (!isRequested(demand) || !canLast(cluster, nomination) || !rooms.every(isFull)) continue
    const offers = rooms
      .filter((room) => !isOnOffer(room))
      .map((room) => ({ room, offer: offerOf(cluster, room) }))
    const isRefused = offers.some(
      ({ room, offer }) => refusedUntil(client.filters, room.agent, offer, nowMs) !== undefined,
    )
    if (isRefused) continue
    nomination.offeredMs ??= nowMs
    // The client's lent offers may no longer fit into the quotas beside these, so force a check.
    if (client.lent.size > 0) cluster.lending.checkedLaunches = NEVER
    for (const { room, offer } of offers) {
      setKept(cluster, room, EMPTY)
      room.unanswered = need.amounts.map(({ millis }) => room.tasks * millis)
      give(room.agent, client, offer, answerMsMax(client))
    }
  }
}

/** False if no such tasks wait, or the client already has offers for all of them. */
function isRequested(demand: Demand): boolean {
  const { requests } = demand.client
  const lacksOffers = ({ kind }: Demand['need'], at: number) =>
    kind === demand.need.kind && requests!.left[at]! > 0
  return waitingTasks(demand) > 0 && (requests === undefined || requests.needs.some(lacksOffers))
}

/**
 * The kept resources, and what any offer for a request has beyond them: the role's free
 * reservations, shared volumes, and all free ports if the task needs any.
 */
function offerOf(cluster: Cluster, { nomination, agent, kept }: NominatedRoom): Bundle {
  const { client, need } = nomination.demand
  const needsPorts = need.ports > 0 || need.unique.some(({ name }) => name === 'ports')
  const { resources } = usableBy(client, freeBesidePlans(cluster, agent), cluster.names)
  const isAdded = (each: Resource) =>
    !isRevocable(each) &&
    (isReserved(each) || isShared(each) || (needsPorts && each.name === 'ports'))
  return bundleOf(add(kept.resources, filter(resources, isAdded)), cluster.names)
}

/**
 * The client has launched tasks with these resources. A launch does not name its request, so each
 * demand of the client is compared with the launch by size:
 * - The task does not fit, as 8 CPUs in a launch of 1: the demand's wait goes on.
 * - The task fits, and the demand has a room on offer here: that nomination has succeeded, and
 *   ends.
 * - The task fits without such a room: the demand gets resources without help, and its wait
 *   restarts.
 */
export function noteRoomUse(
  cluster: Cluster,
  client: Client,
  agent: Agent,
  resources: readonly Resource[],
  nowMs: number,
): void {
  const rooms = cluster.nominations.rooms.get(agent)
  for (const demand of cluster.demands.get(client)?.values() ?? []) {
    if (!fits(demand, agent, resources)) continue
    const own = rooms?.find((room) => room.nomination.demand === demand && isOnOffer(room))
    if (own === undefined) {
      restartWait(demand, nowMs)
      continue
    }
    // The demand's other tasks are still overtaken, so `sinceMs` stays and their wait goes on.
    demand.servedMs = nowMs
    resumeDemand(demand)
    endNomination(cluster, own.nomination, nowMs)
    for (const { nomination } of rooms!) nomination.isDisplaced = true
  }
  noteRoomAnswer(cluster, client, agent, resources)
}

/**
 * The client has declined an offer that was cut to its requests. A demand whose task fitted that
 * offer does not lack room, so its nominations end, except those that have been offered. That does
 * not hold for a gang, which needs more than one offer. Nor does it hold after a filter of over
 * 12 s, which says only that this agent is of no use.
 */
export function notePartDeclined(
  cluster: Cluster,
  client: Client,
  agent: Agent,
  resources: readonly Resource[],
  { nowMs, refusedMs }: { readonly nowMs: number; readonly refusedMs: number },
): void {
  if (refusedMs > KEEP_MS) return
  for (const demand of cluster.demands.get(client)?.values() ?? []) {
    if (demand.together || !fits(demand, agent, resources)) continue
    // An offer from before the request may have the CPUs and memory, but lack the ports or volumes.
    const { names } = cluster
    const isSpecial = demand.need.ports > 0 || demand.need.unique.length > 0
    if (isSpecial && placesIn(demand, bundleOf(merge(resources), names), 1, names) === 0) continue
    demand.declinedMs = nowMs
    for (const each of cluster.nominations.byDemand.get(demand) ?? [])
      if (each.offeredMs === undefined) endNomination(cluster, each, nowMs)
  }
}

function fits({ need }: Demand, agent: Agent, resources: readonly Resource[]): boolean {
  return (
    need.amounts.every(({ name, millis }) => millisOf(resources, name) >= millis) &&
    admits(need, agent)
  )
}

/**
 * These resources are no longer on offer: they were used, declined, rescinded or lent. Once that is
 * true of all resources of a room, the room is empty, and can be filled again.
 */
export function noteRoomAnswer(
  { nominations }: Cluster,
  client: Client,
  agent: Agent,
  resources: readonly Resource[],
): void {
  for (const room of nominations.rooms.get(agent) ?? []) {
    const { demand } = room.nomination
    if (demand.client !== client || room.unanswered === undefined) continue
    const { amounts } = demand.need
    room.unanswered = room.unanswered.map(
      (left, at) => left - millisOf(resources, amounts[at]!.name),
    )
    // The client may have answered another offer of the agent: 1 CPU does not answer a room of 8.
    if (room.unanswered.some((left) => left > 0)) continue
    room.unanswered = undefined
    room.places = 0
  }
}
