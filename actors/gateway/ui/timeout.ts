import type { Clock } from '../../../src/runtime/ports.ts'
import { CallRefused } from '../http/responses.ts'

/** The answer; undefined if the cluster refuses or takes too long for a viewer. */
export function withTimeout<T>(
  answer: Promise<T>,
  clock: Clock,
  timeoutMs: number,
): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const timer = clock.setTimeout(() => resolve(undefined), timeoutMs)
    answer
      .then(resolve, (error: unknown) =>
        error instanceof CallRefused ? resolve(undefined) : reject(error),
      )
      .finally(() => clock.clearTimeout(timer))
  })
}
