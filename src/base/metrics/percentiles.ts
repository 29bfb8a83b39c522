/** Durations for metrics, named as in Mesos. */

/** Number of measurements from which percentiles are calculated. */
const keptMax = 1024
/** Older ones do not count, or one slow moment would show until the next 1,024 measurements. */
const windowMs = 5 * 60_000

const percentiles = { p50: 0.5, p90: 0.9, p95: 0.95, p99: 0.99, p999: 0.999, p9999: 0.9999 }

/** The last durations, ms. */
export class Durations {
  readonly #last = new Float64Array(keptMax)
  readonly #addedMs = new Float64Array(keptMax)
  readonly #monotonic: () => number
  #count = 0
  #sumMs = 0

  constructor(monotonic: () => number) {
    this.#monotonic = monotonic
  }

  add(ms: number): void {
    this.#sumMs += ms
    this.#addedMs[this.#count % keptMax] = this.#monotonic()
    this.#last[this.#count++ % keptMax] = ms
  }

  /** The last duration, and percentiles of the recent ones, which are 0 without any. */
  gauges(name: string): Record<string, number> {
    const sinceMs = this.#monotonic() - windowMs
    const sorted = this.#last
      .filter((_, index) => index < this.#count && this.#addedMs[index]! > sinceMs)
      .sort()
    const at = (part: number) => sorted[Math.ceil(part * sorted.length) - 1] ?? 0
    return {
      [name]: this.#last[Math.max(0, this.#count - 1) % keptMax]!,
      [`${name}/count`]: this.#count,
      [`${name}/sum`]: this.#sumMs,
      [`${name}/min`]: sorted[0] ?? 0,
      [`${name}/max`]: at(1),
      ...Object.fromEntries(
        Object.entries(percentiles).map(([label, part]) => [`${name}/${label}`, at(part)]),
      ),
    }
  }
}
