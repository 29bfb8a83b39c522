/** The part that turns plans and offers into launches. None of its state is stored. */

import type { Offer } from '../../../protocol/v1/index.ts'
import type { Reason } from '../../../protocol/work/index.ts'
import type { Amounts } from '../../../src/workloads/fit/amounts.ts'
import type { Template } from '../../../src/workloads/spec.ts'
import type { LaunchHook, TaskGroup } from '../core/groups.ts'
import type { Misfit } from '../core/reasons.ts'
import type { Core } from '../core/state.ts'
import type { Workload } from '../core/workload.ts'
import type { DataState } from '../data/state.ts'
import type { FailingHosts } from './failing-hosts.ts'
import type { Holders } from './holders.ts'
import type { KeptRooms } from './kept-rooms.ts'
import type { Survey, Surveyor } from './survey.ts'

export interface PlacementState extends Core {
  readonly data: DataState
  readonly hooks: readonly LaunchHook[]
  /** Whether a proxy listens on a port. */
  readonly isRouted: (port: number) => boolean
  readonly surveyor: Surveyor
  readonly holders: Holders
  readonly keptRooms: KeptRooms
  readonly failingHosts: FailingHosts
  /** Unanswered offers. */
  readonly offers: Map<string, Offer>
  /** The last offer of each agent, and when it came (monotonic). */
  readonly agents: Map<string, { readonly offer: Offer; readonly atMs: number }>
  /** By role: whether the master was last asked for offers. */
  readonly isRevived: Map<string, boolean>
  /** Until this monotonic time, offers are only collected, so that there is a choice. */
  gatherMs: number
  /** The waiting tasks as the master was last told them (demand.ts). */
  demand?: string
  /** By the name of each group that wants tasks. */
  waits: Map<string, Wait>
  hold: Hold | undefined
  /** By group: why a hook keeps it out of the queue. */
  readonly excluded: Map<string, Reason>
  /** By group, and then by host: why its next task does not fit there. */
  readonly placementFailures: Map<string, ReadonlyMap<string, Misfit>>
  readonly feasibility: Feasibility
  /** When each group began to wait for its tasks (monotonic). */
  readonly waiting: Map<string, number>
  /** When each role last got a task (monotonic). */
  readonly servedMs: Map<string, number>
  /** Agents whose tasks were preempted for a higher class. Lower ones of that team stay away. */
  readonly preemptedAgents: Map<string, Preemptor>
}

interface Preemptor {
  readonly rank: number
  readonly team: string | undefined
  /** Monotonic. */
  readonly untilMs: number
}

interface Feasibility {
  /** By group: why no agent can ever run its tasks, as far as the master knows. */
  readonly reasons: Map<string, string>
  /** Monotonic. */
  nextCheckMs: number
}

/** A group that wants tasks. */
export interface Waiter {
  readonly group: TaskGroup
  readonly workload: Workload
  /** Its namespace, or the default role. */
  readonly role: string
  readonly isLasting: boolean
  readonly wait: Wait
}

/** Lasts as long as the group wants tasks. Times are monotonic, except the first. */
export interface Wait {
  readonly submittedMs: number
  /** As of the last evaluation. */
  group: TaskGroup
  /** When the group began to want tasks, and when it last got one. */
  readonly beganMs: number
  servedMs?: number
  /** The hosts that it cannot use, and what that depends on (unsuited.ts). */
  unfit?: {
    readonly survey: Survey | undefined
    readonly template: Template
    readonly members: number
    readonly hosts: readonly string[]
  }
  /** When it first had offers from which to choose the host of its group (colocated-host.ts). */
  offeredMs?: number
  /** Its last wait for better agents, unless that has succeeded. */
  spreading?: Spreading
  /** Number of its holds that have run out. */
  tries: number
  /** When it may hold resources again. */
  againMs: number
  /** It found no place that another group does not hold. */
  isBehind: boolean
  /** Since its last launch, it has left out a host where tasks have failed. */
  avoidsHost?: boolean
  /** How often in a row it has left offers to a role with a smaller share, and nobody launched. */
  deferrals: number
  /** Number of its tasks at the last evaluation. */
  running: number
  /** Why a task with `headroom` may not start now (headroom.ts). */
  lack?: Reason | undefined
  /** Whether the survey that such a task has caused is complete. */
  isSurveyed?: boolean
  forecast?: { readonly value: Forecast | undefined; readonly atMs: number }
}

/** A service declines offers, because other agents have fewer of its instances (spread.ts). */
export interface Spreading {
  /** The role whose offers it needs, and the version of its next task. */
  readonly role: string
  readonly version: number
  /** How many of its tasks each agent should get, by id. */
  readonly places: ReadonlyMap<string, number>
  /** From when on it asks the master for these places, and when it gives up (monotonic). */
  readonly asksMs: number
  readonly untilMs: number
  /** It has waited in vain before, and has launched nothing since. */
  readonly isRepeated: boolean
  /** Its last launch since it gave up (monotonic). */
  launchedMs?: number
}

/** When and where a group can start. */
export interface Forecast {
  /** Ids of the agents that could run one of its tasks, and of those that it needs. */
  readonly candidates: ReadonlySet<string>
  readonly agents: ReadonlySet<string>
  /** The end of this scheduler's jobs is enough, and is needed. Otherwise it depends on others. */
  readonly awaitsJobs: boolean
  /** There is room for it, and only the offer is missing. */
  readonly fitsNow?: boolean
  /** If it fits now: how many of its tasks each agent would get, by id. */
  readonly places?: ReadonlyMap<string, number>
  /** By when time limits have made room for it; undefined if they do not. */
  readonly startMs?: number
}

/** The first gang in the queue keeps what comes free on the agents that it needs. */
export interface Hold {
  waiter: Waiter
  forecast: Forecast
  /** What the limit of its top-level role leaves beside the gang and the role's tasks. */
  readonly spareQuota: Partial<Amounts>
  /** When it gives up, if it depends on others (monotonic). */
  untilMs: number | undefined
  /** When it may next return offers, so that work of another role can pass (monotonic). */
  lendMs: number
}
