/**
 * The notes that nominations and preemption keep about a demand, for which they make room. Times
 * are monotonic.
 */
import type { Client, Need } from '../model.ts'

/** The waiting tasks of one kind that one client has requested. */
export interface Demand {
  readonly client: Client
  readonly need: Need
  /** Number of waiting tasks. 0 once the framework has withdrawn them. */
  count: number
  /** The tasks are a gang. */
  readonly together: boolean
  /** The highest priority among the requests of this kind. */
  priority: number
  /**
   * Number of tasks with that priority. Requests for 5 tasks at priority 0 and 2 tasks at priority
   * 1 give a `count` of 7, and 2 here.
   */
  countAtPriority: number
  /**
   * Room is kept for at most this many tasks on one agent. From the first request with `priority`.
   */
  maxPerAgent: number
  /** The tasks are instances of a service of the cluster's scheduler. From the same request. */
  isService: boolean
  /** The framework keeps room against its own tasks by itself. From the same request. */
  isSelfOrdered: boolean
  /** Only a task that has started at or after this time can be an overtaker. */
  sinceMs: number
  /** When the tasks began to wait, or one of them last started. */
  servedMs: number
  /** The value of `Cluster.launches` when a review of nominations last looked at the demand. */
  reviewedLaunches: number
  /** When the tasks were requested, not even an empty cluster could have run them. */
  isUnsatisfiable: boolean
  /** No review of preemption has found an agent with possible victims for the demand yet. */
  isNew: boolean
  /** How often in a row the framework did not use room that was made for the demand. */
  refusals: number
  /** No room is made for the demand until this time. */
  pausedUntilMs: number
  /** When the framework last declined an offer that was made for these tasks. */
  declinedMs: number
  /**
   * The last review of nominations found too few places, and tasks of clients with smaller shares
   * in the way. Only explanations read this.
   */
  yieldsToShares: boolean
  /** Why the last review of preemption killed nothing for the demand, as a sentence for people. */
  obstacle: string | undefined
}
