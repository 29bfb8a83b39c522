/**
 * Waits on the real clock, for tests of real parts (a broker, processes, files) that give no
 * notice. Tests on the virtual clock advance that instead.
 */

import { fairWatch } from './fair-time.ts'

// Saved, because simulations may replace the globals.
const { setTimeout, performance } = globalThis

/** An expensive condition must leave the processors to what it waits for. */
const pausePerAttempt = 2
const longestPauseMs = 500

export interface UntilOptions {
  /** What to wait for, as the end of "timed out waiting for ...". */
  readonly what: string
  /** Limit in milliseconds of fair time. Default 30,000, because machines may be slow. */
  readonly timeoutMs?: number
  /** Shortest pause between two attempts, ms. Default 10. */
  readonly intervalMs?: number
}

/**
 * Resolves with the first truthy value of `condition`. An exception counts as false, and the last
 * one is the cause of the rejection after the time limit.
 *
 * @example
 * await until(() => existsSync(path), { what: 'the pid file' })
 */
export async function until<T>(
  condition: () => T | Promise<T>,
  options: UntilOptions,
): Promise<NonNullable<T>> {
  const { what, timeoutMs = 30_000, intervalMs = 10 } = options
  const spent = fairWatch()
  for (;;) {
    const begunMs = performance.now()
    let cause: unknown
    try {
      const value = await condition()
      if (value) return value
    } catch (error) {
      cause = error
    }
    if (spent() >= timeoutMs) {
      const why = cause instanceof Error ? `: ${cause.message}` : ''
      throw new Error(`timed out after ${timeoutMs} ms waiting for ${what}${why}`, { cause })
    }
    const pauseMs = Math.min(pausePerAttempt * (performance.now() - begunMs), longestPauseMs)
    await new Promise((resolve) => setTimeout(resolve, Math.max(intervalMs, pauseMs)))
  }
}
