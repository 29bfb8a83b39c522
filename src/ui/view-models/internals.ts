/** The pages of the log, actors, log lines, events and metrics. */
import type { EventRow, NodeChoice, Pagination } from './page-parts.ts'

export interface ReplicaRow {
  readonly node: string
  readonly status: string
  readonly begin?: number
  readonly learned?: number
}

export interface LogView {
  readonly page: 'log'
  readonly leader?: string
  readonly replicas: readonly ReplicaRow[]
}

export interface ActorRow {
  readonly id: string
  readonly depth: number
  readonly label: string
  readonly state: string
  readonly mailbox: number
  readonly busy: number
  readonly rate: number
  readonly restarts: number
  readonly ageSeconds: number
}

export interface ActorsView extends NodeChoice, Pagination {
  readonly page: 'actors'
  readonly backlog: number
  readonly deadLetters: number
  readonly lost: readonly string[]
  readonly rows: readonly ActorRow[]
}

/** The log lines of a node, newest first. */
export interface LinesView extends NodeChoice, Pagination {
  readonly page: 'lines'
  /** Number of older lines that the node no longer has. */
  readonly dropped: number
  /** Lines below this level are not logged. */
  readonly level: string
  readonly rows: readonly {
    readonly id: number
    readonly at: number
    readonly level: string
    readonly message: string
    readonly fields: string
  }[]
}

export interface EventsView extends Pagination {
  readonly page: 'events'
  /** The gateway has dropped older events. */
  readonly hasDropped: boolean
  /** Id of the latest event. `?until=` with this id pauses the list. */
  readonly latest: number
  /** Number of events since the pause. */
  readonly newer: number
  readonly rows: readonly EventRow[]
}

export interface MetricsView extends Pagination {
  readonly page: 'metrics'
  /** Number of the master's metrics that the gateway does not keep. */
  readonly omitted: number
  readonly rows: readonly { name: string; value: number; values: readonly number[] }[]
}
