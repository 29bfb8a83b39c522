/** What the scheduler remembers about waiting work. None of it is stored. */
import type { Reason } from '../../../protocol/work/index.ts'
import type { TaskGroup } from '../core/groups.ts'
import type { Workload } from '../core/workload.ts'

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
  /** From when on it may hold resources, since smaller tasks have passed it. */
  impatientMs?: number
  /** When it first had offers to choose from. */
  offeredMs?: number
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

/** When and where a group can start. */
export interface Forecast {
  /** Ids of the agents that could run one of its tasks. */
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

/** The first group in the queue keeps what comes free. */
export interface Hold {
  waiter: Waiter
  forecast: Forecast
  /** When it gives up, if it depends on others (monotonic). */
  untilMs: number | undefined
  /** When it may next return offers, so that work of another role can pass (monotonic). */
  lendMs: number
}
