/**
 * What the two threads of an executor tell each other. The main thread runs the author's functions,
 * which may block it. The session has a thread of its own, so it still answers the agent.
 *
 * A run is one launch of a task. It has a number, because a task's id may be used again.
 */
import type { TaskStatus } from '../../../protocol/v1/status.ts'
import type { TaskInfo } from '../../../protocol/v1/task.ts'

/** How a task has ended. */
export type Outcome = Pick<TaskStatus, 'state' | 'reason' | 'message' | 'data' | 'labels'>

/** A run either starts or is called off, and both threads must agree without waiting for each other. */
export type Claim = Int32Array<SharedArrayBuffer>

export function newClaim(): Claim {
  return new Int32Array(new SharedArrayBuffer(Int32Array.BYTES_PER_ELEMENT))
}

/** True only for the first caller. */
export function takeClaim(claim: Claim): boolean {
  return Atomics.exchange(claim, 0, 1) === 0
}

/** What the session starts with. */
export interface Start {
  /** The subject of its calls. */
  readonly calls: string
  readonly idleSeconds: number
}

/** From the session to the main thread. */
export type Order =
  | { readonly type: 'subscribed'; readonly dataBytesMax: number }
  | {
      readonly type: 'launch'
      readonly run: number
      readonly task: TaskInfo
      readonly claim: Claim
    }
  | { readonly type: 'kill'; readonly run: number }
  | { readonly type: 'message'; readonly data: Uint8Array }
  | { readonly type: 'exit'; readonly code: number }

/** From the main thread to the session. */
export type Report =
  | { readonly type: 'started'; readonly run: number }
  | { readonly type: 'ended'; readonly run: number; readonly outcome: Outcome }
  | { readonly type: 'message'; readonly data: Uint8Array }
  | { readonly type: 'failed'; readonly message: string }
  | { readonly type: 'stop' }
