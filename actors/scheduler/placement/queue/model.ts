/**
 * The input and the result of one decision of the queue (decision.ts).
 *
 * Each decision makes all claims and reservations anew. Only `entries`, `attempts`, `preemptions` and
 * `prospects` carry over to the next decision.
 */
import type { Amounts } from '../../../../src/workloads/fit/amounts.ts'
import type { Books } from '../../core/books.ts'
import type { TaskRecord } from '../../core/task-records.ts'
import type { Workload } from '../../core/workload.ts'
import type { PlacementRequest } from '../fit.ts'
import type { Wait, Waiter } from '../waiter.ts'
import type { Capacity } from './capacity.ts'
import type { ShareFacts } from './shares.ts'

/**
 * All that a decision depends on, apart from the offers that the placer has. The decision changes
 * none of this.
 */
export interface DecisionInput extends ShareFacts {
  readonly waiters: readonly Waiter[]
  readonly books: Books
  /**
   * What other frameworks leave to this scheduler. Undefined without a recent survey: waiters then
   * take offers in order, and neither claim nor reserve.
   */
  readonly capacity: Capacity | undefined
  /** By agent id, and then by role: the sum of the unanswered offers. */
  readonly offered: ReadonlyMap<string, ReadonlyMap<string, Amounts>>
  /**
   * The room of instances that have crashed and are about to start again. This room counts as
   * claimed.
   */
  readonly restarts: readonly Restart[]
  /**
   * Whether the waiter may neither claim nor reserve on the agent, as shortly before the agent's
   * maintenance.
   */
  readonly isClosed: (waiter: Waiter, agentId: string) => boolean
  /** The longest time for which a single task or a service reserves. With 0, only gangs reserve. */
  readonly timeoutMs: number
  /**
   * `nowMs` is the wall clock, which time limits use. All other times are on the clock of
   * `monotonicMs`.
   */
  readonly nowMs: number
  readonly monotonicMs: number
  /**
   * A number from 0 to 1. In a large cluster, it picks the sample of agents that a reservation
   * compares.
   */
  readonly random: number
  /** The previous decision. */
  readonly last: Decision
}

export interface Restart {
  readonly agentId: string
  readonly role: string
  readonly size: Amounts
}

export interface Decision {
  /** The entry of each waiter, by its `Wait`. The next decision goes on from these entries. */
  readonly entries: ReadonlyMap<Wait, QueueEntry>
  readonly claims: readonly Claim[]
  /** The reservations, in the order of the queue. */
  readonly reservations: readonly Reservation[]
  /**
   * By kind of task (claims.ts): the history of its claims since a task of that kind last started.
   */
  readonly attempts: ReadonlyMap<string, ClaimAttempt>
  readonly preemptions: ReadonlyMap<Wait, PreemptingState>
  /** By kind of task: whether victims could make room for one, and until when that answer is used. */
  readonly prospects: ReadonlyMap<string, Prospect>
  /** The tasks to kill, each with the waiter of a higher class that it ends for. */
  readonly victims: ReadonlyArray<{ workload: Workload; task: TaskRecord; preemptor: Waiter }>
  /** When a waiter next searches for victims, so that a decision must follow. Infinity if none does. */
  readonly searchMs: number
  /**
   * The decision has not looked at all waiting tasks, and more may fit the offers. Another decision
   * must follow at once.
   */
  readonly isIncomplete: boolean
}

export const NO_DECISION: Decision = {
  entries: new Map(),
  claims: [],
  reservations: [],
  attempts: new Map(),
  preemptions: new Map(),
  prospects: new Map(),
  victims: [],
  searchMs: Number.POSITIVE_INFINITY,
  isIncomplete: false,
}

/** What a waiter asks for in one step: its next task, or its whole gang. */
export interface Want {
  readonly waiter: Waiter
  /** The role whose offers the task needs. */
  readonly role: string
  /**
   * What one task takes of the room for which all work competes. An instance of 3 cpus that has 2
   * reserved with its storage has the size 1.
   */
  readonly size: Amounts
  /** Number of tasks that must start at once: the size of the gang, or 1. */
  readonly count: number
  readonly request: PlacementRequest
}

/**
 * What the queue remembers about a waiter. The entry begins when the waiter begins to wait, and
 * again when the waiter starts a task, unless it has reserved for further tasks.
 */
