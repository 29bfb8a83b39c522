/**
 * The state of nominations. On a full cluster, tasks of 1 CPU take each CPU that comes free, so a
 * task of 8 CPUs would never fit. A nomination therefore keeps what comes free on one agent for
 * that task, and offers the 8 CPUs when they are complete. Nothing is killed. A nomination for a
 * gang has rooms on several agents.
 *
 * The ledger records kept resources like an offer that has not been sent, so shares, quotas and
 * lending need no rule for them. docs/internals/nominations.md explains the design. Times are
 * monotonic.
 */
import type { Bundle } from '../bundles/bundle.ts'
import type { Agent } from '../model.ts'
import type { Quota } from '../quotas/quota.ts'
import type { Demand } from '../requests/demand.ts'

export interface Nominations {
  /** Oldest first. */
  readonly all: Set<Nomination>
  readonly byDemand: Map<Demand, Nomination[]>
  /**
   * An agent has several rooms only after one nomination has taken over from another. The newest
   * room is first in the list, and is filled first.
   */
  readonly rooms: Map<Agent, NominatedRoom[]>
  /** The nominations whose rooms are all full. The next run offers them. */
  readonly ready: Set<Nomination>
  /** The rooms that would keep more if the quotas allowed it. */
  readonly limited: Set<NominatedRoom>
  isReviewPlanned: boolean
  /** No review starts before this time. Infinity while a review is in progress. */
  nextReviewMs: number
}

/** Kept room for one task, or for one gang. */
export interface Nomination {
  readonly demand: Demand
  rooms: readonly NominatedRoom[]
  /** When the nomination was made, its tasks were within the guarantee of their role. */
  readonly isGuaranteed: boolean
  readonly madeMs: number
  /** The nomination lapses if nothing comes free for this long after `progressMs`. */
  patienceMs: number
  /** When resources or quota last came free for the nomination. */
  progressMs: number
  /** Another nomination's task has started on one of the agents, so a review must choose again. */
  isDisplaced: boolean
  /** When the rooms were first offered. Undefined: they have not been offered yet. */
  offeredMs: number | undefined
}

/** Whether a request may take the room of another request's nomination (takeover.ts). */
export type Takeover = 'always' | 'if it fits at once' | 'never'

/** The part of a nomination on one agent. */
export interface NominatedRoom {
  readonly nomination: Nomination
  readonly agent: Agent
  /** Number of tasks that the room is for. */
  tasks: number
  /** The resources that have come free so far. Empty while the room is on offer. */
  kept: Bundle
  /**
   * The part of the role's limit that the room keeps for resources that it still lacks (limit.ts).
   */
  keptLimit: { readonly quota: Quota; readonly millis: Float64Array } | undefined
  /** Number of the tasks that fit into what is kept or on offer. The room is full at `tasks`. */
  places: number
  /**
   * While the room is on offer: for each entry of `need.amounts`, the thousandths that the client
   * has neither used nor returned. Undefined: the room is not on offer.
   */
  unanswered: number[] | undefined
}

export function newNominations(): Nominations {
  return {
    all: new Set(),
    byDemand: new Map(),
    rooms: new Map(),
    ready: new Set(),
    limited: new Set(),
    isReviewPlanned: false,
    nextReviewMs: 0,
  }
}

export function tasksOf({ rooms }: Nomination): number {
  return rooms.reduce((sum, { tasks }) => sum + tasks, 0)
}

export function isFull({ places, tasks }: NominatedRoom): boolean {
  return places === tasks
}

export function isOnOffer({ unanswered }: NominatedRoom): boolean {
  return unanswered !== undefined
}
