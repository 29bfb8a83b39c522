/**
 * The state of placement, the part of the scheduler that turns plans and offers into launches. This
 * state is only in memory. A new leader learns from the records of jobs which runs had reserved,
 * and begins all other waits again.
 *
 * "Monotonic" marks times on the clock `cx.monotonic()`.
 */

import type { FrameworkState, Offer } from '../../../protocol/v1/index.ts'
import type { Reason } from '../../../protocol/work/index.ts'
import type { LaunchHook } from '../core/groups.ts'
import type { Core } from '../core/state.ts'
import type { DataState } from '../data/state.ts'
import type { Inquiry } from './explain/inquiry.ts'
import type { KeptRoom } from './explain/kept-rooms.ts'
import type { FailingHosts } from './failing-hosts.ts'
import type { Decision, Restart } from './queue/model.ts'
import type { Wait } from './waiter.ts'

export interface PlacementState extends Core {
  readonly data: DataState
  /**
   * Other parts of the scheduler add to each launch through these hooks, and may hold a group back.
   */
  readonly hooks: readonly LaunchHook[]
  /** Whether a proxy listens on a port. Tasks avoid such ports. */
  readonly isRouted: (port: number) => boolean
  /** The offers that other frameworks leave unanswered. Only for explanations. */
  readonly heldOffers: Inquiry<FrameworkState>
  /** The room that the master keeps for the scheduler's tasks. Only for explanations. */
  readonly keptRooms: Inquiry<KeptRoom>
  /** The hosts on which the tasks of a role's jobs keep failing. */
  readonly failingHosts: FailingHosts
  /** The unanswered offers, by offer id. */
  readonly offers: Map<string, Offer>
  /** By id of each agent that has made an offer: when its maintenance begins, or Infinity. */
  readonly agents: Map<string, number>
  /** By role: true if the role was last revived, and false if its offers were last suppressed. */
  readonly isRevived: Map<string, boolean>
  /**
   * Until this time (monotonic), offers are only collected, so that tasks have a choice of agents.
   */
  collectUntilMs: number
  /**
   * The waiting tasks that the master was last told of, as JSON. An equal list is not sent again
   * (demand.ts).
   */
  demand?: string
  /** The wait of each group that is in the queue, by the group's name. */
  waits: Map<string, Wait>
  /** The last decision of the queue, and in `decidedMs` when that decision was made (monotonic). */
  decision: Decision
  decidedMs: number
  /** By role: when the role was last revived because of its claims (monotonic). */
  readonly askedMs: Map<string, number>
  /**
   * By agent id: the role for which the master preempts tasks on that agent. Until `untilMs`
   * (monotonic), no other role claims or reserves there.
   */
  readonly promisedAgents: Map<string, { readonly role: string; readonly untilMs: number }>
  /**
   * The claims of crashed instances on their former room. Each lasts until `untilMs` (monotonic),
   * or until its service is in the queue (restarts.ts).
   */
  restarts: ReadonlyArray<Restart & { readonly record: string; readonly untilMs: number }>
  /**
   * Some agent has offered GPUs. Tasks without GPUs then need a survey, so that they can stay off
   * the hosts with GPUs.
   */
  knowsGpus: boolean
  /** By group: why a launch hook keeps the group out of the queue. */
  readonly excluded: Map<string, Reason>
  readonly feasibility: Feasibility
  /**
   * By level of a role: when a task was last launched there (monotonic). This decides between roles
   * with equal shares.
   */
  readonly servedMs: Map<string, number>
}

interface Feasibility {
  /** By group: why no agent could ever run the group's tasks, as far as the master knows. */
  readonly reasons: Map<string, string>
  /** When the master is asked again about those groups (monotonic). */
  nextCheckMs: number
}
