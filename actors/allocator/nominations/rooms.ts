/**
 * Adds and ends nominations, and fills their rooms with what comes free. A room for a task of
 * 4 CPUs keeps each CPU that tasks free on its agent, until it has 4 and is full. The kept
 * resources are a holding of the waiting client, so no run offers them. If a whole place comes free
 * on another agent first, the room moves there.
 */
import { invariant } from '../../../src/base/invariant.ts'
import { add, equals, isShared, merge } from '../../../src/resources/index.ts'
import { type Bundle, bundleOf, EMPTY } from '../bundles/bundle.ts'
import { type Cluster, markAllEligible } from '../cluster.ts'
import { covers, refusedUntil } from '../eligibility/filters.ts'
import { refresh } from '../ledger/frameworks.ts'
import { availableOf, hold, release } from '../ledger/ledger.ts'
import type { Agent } from '../model.ts'
import { changeOffers } from '../preemption/offers.ts'
import { freeBesidePlans } from '../preemption/rooms.ts'
import type { Demand } from '../requests/demand.ts'
import { isEligible, waitingTasks } from '../requests/demands.ts'
import { noteFreed } from '../runs/precedence.ts'
import { KEEP_MS } from '../tuning.ts'
import { keepLimit, quotaKeptBy, releaseLimit } from './limit.ts'
import { partOf, placesIn, usableFor } from './part.ts'
import { isFull, isOnOffer, type NominatedRoom, type Nomination } from './state.ts'

/** Whether the demand may get a new room on the agent. An agent with a plan is left to preemption. */
export function isSuitable({ preemption }: Cluster, demand: Demand, agent: Agent): boolean {
  return isUsable(demand, agent) && !preemption?.rooms.has(agent)
}

/** Whether the room may stay on its agent. It stays beside plans that may not take what it keeps. */
export function canStay({ preemption }: Cluster, { nomination, agent }: NominatedRoom): boolean {
  const planned = preemption?.rooms.get(agent) ?? []
  return (
    isUsable(nomination.demand, agent) &&
    !planned.some(({ yielding }) => yielding.includes(nomination))
  )
}

/** Frameworks avoid an agent with planned maintenance. */
function isUsable(demand: Demand, agent: Agent): boolean {
  return isEligible(demand, agent) && agent.maintenance === undefined
}

/**
 * Whether the framework has a filter on the agent that covers one of the demand's tasks. The agent
 * is then of no use to the framework. But a gang also declines offers that are of use and not yet
 * enough, so only a filter with more than 12 s left counts for a gang.
 */
export function hasDeclined({ names }: Cluster, demand: Demand, agent: Agent, nowMs: number) {
  const { client, need, together } = demand
  if (!client.filters.has(agent)) return false
  const part = partOf(
    need,
    1,
    usableFor(demand, agent.total, names),
    () => Number.POSITIVE_INFINITY,
  )
  const one = bundleOf(merge(part.filter(({ type }) => type === 'SCALAR')), names)
  const untilMs = refusedUntil(client.filters, agent, one, nowMs)
  return untilMs !== undefined && (!together || untilMs > nowMs + KEEP_MS)
}

/**
 * Adds a nomination with a room on each of these agents, and fills the rooms.
 *
 * @param yielding the nominations from which the new one may take what it needs
 */
export function addNomination(
  cluster: Cluster,
  nomination: Nomination,
  tasksByAgent: ReadonlyMap<Agent, number>,
  yielding: readonly Nomination[],
): void {
  const { all, byDemand } = cluster.nominations
  const { demand, madeMs } = nomination
  all.add(nomination)
  byDemand.set(demand, [...(byDemand.get(demand) ?? []), nomination])
  for (const [agent, tasks] of tasksByAgent) addRoom(cluster, nomination, agent, tasks)
  // The yielding rooms are emptied, and filled again after the new rooms. That includes rooms on
  // other agents if there are quotas, because they may keep quota that the new rooms need.
  const others = yielding
    .flatMap(({ rooms }) => rooms)
    .filter(({ agent }) => tasksByAgent.has(agent) || cluster.quotas.size > 0)
  // Getting their own resources back is not progress for the yielding nominations.
  const progress = yielding.map(({ progressMs }) => progressMs)
  for (const room of others) setKept(cluster, room, EMPTY)
  for (const room of [...nomination.rooms, ...others]) fill(cluster, room, madeMs)
  for (const [index, each] of yielding.entries()) each.progressMs = progress[index]!
}

