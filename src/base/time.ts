/** Waiting on the clock of a node. Code that only runs on real time uses `node:timers/promises`. */

interface Timers<Handle> {
  setTimeout(callback: () => void, ms: number): Handle
  clearTimeout(handle: Handle): void
}

export function sleep(clock: Pick<Timers<unknown>, 'setTimeout'>, ms: number): Promise<void> {
  return new Promise((resolve) => clock.setTimeout(resolve, ms))
}

/** Resolves with true after the time, or with false as soon as the signal aborts. */
export function sleepUnless<Handle>(
  signal: AbortSignal,
  clock: Timers<Handle>,
  ms: number,
): Promise<boolean> {
  if (signal.aborted) return Promise.resolve(false)
  return new Promise((resolve) => {
    const end = () => {
      clock.clearTimeout(timer)
      signal.removeEventListener('abort', end)
      resolve(!signal.aborted)
    }
    const timer = clock.setTimeout(end, ms)
    signal.addEventListener('abort', end)
  })
}

/** Undefined if it takes too long. The work goes on. */
export function withTimeout<T, Handle>(
  work: Promise<T>,
  clock: Timers<Handle>,
  ms: number,
): Promise<T | undefined> {
  return new Promise((resolve, reject) => {
    const timer = clock.setTimeout(() => resolve(undefined), ms)
    work.then(resolve, reject).finally(() => clock.clearTimeout(timer))
  })
}

/** A pause between attempts, doubled so many times, but not beyond `maxMs`. */
export function backoff(ms: number, maxMs: number, doublings = 1): number {
  return Math.min(ms * 2 ** doublings, maxMs)
}
