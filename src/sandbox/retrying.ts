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
export function withRetry<T>(attempt: () => Promise<T>): Promise<T> {
  const mayPass = (error: unknown) => away.includes((error as { code: string }).code)
  return retry(realTime, { everyMs: pauseMs, forMs: retryTimeoutMs, mayPass }, attempt)
}

/**
 * Sends input to a session. Input whose answer was lost is sent again. The agent knows it by its
 * number, so it neither gets lost nor arrives twice.
 */
export function sendInput<Answer>(attempt: (piece: number) => Promise<Answer>): Promise<Answer> {
  const piece = randomPiece()
  return withRetry(() => attempt(piece))
}

/** 48 random bits. */
function randomPiece(): number {
  const [high = 0, low = 0] = crypto.getRandomValues(new Uint32Array(2))
  return (high % 2 ** 16) * 2 ** 32 + low
}
