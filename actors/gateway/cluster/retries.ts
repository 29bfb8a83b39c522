/**
 * Retries calls that the master temporarily refuses. Mesos clients do not expect that of a
 * reconciliation, and would never retry it themselves.
 */
import type { Clock } from '../../../src/runtime/ports.ts'
import { CallRefused } from '../http/responses.ts'

const pauseMs = 500
/** After this time its stream has probably ended, or the scheduler has asked again. */
const attemptsMax = 120
/** For all schedulers together. Further calls are refused. */
const waitingMax = 1000

export class Retries {
  readonly #clock: Clock
  #waiting = 0

  constructor(clock: Clock) {
    this.#clock = clock
  }

  /** Makes a call and, if too many are pending, retries it until it is accepted. */
  async send(call: () => Promise<unknown>): Promise<void> {
    try {
      await call()
    } catch (error) {
      if (!isRateLimited(error) || this.#waiting >= waitingMax) throw error
      this.#waiting++
      this.#again(call, attemptsMax)
    }
  }

  #again(call: () => Promise<unknown>, left: number): void {
    this.#clock.setTimeout(async () => {
      const limited = await call().then(() => false, isRateLimited)
      if (limited && left > 1) this.#again(call, left - 1)
      else this.#waiting--
    }, pauseMs)
  }
}

function isRateLimited(error: unknown): boolean {
  return error instanceof CallRefused && error.code === 'RATE_LIMITED'
}
