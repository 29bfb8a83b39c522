/** The pages of frameworks, offers and roles. */
import type { OfferReason } from '../../../protocol/allocator/offer-reasons.ts'
import type { Fact } from '../fact.ts'
import type { Amount, Counts, Facet, Pagination, Series } from './page-parts.ts'
import type { ShareChart } from './shares.ts'
import type { LatestTasks, TaskState } from './tasks.ts'

export type FrameworkCondition = 'active' | 'suppressed' | 'disconnected' | 'recovering' | 'ended'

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

export interface FrameworksView extends Pagination {
  readonly page: 'frameworks'
  readonly rows: readonly FrameworkRow[]
  /** The latest ended frameworks that match the filter, and the number of all that do. */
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
  readonly latest: LatestTasks
  /** Its unanswered offers that others may use, and all that it has lost under this leader. */
  readonly offersLent: number
  readonly offersTaken: number
  readonly taken: readonly TakenOffer[]
  /** Its calls that this leader has dropped or ignored in part, and the last kinds, latest first. */
  readonly callsDropped: number
  readonly dropped: readonly DroppedCallRow[]
  /** Latest first. */
  readonly failedOperations: readonly FailedOperationRow[]
}

export interface FailedOperationRow {
  readonly type: string
  readonly message: string
  readonly at: number
}

export interface DroppedCallRow {
  readonly summary: string
  readonly message: string
  readonly count: number
  readonly at: number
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
  readonly agents: number
  readonly reasons: readonly {
    readonly reason: OfferReason
    readonly role: string
    readonly agents: number
    /** The master's explanation for one of them. */
    readonly message: string
    readonly host: string
    readonly until?: number
  }[]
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
  readonly facets: readonly Facet[]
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
  /** A role that is not in use, with an empty name. Absent if the login may not add roles. */
  readonly unused?: RoleRow
  readonly shares: ShareChart
}
