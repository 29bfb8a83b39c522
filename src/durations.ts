/** Durations for metrics, named as in Mesos. */

/** Number of measurements from which percentiles are calculated. */
const keptMax = 1024

const percentiles = { p50: 0.5, p90: 0.9, p95: 0.95, p99: 0.99, p999: 0.999, p9999: 0.9999 }

/** The last durations, ms. */
export class Durations {
  readonly #last = new Float64Array(keptMax)
  #count = 0

  add(ms: number): void {
    this.#last[this.#count++ % keptMax] = ms
  }

  /** The last duration, and percentiles of the stored ones. All are 0 before the first. */
  gauges(name: string): Record<string, number> {
    const sorted = this.#last.slice(0, Math.min(this.#count, keptMax)).sort()
    const at = (part: number) => sorted[Math.ceil(part * sorted.length) - 1] ?? 0
    return {
      [name]: this.#last[Math.max(0, this.#count - 1) % keptMax]!,
      [`${name}/count`]: this.#count,
      [`${name}/min`]: sorted[0] ?? 0,
      [`${name}/max`]: at(1),
      ...Object.fromEntries(
        Object.entries(percentiles).map(([label, part]) => [`${name}/${label}`, at(part)]),
      ),
    }
  }
}
