/**
 * The content of the pages: documents that the gateway creates and the browser draws. Times are
 * milliseconds since the Unix epoch, memory and disk are in MB. An absent field is unknown.
 */

import type { UsageSummary } from '../client/task-usage.ts'
import type { EntitiesView, EntityView } from './entity-view-models.ts'
import type { Fact } from './fact.ts'
import type { QueueView } from './queue-view-model.ts'
import type { ShareChart } from './share-view-model.ts'
import type { JobsView, JobView, ServicesView, ServiceView } from './workload-view-models.ts'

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

/** The state of an agent in operators' terms. */
export type AgentCondition = keyof typeof conditionLetters

/** How a map writes them. */
export const conditionLetters = {
  active: 'a',
  draining: 'd',
  drained: 'e',
  deactivated: 'o',
  disconnected: 'c',
  unreachable: 'u',
  recovering: 'r',
} as const

export type FrameworkCondition = 'active' | 'suppressed' | 'disconnected' | 'recovering' | 'ended'

/** One kind of resource: cpus, gpus, mem or disk. */
export interface Amount {
  readonly name: 'cpus' | 'mem' | 'disk' | 'gpus'
  readonly total: number
  readonly allocated: number
  readonly offered: number
}

export type Counts<Key extends string> = Readonly<Partial<Record<Key, number>>>

/** The frame around every page. */
export interface Frame {
  readonly cluster: string
  /** Name of the leading master; absent without one. */
  readonly leader?: string
  /** When the last leader was lost. */
  readonly lostAt?: number
  readonly agents: Counts<AgentCondition>
  /** Number of tasks that have not ended. */
  readonly tasks: Counts<TaskState>
  /** Number of tasks that ended in the last hour. */
  readonly ended: Counts<TaskState>
  readonly frameworks: number
  readonly troubled: readonly TroubledServices[]
}

/** The services that lack instances for one kind of reason. */
export interface TroubledServices {
  readonly state: 'failing' | 'blocked'
  readonly count: number
  /** The name of one of them. */
  readonly first: string
}

/** What the pages offer only to some logins. Without `change`, a login may only read. */
export type PageAction =
  | `${'drain' | 'deactivate' | 'reactivate'}_agents`
  | 'mark_agents_gone'
  | 'update_maintenance_schedules'
  | `${'start' | 'stop'}_maintenances`
  | 'access_mesos_logs'
  | 'view_metrics'
  | 'view_actors'
  | 'change'

/** A message of the live stream with the changes since the previous one. */
export interface ViewUpdate {
  readonly now: number
  /** In the first message. */
  readonly denied?: readonly PageAction[]
  readonly frame?: Frame
  readonly view?: View
}

export type View =
  | OverviewView
  | AgentsView
  | MapView
  | AgentView
  | FrameworksView
  | FrameworkView
  | TasksView
  | TaskView
  | SandboxView
  | ServicesView
  | ServiceView
  | EntitiesView
  | EntityView
  | JobsView
  | JobView
  | QueueView
  | OffersView
  | RolesView
  | MaintenanceView
  | LogView
  | ActorsView
  | LinesView
  | EventsView
  | MetricsView
  | MissingView

/** The object does not exist, or is currently unavailable. */
export interface MissingView {
  readonly page: 'missing'
  readonly title: string
  readonly text: string
}

/** An event. */
export interface EventRow {
  readonly id: number
  readonly at: number
  readonly kind: 'task' | 'agent' | 'framework' | 'leader'
  /** The state of a task or of an agent, which determines its symbol. */
  readonly state: string
  readonly name: string
  /** Address of the page about the object. */
  readonly link: string
  readonly text: string
}

/** Samples at equal intervals; the last one is the newest. */
export interface Series {
  readonly name: string
  readonly unit: string
  readonly from: number
  readonly to: number
  readonly values: readonly number[]
  /** Maximum possible value. */
  readonly limit?: number
}

/** The usage of a container when its agent measured it. */
export interface Usage {
  readonly at: number
  /** Cpu time since its start. */
  readonly cpuSeconds?: number
  readonly mem?: number
}

/** A problem that needs attention. */
export interface Alert {
  readonly state: string
  /** Precedes the name if that is not self-explanatory. */
  readonly kind?: 'job' | 'service'
  readonly name: string
  readonly text: string
  /** What to do. */
  readonly next?: string
  readonly link: string
  readonly since?: number
}

export interface OverviewView {
  readonly page: 'overview'
  readonly elected?: number
  readonly version?: string
  readonly masters?: number
  readonly resources: readonly Amount[]
  readonly series: readonly Series[]
  /** The alerts, worst first. */
  readonly matters: readonly Alert[]
  readonly frameworks: readonly { id: string; name: string; share: number }[]
  readonly events: readonly EventRow[]
}

/** Values by which a list can be filtered, with the number of entries for each. */
export interface Facet {
  /** The field in the address. */
  readonly field: string
  readonly title: string
  readonly values: readonly { value: string; label: string; count: number }[]
}

/** One page of a longer list. */
export interface Pagination {
  /** Number of all entries, and of those that match the filter. */
  readonly total: number
  readonly matching: number
  /** Index of the first row, and the maximum number of rows in a page. */
  readonly from: number
  readonly size: number
  readonly facets: readonly Facet[]
}

export interface AgentRow {
  readonly id: string
  readonly host: string
  readonly condition: AgentCondition
  readonly since?: number
  /** When the agent will have drained. */
  readonly until?: number
  readonly zone?: string
  readonly version?: string
  readonly tasks: number
  readonly amounts: readonly Amount[]
}

export interface AgentsView extends Pagination {
  readonly page: 'agents'
  readonly rows: readonly AgentRow[]
}

