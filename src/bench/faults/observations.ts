/** What the checks see of a framework, and the verdicts that they reach. */
import { formatOf } from '../../../protocol/encoding/codec.ts'
import type { Call, EventOf } from '../../../protocol/scheduler/index.ts'
import type { TaskStatus } from '../../../protocol/v1/status.ts'
import { tasksIn } from '../scheduler-messages.ts'
import type { Trial } from './trial.ts'

export interface Verdict {
  readonly passed: boolean
  /** What the framework did. */
  readonly did: string
}

/** A program may first have to be compiled. */
export const startMs = 60_000
/** After this time, a framework has read a message, and has reacted if it reacts at once. */
export const reactionMs = 1500

export const pass = (did: string): Verdict => ({ passed: true, did })
export const fail = (did: string): Verdict => ({ passed: false, did })

/** A function that returns the calls since now. */
export function callsFromNow({ conversation: { calls } }: Trial): () => Call[] {
  const from = calls.length
  return () => calls.slice(from)
}

export const isTeardown = ({ type }: Call): boolean => type === 'TEARDOWN'
export const isLaunch = (call: Call): boolean => tasksIn(call).length > 0
/** What a framework may do when it has lost tasks. */
export const isReaction = (call: Call): boolean => isLaunch(call) || isTeardown(call)

/** The latest SUBSCRIBED. */
export function subscriptionOf({ conversation }: Trial) {
  const { event, data } = conversation.events.findLast(({ event }) => event.type === 'SUBSCRIBED')!
  const { subscribed, stream_id, epoch } = event as EventOf<'SUBSCRIBED'>
  return { id: subscribed.framework_id.value, stream_id, epoch, format: formatOf(data) }
}

/** The first update that needs an acknowledgement and is wanted. */
export function findUpdate({ conversation }: Trial, isWanted: (status: TaskStatus) => boolean) {
  for (const { event, ...rest } of conversation.events) {
    const status = event.type === 'UPDATE' ? event.update.status : undefined
    if (status?.uuid !== undefined && isWanted(status)) return { status, ...rest }
  }
  return undefined
}

export function firstRunning(trial: Trial) {
  return trial.until(() => findUpdate(trial, ({ state }) => state === 'TASK_RUNNING'), startMs)
}

/** Whether no task was launched for a while, within the time-out. */
export async function launchesPause(trial: Trial): Promise<boolean> {
  for (const endMs = performance.now() + trial.timeoutMs; performance.now() < endMs;) {
    const calls = callsFromNow(trial)
    if (!(await trial.until(() => calls().some(isLaunch), reactionMs))) return true
  }
  return false
}

/** How often the framework has acknowledged the status. */
export function acknowledgementsOf({ conversation }: Trial, { uuid }: TaskStatus): number {
  const isFor = (call: Call) =>
    call.type === 'ACKNOWLEDGE' && Buffer.compare(call.acknowledge.uuid, uuid!) === 0
  return conversation.calls.filter(isFor).length
}
