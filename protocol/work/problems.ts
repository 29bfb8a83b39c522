/**
 * Problems that only the nodes of a service can see. Each node keeps them in a file in its sandbox, because its
 * login does not reach the scheduler. The scheduler reads the files, and `meseta status` shows the totals.
 * A node that was started by hand sends its problems to the leading master instead.
 *
 * A report contains only numbers and labels, so a task cannot put its own text in front of an operator.
 */
import Type from 'typebox'
import { message } from '../schemas/message.ts'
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

/** The numbers of several nodes as one report, without zeros. */
export function totalProblems(reports: readonly NodeProblems[]): NodeProblems {
  const totals: NodeProblems = {}
  for (const code of nodeProblemCodes) {
    const values = reports.map((report) => report[code] ?? 0)
    const total =
      nodeProblems[code] === 'max' ? Math.max(...values) : values.reduce((a, b) => a + b, 0)
    if (total > 0) totals[code] = Math.min(total, UINT32_MAX)
  }
  return totals
}

/** What one node knows of a replicated state. `name` is the same on all nodes that share the state. */
export const StateProblems = Type.Object({ name: Type.String(), problems: NodeProblems })

export const GetProblems = message(
  'GET_STATE_PROBLEMS',
  'The problems of this node, for a node that no scheduler watches.',
  Type.Object({}),
  StateProblems,
)

const UINT32_MAX = 2 ** 32 - 1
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