export interface QueueEntry {
  /** When the entry began. */
  readonly sinceMs: number
  /**
   * The serial in the books when the entry began, or when its reservation last timed out. With 40
   * here, the task with the serial 41 is a *later* task.
   */
  readonly serial: number
  /**
   * Only for a wait that began under an earlier scheduler, whose serials are gone: tasks launched
   * after this time on the wall clock are later tasks too.
   */
  readonly inheritedMs?: number
  /** The waiter's position in the previous decision, from 0. Infinity in a new entry. */
  readonly position: number
  /** When a job that was behind the waiter first started a task. Absent if none has. */
  readonly passedMs?: number
  /**
   * Present once the waiter has reserved. From then on, only work that outranks the waiter moves
   * ahead of it (order.ts).
   */
  readonly reserving?: ReservingState
  /**
   * The first reservation that keeps the waiter from room that is free now. It explains the wait to
   * users.
   */
  readonly obstacle?: Obstacle | undefined
  /**
   * All earlier reservations whose room the waiter may not use, whether or not that room is free
   * yet.
   */
  readonly barriers?: readonly Reservation[] | undefined
}

export interface Obstacle {
  readonly reservation: Reservation
  /**
   * The reserved room is in the limit of the waiter's role, and not on an agent or in the cluster.
   */
  readonly isLimit: boolean
}

/**
 * The running tasks whose end a reservation may wait for. Each level includes the levels before it:
 * - `later`: tasks of jobs that started after the waiter's entry began, and all tasks that are
 *   being stopped;
 * - `limited`: tasks of jobs with a time limit;
 * - `all`: all tasks of jobs.
 *
 * Example: a waiter began to wait at 12:00. A task from 12:05 counts at every level. A task from
 * 11:00 counts from `limited` on if it has a time limit, and otherwise only at `all`.
 */
export type Awaits = 'later' | 'limited' | 'all'

/**
 * What a waiter that has reserved passes on to the next decision, which makes the reservation anew
 * from this state.
 */
export interface ReservingState {
  readonly awaits: Awaits
  /** Number of tasks that the waiter reserves for. */
  readonly tasks: number
  /** Number of those tasks on each agent, by agent id. Empty while no agent is reserved. */
  readonly places: ReadonlyMap<string, number>
  /**
   * Time limits guarantee a latest start. The reservation then moves only to agents with an earlier
   * guaranteed start, and not because of an estimate.
   */
  readonly isBounded: boolean
  /**
   * `madeMs` is when the waiter first reserved, and `chosenMs` is when it was last free to choose
   * other agents.
   */
  readonly madeMs: number
  readonly chosenMs: number
}

/** What the queue remembers about a waiter in whose role a lower class runs (preemptions.ts). */
export interface PreemptingState {
  /** From when the waiter may kill, and when it next searches for victims. */
  readonly dueMs: number
  readonly searchMs: number
  /** It is not due yet, and victims could make room for it. */
  readonly isPossible: boolean
  /** The room that the waiter has killed for, and when the waiter last asked for it. */
  readonly holds: readonly Hold[]
  readonly reviewedMs: number
}

export interface Prospect {
  readonly isPossible: boolean
  readonly untilMs: number
}

/** Room for one task that is free, or that ending tasks will free. */
export interface Hold {
  readonly want: Want
  readonly agentId: string
}

/** Free room that is booked for a want until the offer for its role arrives. */
export interface Claim {
  readonly want: Want
  /** Number of the want's tasks on each agent, by agent id. */
  readonly places: ReadonlyMap<string, number>
  /** Since when tasks of this kind have claimed without a break and without a start. */
  readonly sinceMs: number
}

/** The history of the claims of one kind of task. A claim *lapses* if no offer comes in time. */
export interface ClaimAttempt {
  /**
   * Since when tasks of this kind have claimed without a break. Absent if they do not claim now.
   */
  readonly sinceMs?: number
  /**
   * `lapses` counts the kind's lapsed claims, and `pausedUntilMs` is when the kind may claim again.
   */
  readonly lapses: number
  readonly pausedUntilMs: number
}

/**
 * Room that is set aside for a want while the tasks in its way end. `places` is empty while the
 * want waits for room in its role's limit.
 */
export interface Reservation extends Omit<Claim, 'sinceMs'> {
  /**
   * By when time limits will have freed the room, on the wall clock. Infinity if that time is not
   * known.
   */
  readonly startMs: number
  /**
   * By agent id: what is not free yet. For a task of 6 cpus on an agent with 2 free, 4 are missing.
   */
  readonly missing: ReadonlyMap<string, Amounts>
  /**
   * The want needs the end of an *older job*: a job that ran before the wait began, and has no
   * further tasks to start.
   */
  readonly awaitsOlderJob: boolean
  /** The want stays within the quota guarantee of its role. */
  readonly isGuaranteed: boolean
  /** A copy of `passedMs` in the waiter's entry. */
  readonly passedMs: number | undefined
}
