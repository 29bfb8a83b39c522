/** The waits before restarts, and how they fit a supervisor's limit, which counts delayed restarts too. */
import type { ChildSpec } from './context.ts'

type Backoff = NonNullable<ChildSpec['backoff']>

interface Limit {
  readonly intensity: number
  readonly periodMs: number
}

/** @param lastMs the previous wait, or 0 */
export function nextWaitMs({ minMs, maxMs }: Backoff, lastMs: number, livedMs: number): number {
  return lastMs === 0 || livedMs >= maxMs ? minMs : Math.min(lastMs * 2, maxMs)
}

/** Whether it makes a failing child wait. A wait of 0 stays 0 when it doubles. */
export function isPausing(backoff: Backoff | undefined): backoff is Backoff {
  return Number(backoff?.minMs) > 0 && Number(backoff?.maxMs) > 0
}

/** How to choose the limit, if it would end a child that fails at each start. */
export function adviceOnLimit({ id, backoff }: ChildSpec, limit: Limit): string | undefined {
  if (!isPausing(backoff)) return undefined
  const needed = failuresWithin(backoff, limit.periodMs)
  if (needed <= limit.intensity) return undefined
  return `the limit of ${limit.intensity} in ${limit.periodMs} ms ends the back-off of ${id}, because delayed restarts count too. To keep trying, set intensity to at least ${needed}, or raise minMs and maxMs`
}

/** The first period has the most failures, because its waits are the shortest. */
function failuresWithin(backoff: Backoff, periodMs: number): number {
  let failures = 1
  let leftMs = periodMs
  let waitMs = Number(backoff.minMs)
  while (waitMs < backoff.maxMs && waitMs <= leftMs) {
    failures++
    leftMs -= waitMs
    waitMs = nextWaitMs(backoff, waitMs, 0)
  }
  return failures + Math.floor(leftMs / Math.min(waitMs, backoff.maxMs))
}
