/**
 * The state of preemption, which exists only if preemption is on. Preemption kills tasks of roles
 * that have too much, for waiting tasks of a role below its guarantee or fair share. It has three
 * phases:
 * - A review makes a plan, and the victims' frameworks are warned.
 * - At the deadline, by default 30 s later, a review kills the victims that still run.
 * - When the room is free, a run offers it to the waiting client. The plan becomes a `RoomOffer`.
 *
 * Times are monotonic.
 */

import type { Bundle } from '../bundles/bundle.ts'
import type { Agent, Client } from '../model.ts'
import type { Nomination } from '../nominations/state.ts'
import type { Demand } from '../requests/demand.ts'
import type { PreemptionSettings } from '../settings.ts'

export interface Preemption extends PreemptionSettings {
  /** Oldest first. */
  readonly plans: Set<PreemptionPlan>
  /** The rooms of all plans on each agent, oldest first. */
  readonly rooms: Map<Agent, PlannedRoom[]>
  /** The finished rooms that are on offer. */
  readonly roomOffers: Map<Agent, RoomOffer[]>
  /**
   * All pending offers, and room that nominations keep. The ledger counts these like tasks, but
   * preemption must tell them apart, because no task uses them.
   */
  readonly offers: Map<Client, PendingOffers>
  /**
   * Agents that each review must list although they may have no room: killed tasks have not ended
   * there yet, or a part of a gang runs there that is a victim.
   */
  readonly clearing: Set<Agent>
  /** No review starts before this time. Infinity while a review is in progress. */
  nextReviewMs: number
  /**
   * The last message to the master named victims. So the next must be sent even if it names none.
   */
  hasAnnounced: boolean
  /** By `executorKey`: the deadlines of the executors among the victims of that message. */
  deadlines: ReadonlyMap<string, number>
}

/**
 * Room that is being made for waiting tasks, and is offered as a whole. Only a gang has several
 * rooms.
 */
export interface PreemptionPlan {
  readonly demand: Demand
  readonly rooms: readonly PlannedRoom[]
  /** When the victims are killed. */
  deadlineMs: number
  /**
   * The last review found that the plan no longer matches the waiting tasks. Nothing is killed for
   * the plan now, and it shrinks or ends if the next review finds the same.
   */
  isInDoubt: boolean
  /**
   * Other tasks had to end for the plan, or will. False if it only waits for offers or ending
   * tasks.
   */
  readonly hadVictims: boolean
  /** Set if the room has been offered and declined before: until when it is offered again. */
  readonly keptUntilMs?: number
}

/**
 * The part of a plan on one agent. A room may depend on the victims of earlier rooms there: one
 * victim of 4 CPUs can make two rooms of 2 CPUs, and only the first room lists that victim.
 */
export interface PlannedRoom {
  readonly demand: Demand
  readonly agent: Agent
  tasks: number
  /** The victims that have neither been killed nor ended by themselves yet. */
  victims: readonly Preemptible[]
  /** The nominations that end, because the room may take what they keep on the agent. */
  yielding: readonly Nomination[]
}

/**
 * Room that is on offer to the client that it was made for. Other plans leave such an offer alone.
 */
export interface RoomOffer {
  readonly demand: Demand
  readonly tasks: number
  readonly hadVictims: boolean
  /**
   * If the room comes back unused before this time, 12 s after its first offer, it is offered
   * again.
   */
  readonly keptUntilMs: number
  /** After this time, 30 s after the offer, the offer is like any other. */
  readonly untilMs: number
}

/** A command task, or an executor with all of its tasks. */
export interface Unit {
  readonly agent: Agent
  readonly executorId: string | undefined
  readonly taskIds: readonly string[]
}

/**
 * What a preemption can kill as a whole, as one agent sees it: a unit, or all units of a gang. A
 * preemptible that a plan has chosen is a victim.
 */
export interface Preemptible {
  /** Unique on the agent. A gang has the same key on all its agents. */
  readonly key: string
  readonly client: Client
  readonly isGang: boolean
  readonly units: readonly Unit[]
  /** What the kill frees on this agent: 2 CPUs for a gang with 2 CPUs on each of four agents. */
  readonly bundle: Bundle
  /** What the role loses on all agents: 8 CPUs for that gang. */
  readonly loss: Amounts
  /** Seconds since the oldest task started. */
  readonly age: number
  /**
   * What the kill costs, by default the number of tasks. Infinity: the preemptible is never killed.
   */
  readonly cost: number
}

/** Thousandths, indexed by the number of the name. */
export type Amounts = Pick<Bundle, 'millis' | 'plain'>

export interface PendingOffers {
  readonly byAgent: Map<Agent, Amounts>
  total: Amounts
}

export function newPreemption(settings: PreemptionSettings): Preemption {
  return {
    ...settings,
    plans: new Set(),
    rooms: new Map(),
    roomOffers: new Map(),
    offers: new Map(),
    clearing: new Set(),
    nextReviewMs: 0,
    hasAnnounced: false,
    deadlines: new Map(),
  }
}

/** Identifies an executor, whatever its tasks are. Undefined for a command task. */
export function executorKey(agent: string, framework: string, executor: string | undefined) {
  return executor && JSON.stringify([agent, framework, executor])
}

export function addPlan({ plans, rooms }: Preemption, plan: PreemptionPlan): void {
  plans.add(plan)
  for (const room of plan.rooms) rooms.set(room.agent, [...(rooms.get(room.agent) ?? []), room])
}

export function removePlan({ plans, rooms }: Preemption, plan: PreemptionPlan): void {
  plans.delete(plan)
  for (const room of plan.rooms) {
    const others = rooms.get(room.agent)?.filter((other) => other !== room) ?? []
    if (others.length > 0) rooms.set(room.agent, others)
    else rooms.delete(room.agent)
  }
}
