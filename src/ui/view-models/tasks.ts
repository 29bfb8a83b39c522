/** The pages of tasks and their sandboxes. */
import type { UsageSummary } from '../../usage/task-usage.ts'
import type { Fact } from '../fact.ts'
import type { Counts, Facet, Pagination } from './page-parts.ts'

/** The same as in the protocol, whose modules do not work in browsers. */
export type TaskState =
  | 'TASK_STAGING'
  | 'TASK_STARTING'
  | 'TASK_RUNNING'
  | 'TASK_KILLING'
  | 'TASK_FINISHED'
  | 'TASK_FAILED'
  | 'TASK_KILLED'
  | 'TASK_ERROR'
  | 'TASK_LOST'
  | 'TASK_DROPPED'
  | 'TASK_UNREACHABLE'
  | 'TASK_GONE'
  | 'TASK_GONE_BY_OPERATOR'
  | 'TASK_UNKNOWN'

/** The usage of a container when its agent measured it. */
export interface Usage {
  readonly at: number
  /** Cpu time since its start. */
  readonly cpuSeconds?: number
  readonly mem?: number
}

export interface TaskRow {
  readonly id: string
  readonly name: string
  readonly state: TaskState
  readonly framework: string
  readonly frameworkName: string
  readonly agent: string
  readonly host: string
  readonly cpus: number
  readonly mem: number
  /** Tells runs with the same id apart. */
  readonly begun: number
  /** When it started to run, and when it ended. */
  readonly started?: number
  readonly ended?: number
  readonly result: string
}

export interface TasksView extends Pagination {
  readonly page: 'tasks'
  readonly facets: readonly Facet[]
  /** Number of tasks in each tab: of all, and of those that match the filter. */
  readonly totals: Counts<string>
  readonly tabs: Counts<string>
  readonly rows: readonly TaskRow[]
}

/** The first rows of a list of tasks, and the length of that list. */
export interface LatestTasks {
  readonly rows: readonly TaskRow[]
  readonly total: number
}

/** A status in the time line. */
export interface Step {
  readonly state: TaskState
  readonly at?: number
  readonly source: string
  readonly message: string
  readonly healthy?: boolean
}

/** The name of a container, and of its parent. */
export interface Container {
  readonly value: string
  readonly parent?: Container
}

export interface TaskView extends TaskRow {
  readonly page: 'task'
  /** It has ended, and will not change any more. */
  readonly over: boolean
  /** When it entered its state. */
  readonly since?: number
  readonly role?: string
  readonly user?: string
  /** Once it has run and ended. Null if nobody has measured it. */
  readonly used?: UsageSummary | null
  readonly steps: readonly Step[]
  readonly facts: readonly Fact[]
  readonly labels: readonly Fact[]
  readonly resources: readonly Fact[]
  /** Path of its sandbox on its agent. */
  readonly sandbox: string
  /** Present while it runs, so that a shell can be opened beside it. */
  readonly container?: Container
  /** Other tasks with the same name. */
  readonly runs: LatestTasks
}

/** A task of which only the sandbox is left. */
export interface SandboxView extends Pick<TaskView, 'id' | 'agent' | 'host' | 'sandbox'> {
  readonly page: 'sandbox'
}

/** What a page needs to show the files of a task. */
export type TaskFiles = Pick<TaskView, 'agent' | 'host' | 'sandbox' | 'over'> &
  Partial<Pick<TaskView, 'id' | 'name' | 'state'>>

export interface FileRow {
  readonly name: string
  readonly path: string
  readonly isFolder: boolean
  readonly isLink: boolean
  readonly size: number
  readonly download: string
  readonly changed?: number
  readonly owner?: string
}