/** An agent and its active tasks, for one resource. */
export interface AgentBar {
  readonly host: string
  readonly condition: AgentCondition
  readonly total: number
  readonly tasks: readonly {
    readonly name: string
    readonly framework: string
    readonly frameworkName: string
    readonly amount: number
    readonly link: string
  }[]
}

/**
 * One cell for each agent. Texts have one character for each cell, which keeps ten thousand small.
 */
export interface MapView {
  readonly page: 'map'
  readonly total: number
  readonly by: string
  readonly groups: readonly {
    readonly name: string
    readonly hosts: readonly string[]
    /** Allocated fraction of the resource, from 0 to 5. */
    readonly steps: string
    /** See `conditionLetters`. */
    readonly conditions: string
    /** `1` where the selected framework has tasks. */
    readonly lit: string
  }[]
  readonly frameworks: readonly { id: string; name: string; agents: number }[]
  /** Shown instead of the cells if there are few agents. */
  readonly bars?: readonly AgentBar[]
}

export interface AgentView extends AgentRow {
  readonly page: 'agent'
  readonly address?: string
  readonly attributes: readonly Fact[]
  readonly registered?: number
  readonly reserved: readonly {
    role: string
    amounts: readonly Fact[]
    volumes: readonly string[]
  }[]
  readonly rows: readonly TaskRow[]
}

export interface FrameworkRow {
  readonly id: string
  readonly name: string
  readonly condition: FrameworkCondition
  readonly roles: readonly string[]
  readonly tasks: Counts<TaskState>
  /** Its largest fraction of any resource of the cluster, from 0 to 1. */
  readonly share: number
  readonly since?: number
  readonly ended?: number
}

export interface FrameworksView {
  readonly page: 'frameworks'
  readonly rows: readonly FrameworkRow[]
  readonly ended: readonly FrameworkRow[]
  readonly endedTotal: number
}

export interface FrameworkView extends FrameworkRow {
  readonly page: 'framework'
  /** It has roles that the login may not use, so the master does not explain its offers. */
  readonly foreign?: boolean
  /** The login may not tear it down, or rescind its offers. */
  readonly locked?: boolean
  readonly user: string
  readonly host?: string
  readonly principal?: string
  readonly webui?: string
  readonly failoverSeconds: number
  readonly labels: readonly Fact[]
  readonly constraints: readonly string[]
  readonly amounts: readonly Amount[]
  readonly rows: readonly TaskRow[]
  /** Its unanswered offers that others may use, and all that it has lost under this leader. */
  readonly offersLent: number
  readonly offersTaken: number
  readonly taken: readonly TakenOffer[]
}

/** An offer that a slow framework has lost. */
export interface TakenOffer {
  readonly from: { readonly id: string; readonly name: string }
  /** Absent if the login may not see that framework, or if a quota was used up. */
  readonly by?: TakenOffer['from']
  readonly agent: string
  readonly host: string
  readonly cpus: number
  readonly mem: number
  readonly at: number
}

/** Why a framework is offered agents or not, with the number of agents for each reason. */
export interface OfferReasons {
  readonly at: number
  readonly agents: number
  readonly reasons: readonly {
    readonly reason: string
    readonly role: string
    readonly agents: number
    /** The master's explanation for one of them. */
    readonly message: string
    readonly host: string
    readonly until?: number
  }[]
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
  /** When it started to run, and when it ended. */
  readonly started?: number
  readonly ended?: number
  readonly result: string
}

export interface TasksView extends Pagination {
  readonly page: 'tasks'
  /** Number of matches in each tab. */
  readonly tabs: Counts<string>
  readonly rows: readonly TaskRow[]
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
  readonly runs: readonly TaskRow[]
}

/** A task of which only the sandbox is left. */
export interface SandboxView extends Pick<TaskView, 'id' | 'agent' | 'host' | 'sandbox'> {
  readonly page: 'sandbox'
}

/** What a page needs to show the files of a task. */
export type TaskFiles = Pick<TaskView, 'agent' | 'sandbox' | 'over'> &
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

export interface OfferRow {
  /** The login may not rescind it. */
  readonly locked?: boolean
  readonly id: string
  readonly framework: string
  readonly frameworkName: string
  readonly role: string
  readonly agent: string
  readonly host: string
  readonly cpus: number
  readonly mem: number
  readonly disk: number
}

export interface OffersView extends Pagination {
  readonly page: 'offers'
  readonly series: readonly Series[]
  readonly rows: readonly OfferRow[]
  readonly taken: readonly TakenOffer[]
}

export interface RoleRow {
  /** The login may change neither its quota nor its weight. */
  readonly locked?: boolean
  readonly name: string
  readonly depth: number
  readonly weight: number
  readonly frameworks: number
  /** `guarantee` and `limit` only where one is set. */
  readonly amounts: readonly (Amount & { guarantee?: number; limit?: number })[]
  /** All of it, by resource. */
  readonly quota: Readonly<Record<'guarantees' | 'limits', Readonly<Record<string, number>>>>
}

export interface RolesView {
  readonly page: 'roles'
  readonly rows: readonly RoleRow[]
  readonly shares: ShareChart
}

export interface MaintenanceView {
  readonly page: 'maintenance'
  readonly windows: readonly {
    readonly hosts: readonly string[]
    readonly begin: number
    readonly end?: number
    readonly down: readonly string[]
    readonly answers: readonly { framework: string; answer: string }[]
  }[]
}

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

/** The results of the search. */
export interface SearchResult {
  readonly kind: 'agent' | 'framework' | 'job' | 'service' | 'task'
  readonly name: string
  readonly state: string
  readonly text: string
  readonly link: string
}