/** Ends the nomination, and frees what its rooms have kept. Offers of its rooms stay valid. */
export function endNomination(cluster: Cluster, nomination: Nomination, nowMs: number): void {
  const { all, byDemand, ready } = cluster.nominations
  const { demand } = nomination
  invariant(all.has(nomination), 'a nomination ends once')
  all.delete(nomination)
  ready.delete(nomination)
  const others = byDemand.get(demand)!.filter((each) => each !== nomination)
  if (others.length > 0) byDemand.set(demand, others)
  else byDemand.delete(demand)
  const { client } = demand
  const hasHoldings = client.agents.size > 0
  for (const room of nomination.rooms) removeRoom(cluster, room, nowMs)
  if (hasHoldings && client.agents.size === 0) refresh(cluster, client)
}

/** Ends the nominations that have room on the agent. */
export function endNominationsOn(cluster: Cluster, agentId: string, nowMs: number): void {
  const agent = cluster.agents.get(agentId)
  for (const { nomination } of (agent && cluster.nominations.rooms.get(agent)) ?? [])
    endNomination(cluster, nomination, nowMs)
}

function addRoom({ nominations }: Cluster, nomination: Nomination, agent: Agent, tasks: number) {
  const room: NominatedRoom = {
    nomination,
    agent,
    tasks,
    kept: EMPTY,
    keptLimit: undefined,
    places: 0,
    unanswered: undefined,
  }
  nomination.rooms = [...nomination.rooms, room]
  nominations.rooms.set(agent, [room, ...(nominations.rooms.get(agent) ?? [])])
  return room
}

function removeRoom(cluster: Cluster, room: NominatedRoom, nowMs: number): void {
  const { rooms, limited } = cluster.nominations
  const { nomination, agent } = room
  if (room.kept !== EMPTY) noteFreed(agent, nowMs)
  setKept(cluster, room, EMPTY)
  limited.delete(room)
  nomination.rooms = nomination.rooms.filter((each) => each !== room)
  const others = rooms.get(agent)!.filter((each) => each !== room)
  if (others.length > 0) rooms.set(agent, others)
  else rooms.delete(agent)
}

/**
 * Replaces the room's resources in the ledger, and releases the limit that the room keeps.
 * Preemption counts kept resources as a pending offer, because no task uses them.
 */
export function setKept(cluster: Cluster, room: NominatedRoom, kept: Bundle): void {
  const { preemption } = cluster
  const { agent, kept: before } = room
  const { client } = room.nomination.demand
  room.kept = kept
  if (room.keptLimit !== undefined) markAllEligible(cluster)
  releaseLimit(room)
  // The holding may have gone with its agent or its framework.
  const wasHeld = before !== EMPTY && release(cluster, agent, client, before.resources) !== EMPTY
  if (wasHeld && preemption) changeOffers(preemption, client, agent, before, -1)
  if (kept === EMPTY) return
  hold(cluster, agent, client, kept)
  if (preemption) changeOffers(preemption, client, agent, kept, 1)
}

/** All that the room could have now: what it keeps, and what is free on its agent beside plans. */
function reachOf(cluster: Cluster, { agent, kept }: NominatedRoom): Bundle {
  const free = freeBesidePlans(cluster, agent)
  return kept === EMPTY ? free : bundleOf(add(free.resources, kept.resources), cluster.names)
}

/**
 * Keeps as much for the room as its tasks need, and its agent and the quotas allow. If the task
 * needs 4 CPUs, 3 are free and the role's limit leaves 2, the room keeps 2. It is then listed in
 * `limited`, so that it is filled again when quota comes free on any agent. A nomination whose
 * rooms are all full becomes ready for the next run.
 */
export function fill(cluster: Cluster, room: NominatedRoom, nowMs: number): void {
  const { names, quotas, nominations } = cluster
  const { nomination, tasks, kept: before } = room
  const { demand } = nomination
  nominations.limited.delete(room)
  if (isOnOffer(room) || waitingTasks(demand) === 0 || !canStay(cluster, room)) return
  const { client, need } = demand
  const usable = usableFor(demand, reachOf(cluster, room), names)
  const quotaBefore = quotaKeptBy(room)
  releaseLimit(room)
  const plainMax = (name: number) =>
    (before.plain[name] ?? 0) + quotas.remaining(client.quota, name)
  const part = bundleOf(merge(partOf(need, tasks, usable, plainMax)), names)
  const isLimited = need.amounts.some(
    ({ number, millis }) =>
      (part.millis[number] ?? 0) < tasks * millis && plainMax(number) < (usable.plain[number] ?? 0),
  )
  room.places = placesIn(demand, part, tasks, names)
  // Shared volumes stay available while they are in use, so they need not be kept.
  const kept = bundleOf(merge(part.resources.filter((each) => !isShared(each))), names)
  if (!equals(kept.resources, before.resources)) setKept(cluster, room, kept)
  if (!keepLimit(room, part) || isLimited) nominations.limited.add(room)
  const gains = quotaKeptBy(room).map((amount, i) => amount - (quotaBefore[i] ?? 0))
  // The room has given up quota, so runs must look again at agents that they have passed by.
  if (gains.some((gain) => gain < 0)) markAllEligible(cluster)
  if (nomination.offeredMs !== undefined) return
  if (!covers(before, kept) || gains.some((gain) => gain > 0)) nomination.progressMs = nowMs
  if (isFull(room) && nomination.rooms.every(isFull)) nominations.ready.add(nomination)
}

