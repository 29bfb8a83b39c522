/** The pages of agents and their maintenance. */
import type { Fact } from '../fact.ts'
import type { Amount, Facet, Pagination } from './page-parts.ts'
import type { LatestTasks } from './tasks.ts'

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

export interface AgentRow {
  readonly id: string
  readonly host: string
  readonly condition: AgentCondition
  /** When it registered. Absent unless it is connected. */
  readonly since?: number
  /** When it became unreachable. */
  readonly lostAt?: number
  /** When the agent will have drained. */
  readonly until?: number
  readonly zone?: string
  readonly version?: string
  readonly tasks: number
  readonly amounts: readonly Amount[]
}

export interface AgentsView extends Pagination {
  readonly page: 'agents'
  readonly facets: readonly Facet[]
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
  /** The frameworks on the most agents, and the number of all that have tasks. */
  readonly frameworks: readonly { id: string; name: string; agents: number }[]
  readonly frameworksTotal: number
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
  readonly latest: LatestTasks
}

export interface MaintenanceView {
  readonly page: 'maintenance'
  /** The hosts that have an agent. */
  readonly hosts: readonly string[]
  readonly windows: readonly {
    readonly hosts: readonly string[]
    readonly begin: number
    readonly end?: number
    readonly down: readonly string[]
    readonly answers: readonly { framework: string; answer: string }[]
  }[]
}
