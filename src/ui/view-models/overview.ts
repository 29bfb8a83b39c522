/** The health of the cluster, on the overview and in the frame of every page. */
import type { AgentCondition } from './agents.ts'
import type { Amount, Counts, EventRow, Series } from './page-parts.ts'
import type { TaskState } from './tasks.ts'

/** The frame around every page. */
export interface Frame {
  readonly cluster: string
  /** Name of the leading master; absent without one. */
  readonly leader?: string
  /** When the last leader was lost. */
  readonly lostAt?: number
  /** The cluster has not answered for this page since then, which still shows that state. */
  readonly staleAt?: number
  readonly agents: Counts<AgentCondition>
  /** Number of tasks that have not ended. */
  readonly tasks: Counts<TaskState>
  /** Number of tasks that ended in the last hour. */
  readonly ended: Counts<TaskState>
  readonly frameworks: number
  readonly troubled: readonly TroubledServices[]
}

/** The services that lack instances for one kind of reason, or whose entities are `stuck`. */
export interface TroubledServices {
  readonly state: 'failing' | 'blocked' | 'stuck'
  readonly count: number
  /** The name of one of them. */
  readonly first: string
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
  /** The address of the page that has the recently refused launches. */
  readonly refusals?: string
  readonly resources: readonly Amount[]
  readonly series: readonly Series[]
  /** The alerts, worst first. */
  readonly matters: readonly Alert[]
  readonly frameworks: readonly { id: string; name: string; share: number }[]
  readonly events: readonly EventRow[]
}