/**
 * Must be called when resources of the agent have become free, before anybody else can get them.
 * Fills the agent's rooms, moves rooms here if a whole task fits, and fills rooms that lacked
 * quota.
 */
export function keepFreed(cluster: Cluster, agent: Agent, nowMs: number): void {
  const { rooms, byDemand, limited } = cluster.nominations
  for (const room of rooms.get(agent) ?? []) if (!isFull(room)) fill(cluster, room, nowMs)
  for (const [demand, nominations] of byDemand) moveTo(cluster, demand, nominations, agent, nowMs)
  if (limited.size === 0) return
  for (const room of [...limited]) if (hasQuotaForMore(cluster, room)) fill(cluster, room, nowMs)
}

/** Whether the quotas now allow the room more of a resource that it lacks. */
function hasQuotaForMore(
  { quotas }: Cluster,
  { nomination, tasks, kept, keptLimit }: NominatedRoom,
): boolean {
  const { client, need } = nomination.demand
  return need.amounts.some(
    ({ number, millis }) =>
      (kept.millis[number] ?? 0) < tasks * millis &&
      quotas.remaining(client.quota, number) + (keptLimit?.millis[number] ?? 0) > 0,
  )
}

/**
 * Moves places of the demand's nominations to this agent, one task at a time, while a whole task
 * fits here. 4 free CPUs here are better than 3 of 4 kept elsewhere, which are then freed. Nothing
 * moves to an agent on which another nomination has a room.
 */
function moveTo(
  cluster: Cluster,
  demand: Demand,
  nominations: readonly Nomination[],
  agent: Agent,
  nowMs: number,
): void {
  const { names } = cluster
  const hasPlace = () => {
    const free = availableOf(cluster, agent)
    const isEnough = demand.need.amounts.every((each) => each.millis <= free.millis[each.number]!)
    return isEnough && placesIn(demand, free, 1, names) > 0
  }
  if (!hasPlace() || waitingTasks(demand) === 0 || !isSuitable(cluster, demand, agent)) return
  if (hasDeclined(cluster, demand, agent, nowMs)) return
  // A room that has enough on its own agent, and lacks only quota, would gain nothing by a move.
  const lacksPlace = (room: NominatedRoom) =>
    !isFull(room) &&
    room.agent !== agent &&
    placesIn(demand, reachOf(cluster, room), room.tasks, names) < room.tasks
  for (const nomination of nominations) {
    if (nomination.offeredMs !== undefined) continue
    do {
      const [there, ...others] = cluster.nominations.rooms.get(agent) ?? []
      if (there !== undefined && (there.nomination !== nomination || others.length > 0)) return
      if (there !== undefined && !hasPlaceForMore(cluster, there)) return
      const from = nomination.rooms.findLast(lacksPlace)
      if (from === undefined) break
      const { progressMs } = nomination
      const places = placesOf(nomination)
      if (--from.tasks === 0) removeRoom(cluster, from, nowMs)
      const to = there ?? addRoom(cluster, nomination, agent, 0)
      to.tasks++
      if (from.tasks > 0) fill(cluster, from, nowMs)
      fill(cluster, to, nowMs)
      // If the quotas kept the move from gaining a place, the move is not progress.
      if (placesOf(nomination) <= places) nomination.progressMs = progressMs
    } while (hasPlace())
  }
}

function placesOf({ rooms }: Nomination): number {
  return rooms.reduce((sum, { places }) => sum + places, 0)
}

function hasPlaceForMore(cluster: Cluster, room: NominatedRoom): boolean {
  const { demand } = room.nomination
  return placesIn(demand, reachOf(cluster, room), room.tasks + 1, cluster.names) > room.tasks
}
