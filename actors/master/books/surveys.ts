/** What a survey of the cluster finds. Surveys run in operator/usage.ts. */

import type { Resource, TaskState } from '../../../protocol/v1/index.ts'
import type { Resources } from '../../../src/resources/index.ts'

/**
 * Number of occurrences of each list of resources. There are far fewer lists than tasks, because
 * equal ones are interned.
 */
export type Tally = Map<readonly Resource[], number>

/** Usage of one framework. */
export interface FrameworkUsage {
  /** Resources used by its tasks and executors. Each resource has its role. */
  readonly used: Tally
  /** By role. */
  readonly offered: Map<string, Tally>
}

export interface Usage {
  /** Totals of all agents. */
  readonly totals: Map<Resources, number>
  /** By framework id. Includes frameworks that only agents have reported. */
  readonly frameworks: Map<string, FrameworkUsage>
  /** By state, including ended ones that are not acknowledged. */
  readonly tasks: Map<TaskState, number>
  agents: number
  connectedAgents: number
  /** Connected and in service. */
  activeAgents: number
}

/** Processes the result of a survey, in steps. */
export type SurveyHandler = (usage: Usage) => Iterator<unknown, void>

/** The surveys of a master. */
export interface Surveys {
  underWay: boolean
  readonly waiting: SurveyHandler[]
}
