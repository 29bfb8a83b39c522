/**
 * Problems that only the nodes of a service can see. Each node keeps them in a file in its sandbox, because its
 * login does not reach the scheduler. The scheduler reads the files, and `meseta status` shows the totals.
 *
 * A report contains only numbers, so a task cannot put its own text in front of an operator.
 */
import { mapOf, Uint32 } from '../schema.ts'

/** How the numbers of several nodes combine. `max` is for percentages, and `sum` for numbers of things. */
export const nodeProblems = {
  'state-nearly-full': 'max',
  'storage-nearly-full': 'max',
  'entities-unreadable': 'sum',
  'entities-set-aside': 'sum',
  'entities-failing': 'sum',
  'entities-old-mail': 'sum',
  'entities-given-up': 'sum',
} as const

export type NodeProblemCode = keyof typeof nodeProblems
export const nodeProblemCodes = Object.keys(nodeProblems) as NodeProblemCode[]

/** Numbers by code. A later release may add codes. */
export const NodeProblems = mapOf(Uint32)
export type NodeProblems = Partial<Record<NodeProblemCode, number>>

/** The file in the sandbox of a node, with its `NodeProblems` in JSON. */
export const PROBLEMS_FILE = '.problems'
