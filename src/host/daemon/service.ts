/** What `meseta daemon` runs: the server of a host, or its agent. */
import { setTimeout as pause } from 'node:timers/promises'
import type { SupervisedChild } from '../processes/child.ts'

export interface Service {
  /** What it is not ready for yet; undefined if it is ready. */
  readonly waiting: Waiting | undefined
  /** No process is left when this resolves. */
  stop(): Promise<void>
}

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

/** Resolves with whether to go on. */
export function pauseUnless(signal: AbortSignal, ms: number): Promise<boolean> {
  return pause(ms, true, { signal }).catch(() => false)
}
