/**
 * The types for work that waits for room. A `Waiter` is built anew in each evaluation of the
 * scheduler, whereas its `Wait` lasts as long as the group wants tasks.
 *
 * Example: a job wants 100 tasks, and gets them over an hour. It has one `Wait` for that hour. If a
 * retry is due later, a new `Wait` begins.
 */

import type { Reason } from '../../../protocol/work/index.ts'
import type { Template } from '../../../src/workloads/spec.ts'
import type { TaskGroup } from '../core/groups.ts'
import type { ClusterSurvey } from '../core/survey.ts'
import type { Workload } from '../core/workload.ts'

/** A group that wants tasks. */
export interface Waiter {
  readonly group: TaskGroup
  readonly workload: Workload
  /** The role of the group's namespace, or the default role for a group outside all namespaces. */
  readonly role: string
  /** True for a service, whose tasks do not end by themselves. False for a job. */
  readonly isLasting: boolean
  readonly wait: Wait
}

/**
 * What placement remembers while a group wants tasks. All times except `submittedMs` are on the
 * monotonic clock.
 */
export interface Wait {
  /**
   * When the work was submitted, on the wall clock. Among otherwise equal waiters, the earliest
   * goes first.
   */
  readonly submittedMs: number
  /** The group as of the last evaluation. */
  group: TaskGroup
  /**
   * `beganMs` is when the group began to want tasks, and `servedMs` is when the group last got a
   * task.
   */
  readonly beganMs: number
  servedMs?: number
  /**
   * A cache of unsuited.ts: the hosts that the group cannot use, and the three values that this
   * list was computed from.
   */
  unfit?: {
    readonly survey: ClusterSurvey | undefined
    readonly template: Template
    readonly members: number
    readonly hosts: readonly string[]
  }
  /**
   * When the group first had offers from which to choose a host that it must share with other
   * workloads. Its wait for a better host counts from here (colocated-host.ts).
   */
  offeredMs?: number
  /** The service's last wait for better agents. Absent once a wait has succeeded. */
  spreading?: Spreading
  /**
   * Since its last launch, the group has left out a host where tasks have failed. The explanation
   * of the wait says so.
   */
  avoidsHost?: boolean
  /**
   * Number of the group's tasks at the last evaluation. A lower number now means that a task has
   * ended.
   */
  running: number
  /**
   * Only for a *driver*, a task that starts executors of its own: why the driver may not start now
   * (driver-admission.ts).
   */
  lack?: Reason | undefined
  /**
   * Only for a driver: whether the fresh survey of the agents is complete that each new driver
   * waits for.
   */
  isSurveyed?: boolean
}

/**
 * A wait in which a service declines offers, because other agents have fewer of its instances
 * (spread.ts).
 */
export interface Spreading {
  /**
   * `role` is the role whose offers the service needs, and `version` is the version of its next
   * task.
   */
  readonly role: string
  readonly version: number
  /** How many of the service's tasks each agent should get, by agent id. */
  readonly places: ReadonlyMap<string, number>
  /**
   * From `asksMs` on, the service asks the master for these places. At `untilMs` it gives up. These
   * are typically 1.5 s and 3 s after the wait began (monotonic).
   */
  readonly asksMs: number
  readonly untilMs: number
  /** The service has waited in vain before this wait, and has launched nothing since. */
  readonly isRepeated: boolean
  /** When the service last launched a task after it gave up (monotonic). */
  launchedMs?: number
}
