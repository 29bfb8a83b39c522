/** The pages of the log, actors, log lines, events and metrics. */
import type { EventRow } from './page-parts.ts'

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

export interface ActorsView {
  readonly page: 'actors'
  readonly nodes: readonly string[]
  readonly node: string
  readonly total: number
  readonly backlog: number
  readonly deadLetters: number
  readonly lost: readonly string[]
  readonly rows: readonly ActorRow[]
}

/** The log lines of a node, newest first. */
export interface LinesView {
  readonly page: 'lines'
  readonly nodes: readonly string[]
  readonly node: string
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

export interface EventsView {
  readonly page: 'events'
  readonly total: number
  readonly rows: readonly EventRow[]
}

export interface MetricsView {
  readonly page: 'metrics'
  readonly total: number
  readonly rows: readonly { name: string; value: number; values: readonly number[] }[]
}
