/** The state that the parts of a scheduler share. */

import type { AnyEvent } from '../../protocol/scheduler/index.ts'
import type { FrameworkInfo } from '../../protocol/v1/framework.ts'
import type { SchedulerOptions } from './callbacks.ts'
import type { WholeOffers } from './compact-offers.ts'
import type { Driver } from './driver.ts'
import type { KnownOperations } from './known-operations.ts'
import type { KnownTasks } from './known-tasks.ts'
import type { OldTasks } from './old-tasks.ts'
import type { ReportedTasks } from './reported-tasks.ts'

/** Data of a scheduler. */
export interface SchedulerState {
  readonly options: SchedulerOptions
  /** What the master gets. */
  readonly info: FrameworkInfo
  readonly frameworkId: string
  readonly callSubject: string
  readonly driver: Driver
  readonly tasks: KnownTasks
  readonly reported: ReportedTasks
  /** For each task, how many of its statuses the author has yet to process. */
  readonly unprocessed: Map<string, number>
  readonly operations: KnownOperations
  readonly oldTasks: OldTasks | undefined
  /** Highest epoch so far. */
  epoch: number
  /** Events that arrived before the answer with our stream id; at most `EARLY_MAX`. */
  early: AnyEvent[]
  /** The stream that has begun with SUBSCRIBED. */
  begunStream: string | undefined
  /** The parts of compact offers that the current subscription has been sent. */
  offerCache?: WholeOffers | undefined
  heartbeatMs: number
  /** Monotonic time of the master's last event. */
  heardMs: number
  /** Counts SUBSCRIBE and TEARDOWN calls. An answer to an earlier one is void. */
  attempt: number
  /** Number of failed calls since the last success. */
  failures: number
  reconcileMs: number
}
