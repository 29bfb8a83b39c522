/** The content of the queue's page. Times are in milliseconds since the Unix epoch. */

import type { Pagination } from './page-parts.ts'

export interface QueueRow {
  /** Absent: it waits for something other than resources. */
  readonly position?: number
  readonly kind: 'service' | 'job'
  readonly name: string
  readonly run?: number
  readonly role: string
  readonly owner?: string
  /** Of its role, in percent. */
  readonly share: number
  readonly weight: number
  readonly waiting: number
  readonly running: number
  readonly together?: boolean
  readonly submitted: number
  readonly startsBy?: number
  /** When it preempts work of a lower class. */
  readonly preemptsAt?: number
  readonly reason: string
}

export interface QueueView extends Pagination {
  readonly page: 'queue'
  readonly hasScheduler: boolean
  /** Number of waiting tasks, without the filter. */
  readonly tasks: number
  readonly rows: readonly QueueRow[]
}
