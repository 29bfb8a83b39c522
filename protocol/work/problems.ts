/**
 * Problems that only the nodes of a service can see. Each node keeps them in a file in its sandbox, because its
 * login does not reach the scheduler. The scheduler reads the files, and `meseta status` shows the totals.
 *
 * A report contains only numbers and labels, so a task cannot put its own text in front of an operator.
 */
import { mapOf, Uint32 } from '../schemas/schema.ts'

/** How the numbers of several nodes combine. `max` is for percentages, and `sum` for numbers of things. */
export const nodeProblems = {
  'state-nearly-full': 'max',
  'state-unreadable': 'max',
  'storage-nearly-full': 'max',
  'entities-unreadable': 'sum',
  'entities-set-aside': 'sum',
  'entities-failing': 'sum',
  'entities-old-mail': 'sum',
  'entities-given-up': 'sum',
  'entities-short-of-room': 'max',
  'entities-discarding': 'max',
  'entities-unhosted': 'max',
} as const

export type NodeProblemCode = keyof typeof nodeProblems
export const nodeProblemCodes = Object.keys(nodeProblems) as NodeProblemCode[]

/** Numbers by code. A later release may add codes. */
export const NodeProblems = mapOf(Uint32)
export type NodeProblems = Partial<Record<NodeProblemCode, number>>

const DISCARDED = /^discarded\/([\w-]{1,48})$/

/** A report also has, under these keys, how many given-up messages of a type were ever discarded for lack of room. */
export function discardedKey(label: string): string {
  return `discarded/${label}`
}

/** The label in such a key. */
export function labelOfDiscarded(key: string): string | undefined {
  return DISCARDED.exec(key)?.[1]
}

/** The file in the sandbox of a node, with its `NodeProblems` in JSON. */
export const PROBLEMS_FILE = '.problems'
