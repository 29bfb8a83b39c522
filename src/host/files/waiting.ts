/** Why a part of a host is not ready. */
import type { SupervisedChild } from '../processes/child.ts'

export interface Waiting {
  readonly reason: string
  /** Whether only an operator can end the wait. */
  readonly isLasting?: boolean
}

/** Exit codes of nodes for wrong options, and for data that an operator must repair. */
const lastingEnds = ['exit 2', 'exit 78']

export function waitingFor(children: readonly SupervisedChild[]): Waiting | undefined {
  const late = children.filter(({ isReady }) => !isReady)
  const { name, lastEnd } = late.find((each) => each.lastEnd !== undefined) ?? late[0] ?? {}
  if (name === undefined) return undefined
  if (lastEnd === undefined) return { reason: `${name} is starting` }
  return { reason: `${name} ended (${lastEnd})`, isLasting: lastingEnds.includes(lastEnd) }
}
