/** Statistics for a few measurements. */
import { setTimeout as pause } from 'node:timers/promises'

export function median(values: readonly number[]): number {
  return percentile(values, 50)
}

/** The value below which `percent` of 100 values lie (nearest rank). NaN for an empty list. */
export function percentile(values: readonly number[], percent: number): number {
  const sorted = [...values].sort((a, b) => a - b)
  return sorted[Math.max(0, Math.ceil((percent / 100) * sorted.length) - 1)] ?? Number.NaN
}

/** Half the range, as a fraction of the median. */
export function spread(values: readonly number[]): number {
  return (Math.max(...values) - Math.min(...values)) / 2 / median(values)
}

/**
 * Measures the growth of a counter per second in each of `count` windows, after one window that is
 * ignored.
 */
export async function inWindows(
  { count, ms }: { readonly count: number; readonly ms: number },
  counter: () => number,
): Promise<number[]> {
  const rates: number[] = []
  for (let window = 0; window <= count; window++) {
    const begin = counter()
    const at = performance.now()
    await pause(ms)
    const rate = ((counter() - begin) / (performance.now() - at)) * 1000
    if (window > 0) rates.push(rate)
  }
  return rates
}

const warmUpWindowMs = 10_000
const steadyWindows = 2

/**
 * Waits until a counter has reached `minimum`, and its rate is steady: two windows in a row beat the
 * best earlier one by less than 5 %. Resolves with the seconds that this took.
 */
export async function untilSteady(counter: () => number, minimum: number): Promise<number> {
  const beginMs = performance.now()
  let best = 0
  for (let steady = 0; steady < steadyWindows;) {
    const before = counter()
    await pause(warmUpWindowMs)
    const growth = counter() - before
    steady = before >= minimum && growth < 1.05 * best ? steady + 1 : 0
    best = Math.max(best, growth)
  }
  return (performance.now() - beginMs) / 1000
}
