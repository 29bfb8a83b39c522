/** The content of the pages for services and jobs. */
import type { UsageSummary } from '../../usage/task-usage.ts'
import type { Fact } from '../fact.ts'
import type { Pagination } from './page-parts.ts'
import type { EndedRow, FailedCheckRow, ServiceHistory } from './service-history.ts'

export interface ServiceRow {
  readonly name: string
  readonly description?: string
  readonly state: string
  /** Number of instances that are wanted, that run, and that are available. */
  readonly count: number
  readonly running: number
  readonly available: number
  /** Instances that have exited with 0 and stay ended. */
  readonly completed?: number
  readonly version: number
  /** What it waits for, or the last error. */
  readonly reason?: string
}

export interface ServicesView extends Pagination {
  readonly page: 'services'
  /** No scheduler answers, so there is nothing to list. */
  readonly hasScheduler: boolean
  /** Number of services that are not fully available, without the filter. */
  readonly lacking: number
  readonly rows: readonly ServiceRow[]
}

export interface InstanceRow {
  readonly index: number
  readonly version: number
  readonly state: string
  readonly task: string
  /** Address of the task's page. */
  readonly link: string
  readonly agent: string
  readonly host: string
  readonly ports: string
  readonly launched: number
}

/** How clients reach a service through proxies. */
export interface Traffic {
  /** `http on port 8080, host shop.example` */
  readonly way: string
  /** About its certificates. */
  readonly warnings?: readonly string[]
  /** Versions that receive traffic, and their shares in percent. */
  readonly shares: readonly { readonly version: number; readonly percent: number }[]
}

export interface ServiceView extends ServiceRow {
  readonly page: 'service'
  /** It has a replicated state, so it may host entities. */
  readonly hasState: boolean
  readonly history: ServiceHistory
  /** Result of the last update. */
  readonly outcome?: { readonly version: number; readonly ended: number; readonly reason: string }
  readonly instances: readonly InstanceRow[]
  readonly failedChecks: readonly FailedCheckRow[]
  readonly completions: readonly EndedRow[]
  readonly traffic?: Traffic
  readonly document: readonly Fact[]
}

export interface RunRow {
  readonly number: number
  readonly due: number
  readonly cause: string
  readonly submitter?: string
  /** The entity or the pool that it runs for. An entity has a page. */
  readonly owner?: { readonly kind: string; readonly name: string; readonly link?: string }
  readonly state: string
  readonly begun?: number
  readonly ended?: number
  readonly reason?: string
  readonly failures: number
  /** Those in which it differs from its job. */
  readonly settings?: readonly Fact[]
  /** Number of its tasks, in all and by state. */
  readonly progress: Readonly<
    Record<'count' | 'finished' | 'failed' | 'running' | 'waiting', number> & { stopped?: number }
  >
  /** Once it has ended. */
  readonly used?: UsageSummary
  /** The first ones, those that have failed before all others, with the addresses of their output. */
  readonly tasks: readonly {
    readonly id: string
    readonly index: number
    readonly link: string
    /** The host, if it has failed. */
    readonly failedOn?: string
  }[]
}

export interface JobRow {
  readonly name: string
  readonly description?: string
  /** Its schedule, or the jobs that it follows. Absent: it is started by hand. */
  readonly trigger?: string
  readonly paused: boolean
  readonly next?: number
  readonly last?: RunRow
  readonly owner?: string
  /** Numbers of its runs in these states. */
  readonly running: number
  readonly waiting: number
  /** The parents that have no result yet for the latest round. */
  readonly waitsFor?: readonly string[]
}

export interface JobsView extends Pagination {
  readonly page: 'jobs'
  readonly hasScheduler: boolean
  /** Number of running jobs among the first `counted`, without the filter. */
  readonly running: number
  readonly counted: number
  readonly rows: readonly JobRow[]
}

export interface JobView extends JobRow {
  readonly page: 'job'
  readonly upcoming: readonly number[]
  readonly runs: readonly RunRow[]
  readonly document: readonly Fact[]
}
