/**
 * Calls to the scheduler of services and jobs (protocol/work/index.ts), for commands and the gateway. An
 * answer is lost if its broker or the scheduler dies. A change is then repeated until it is
 * answered. It takes effect once, because the scheduler knows it by its id.
 */

import { sleep } from '../base/time.ts'
import type { Clock, Random } from '../runtime/ports.ts'

/** Sends a call. Rejects with an error that has a `code`. */
export type Send = (call: object, timeoutMs?: number) => Promise<object>

/** How long to wait for the answer to a change, before it is repeated. */
const ATTEMPT_MS = 3000
/** How long to repeat a change. A new scheduler takes over within seconds. */
const REPEAT_MS = 30_000
const PAUSE_MS = 100

export class SchedulerCalls {
  readonly #clock: Clock
  readonly #random: Random
  readonly #retryTimeoutMs: number

  /** @param retryTimeoutMs how long to wait for a leading scheduler */
  constructor(clock: Clock, random: Random, retryTimeoutMs: number) {
    this.#clock = clock
    this.#random = random
    this.#retryTimeoutMs = retryTimeoutMs
  }

  async send(call: { readonly type: string }, send: Send): Promise<object> {
    const isChange = !call.type.startsWith('GET_')
    const document = isChange ? { request_id: this.#random.uuid(), ...call } : call
    const beginMs = this.#clock.monotonic()
    let lost: unknown
    for (;;) {
      try {
        return await send(document, isChange ? ATTEMPT_MS : undefined)
      } catch (error) {
        const { code } = error as { code?: unknown }
        if (code === 'TIMEOUT' && isChange) lost = error
        else if (code !== 'NO_RESPONDERS') throw error
        const limitMs = lost === undefined ? this.#retryTimeoutMs : REPEAT_MS
        if (this.#clock.monotonic() - beginMs >= limitMs) throw lost ?? error
      }
      await sleep(this.#clock, PAUSE_MS)
    }
  }
}
