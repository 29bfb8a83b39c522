/** Retries of calls to agents, which may be restarting. Browsers use this file, too. */
import { realTime, retry } from '../base/time.ts'

/**
 * How long to retry an agent that does not answer. After this time it would end the session of its
 * caller.
 */
const retryTimeoutMs = 15_000
const pauseMs = 250

/** Errors without a code come from a browser that cannot reach its gateway. */
const away = ['', 'NO_RESPONDERS', 'TIMEOUT']

/** Repeats an attempt while nobody answers. Rejects with its last error, which has a `code`. */
export function withRetry<T>(
  attempt: () => Promise<T>,
  codes: readonly string[] = away,
): Promise<T> {
  const mayPass = (error: unknown) => codes.includes((error as { code: string }).code)
  return retry(realTime, { everyMs: pauseMs, forMs: retryTimeoutMs, mayPass }, attempt)
}

/**
 * Sends input to one session. Input whose answer was lost is sent again if the agent knows it by its
 * number, so that it neither gets lost nor arrives twice.
 */
export class InputSender {
  #isRepeatable = false

  async send<Answer extends { readonly repeatable?: boolean }>(
    attempt: (piece: number) => Promise<Answer>,
  ): Promise<Answer> {
    const piece = randomPiece()
    const codes = this.#isRepeatable ? away : ['NO_RESPONDERS']
    const answer = await withRetry(() => attempt(piece), codes)
    this.#isRepeatable = answer.repeatable === true
    return answer
  }
}

/** 48 random bits. */
function randomPiece(): number {
  const [high = 0, low = 0] = crypto.getRandomValues(new Uint32Array(2))
  return (high % 2 ** 16) * 2 ** 32 + low
}
