import { withTimeout as within } from '../../../src/base/time.ts'
import type { Clock } from '../../../src/runtime/ports.ts'
import { CallRefused } from '../http/responses.ts'

/** The answer; undefined if the cluster refuses or takes too long for a viewer. */
export function withTimeout<T>(
  answer: Promise<T>,
  clock: Clock,
  timeoutMs: number,
): Promise<T | undefined> {
  const unlessRefused = answer.catch((error: unknown) => {
    if (error instanceof CallRefused) return undefined
    throw error
  })
  return within(unlessRefused, clock, timeoutMs)
}
