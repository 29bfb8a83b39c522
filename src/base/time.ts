/** Waiting and retrying, on the clock of a node or on `realTime`. Browsers use this file, too. */

interface Timers<Handle> {
  setTimeout(callback: () => void, ms: number): Handle
  clearTimeout(handle: Handle): void
}

interface Clock<Handle> extends Timers<Handle> {
  monotonic(): number
}

/** For commands and pages. An actor uses the clock of its ports. */
export const realTime: Clock<ReturnType<typeof setTimeout>> = {
  monotonic: () => performance.now(),
  setTimeout: (callback, ms) => setTimeout(callback, ms),
  clearTimeout: (handle) => clearTimeout(handle),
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

interface Schedule {
  /** The pause between two attempts. */
  readonly everyMs: number
  /** The first attempt that ends after this time is the last. The default is no limit. */
  readonly forMs?: number
  /** Ends a pause. The result is then a rejection with the signal's reason. */
  readonly signal?: AbortSignal
}

/** Looks until the result is truthy, or passes `until`. After `forMs` it resolves with the last result. */
export async function poll<T, Handle>(
  clock: Clock<Handle>,
  { everyMs, forMs = Infinity, signal, until = Boolean }: Schedule & { until?(result: T): boolean },
  look: () => T | Promise<T>,
): Promise<T> {
  const endMs = clock.monotonic() + forMs
  for (;;) {
    const result = await look()
    if (until(result) || clock.monotonic() >= endMs) return result
    if (signal === undefined) await sleep(clock, everyMs)
    else if (!(await sleepUnless(signal, clock, everyMs))) throw signal.reason
  }
}

/** Repeats an attempt after each error that `mayPass`. After `forMs` it rejects with the last one. */
export async function retry<T, Handle>(
  clock: Clock<Handle>,
  { mayPass, ...schedule }: Schedule & { mayPass(error: unknown): boolean },
  attempt: () => Promise<T>,
): Promise<T> {
  const outcome = await poll(
    clock,
    { ...schedule, until: (last) => 'value' in last },
    async (): Promise<{ value: T } | { error: unknown }> => {
      try {
        return { value: await attempt() }
      } catch (error) {
        if (!mayPass(error)) throw error
        return { error }
      }
    },
  )
  if ('error' in outcome) throw outcome.error
  return outcome.value
}

/** A pause between attempts, doubled so many times, but not beyond `maxMs`. */
export function backoff(ms: number, maxMs: number, doublings = 1): number {
  return Math.min(ms * 2 ** doublings, maxMs)
}
