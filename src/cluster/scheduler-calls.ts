/**
 * Calls to the scheduler of services and jobs (protocol/work/index.ts), for commands and the gateway. An
 * answer is lost if its broker or the scheduler dies. A change is then repeated until it is
 * answered. It takes effect once, because the scheduler knows it by its id.
 */

import { sleep } from '../base/time.ts'
import type { Clock, Random } from '../runtime/ports.ts'

/** Sends a call. Rejects with an error that has a `code`. */
export type Send = (call: object, timeoutMs?: number) => Promise<object>

/** The scheduler writes a change to its replicas before it answers. */
const CHANGE_TIMEOUT_MS = 10_000
/** For a change that can be repeated. */
const ATTEMPT_MS = 3000
/** How long to repeat a change. A new scheduler takes over within seconds. */
const REPEAT_MS = 30_000
const PAUSE_MS = 100

export class SchedulerCalls {
  readonly #clock: Clock
  readonly #random: Random
  readonly #retryTimeoutMs: number
  /** Whether the present scheduler knows ids, according to its last answer. */
  #isRepeatable = false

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
      const changeMs = this.#isRepeatable ? ATTEMPT_MS : CHANGE_TIMEOUT_MS
      try {
        const answer = await send(document, isChange ? changeMs : undefined)
        this.#isRepeatable = (answer as { repeatable?: boolean }).repeatable === true
        return answer
      } catch (error) {
        const { code } = error as { code?: unknown }
        if (code === 'TIMEOUT' && isChange && this.#isRepeatable) lost = error
        else if (code !== 'NO_RESPONDERS') throw error
        const limitMs = lost === undefined ? this.#retryTimeoutMs : REPEAT_MS
        if (this.#clock.monotonic() - beginMs >= limitMs) throw lost ?? error
      }
      await sleep(this.#clock, PAUSE_MS)
    }
  }
}
