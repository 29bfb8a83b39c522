/**
 * The phases of a task and of an executor, and their valid order. Only `books.ts` changes them.
 *
 * task      pending ─► queued ─► launched ─► terminated
 * executor  registering ─► running ─► terminating ─► terminated
 *
 * Phases may be skipped, but never return.
 */
import { invariant } from '../../src/base/invariant.ts'

/**
 * - `pending`: being checkpointed; not known to any executor.
 * - `queued`: checkpointed, waiting for its executor to subscribe.
 * - `launched`: given to its executor.
 * - `terminated`: ended, its last status not acknowledged yet.
 */
const tasks = ['pending', 'queued', 'launched', 'terminated'] as const
export type TaskPhase = (typeof tasks)[number]

/**
 * - `registering`: not started, or it has not subscribed yet.
 * - `running`: it takes tasks.
 * - `terminating`: it was told to end, or nobody watches it any more.
 * - `terminated`: its container is gone, or never was; its tasks may wait for acknowledgements.
 */
const executors = ['registering', 'running', 'terminating', 'terminated'] as const
export type ExecutorPhase = (typeof executors)[number]

/** @throws if the task cannot enter this phase from its current one, which is a bug in the agent */
export function checkTaskStep(from: TaskPhase, to: TaskPhase): void {
  check(tasks, from, to, 'task')
}

/** @throws as `checkTaskStep` does */
export function checkExecutorStep(from: ExecutorPhase, to: ExecutorPhase): void {
  check(executors, from, to, 'executor')
}

function check<P extends string>(order: readonly P[], from: P, to: P, what: string): void {
  invariant(order.indexOf(to) >= order.indexOf(from), `a ${from} ${what} is never ${to} again`)
}

type In<P> = { readonly phase: P }

/** A task that has not ended, or an executor whose container may run. */
export const isLive = ({ phase }: In<TaskPhase | ExecutorPhase>) => phase !== 'terminated'

/** Its executor has not received it yet. */
export const isUndelivered = ({ phase }: In<TaskPhase>) => phase === 'pending' || phase === 'queued'

/** It accepts no more tasks. */
export const isEnding = ({ phase }: In<ExecutorPhase>) =>
  phase === 'terminating' || phase === 'terminated'
