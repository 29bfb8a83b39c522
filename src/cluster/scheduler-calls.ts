/**
 * Calls to the scheduler of services and jobs (protocol/work/index.ts), for commands and the gateway. An
 * answer is lost if its broker or the scheduler dies. A change is then repeated until it is
 * answered. It takes effect once, because the scheduler knows it by its id.
 *
 * The time limit is for silence: a change may take longer while the scheduler is storing it.
 */

import { isObject } from '../../protocol/schemas/is-object.ts'
import type { Reply } from '../../protocol/schemas/message.ts'
import type { GetScheduler } from '../../protocol/work/identity.ts'
import { sleep } from '../base/time.ts'
import type { Clock, Random } from '../runtime/ports.ts'

/** Sends a call. Rejects with an error that has a `code`. */
export type Send = (call: object, timeoutMs?: number) => Promise<object>

/** How long to wait for the answer to a change, before it is repeated. */
const ATTEMPT_MS = 3000
/** How long to repeat a change that makes no progress. A new scheduler takes over within seconds. */
const REPEAT_MS = 30_000
/** The longest wait for the answer to a chunk of a file. It leaves time for one more attempt. */
const CHUNK_MS_MAX = 24_000
/** A file of documents gets more time for each of them, and for each repeat. */
const DOCUMENT_MS = 2
const APPLY_MS_MAX = 12_000
/** The scheduler remembers an id for five minutes. After that, only these may take effect again. */
const HARMLESS_TWICE = new Set(['SEND_FILE', 'STOP_RUN'])
const REMEMBERED_MS = 280_000
const PAUSE_MS = 100

export class SchedulerCalls {
  readonly #clock: Clock
  readonly #random: Random
  readonly #retryTimeoutMs: number
  /** How long the answer to the last chunk of a file took. */
  #chunkMs = 0

  /** @param retryTimeoutMs how long to wait for a leading scheduler */
  constructor(clock: Clock, random: Random, retryTimeoutMs: number) {
    this.#clock = clock
    this.#random = random
    this.#retryTimeoutMs = retryTimeoutMs
  }

  async send(call: { readonly type: string }, send: Send): Promise<object> {
    const isChange = !call.type.startsWith('GET_')
    const change = isChange ? { request_id: this.#random.uuid(), ...call } : undefined
    const { firstMs, longestMs } = this.#attemptsOf(call)
    let attemptMs = firstMs
    const beginMs = this.#clock.monotonic()
    const endMs = beginMs + (HARMLESS_TWICE.has(call.type) ? Infinity : REMEMBERED_MS)
    const progress: Progress = { writes: undefined, sinceMs: beginMs }
    let lost: unknown
    for (;;) {
      const sentMs = this.#clock.monotonic()
      try {
        const answer = await send(change ?? call, change && attemptMs)
        if (call.type === 'SEND_FILE') this.#chunkMs = this.#clock.monotonic() - sentMs
        return answer
      } catch (error) {
        const { code } = error as { code?: unknown }
        const isLost = code === 'TIMEOUT' && change !== undefined
        if (isLost) lost = error
        else if (code !== 'NO_RESPONDERS') throw error
        const limitMs = lost === undefined ? this.#retryTimeoutMs : REPEAT_MS
        if (this.#clock.monotonic() >= Math.min(progress.sinceMs + limitMs, endMs))
          throw lost ?? error
        // Beside the next attempt, which must not wait for a scheduler that is gone.
        if (isLost) void this.#checkProgress(change.request_id, progress, send)
        if (isLost) attemptMs = Math.min(2 * attemptMs, longestMs)
      }
      await sleep(this.#clock, PAUSE_MS)
    }
  }

  /**
   * How long to wait for the first answer, and for later ones at most. A chunk can take long on a slow
   * network, and documents in a large cluster. Early repeats would only add to the work.
   */
  #attemptsOf(call: { readonly type: string }): { firstMs: number; longestMs: number } {
    if (call.type === 'SEND_FILE') {
      const firstMs = Math.max(ATTEMPT_MS, Math.min(3 * this.#chunkMs, CHUNK_MS_MAX))
      return { firstMs, longestMs: CHUNK_MS_MAX }
    }
    if (call.type !== 'APPLY_WORK') return { firstMs: ATTEMPT_MS, longestMs: ATTEMPT_MS }
    const firstMs = ATTEMPT_MS + DOCUMENT_MS * documentsIn(call)
    return { firstMs, longestMs: Math.max(firstMs, APPLY_MS_MAX) }
  }

  async #checkProgress(request_id: string, progress: Progress, send: Send): Promise<void> {
    const question = { type: 'GET_SCHEDULER', get_scheduler: { request_id } }
    const answer: Partial<Reply<typeof GetScheduler>> = await send(question).catch(() => ({}))
    const writes = answer.get_scheduler?.progress
    if (writes === undefined || writes === progress.writes) return
    progress.writes = writes
    progress.sinceMs = this.#clock.monotonic()
  }
}

/** The gateway passes on calls that nobody has checked yet. */
function documentsIn(call: object): number {
  const { work } = (call as { readonly apply_work?: { readonly work?: unknown } }).apply_work ?? {}
  const tables = isObject(work) ? Object.values(work).filter(isObject) : []
  return tables.reduce((sum, table) => sum + Object.keys(table).length, 0)
}

interface Progress {
  /** The last count that the scheduler gave. */
  writes: number | undefined
  /** When the call began, or the count last changed (monotonic). */
  sinceMs: number
}
