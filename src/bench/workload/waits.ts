/** The waits of a group of tasks, in constant memory. */
import { createHistogram } from 'node:perf_hooks'
import type { Latency } from '../measure.ts'

/** As in `-o json`. */
export interface WaitFigures {
  readonly tasks: number
  readonly not_started: number
  /** Of all tasks. One that has not started counts with its wait so far. Null without tasks. */
  readonly wait_ms: Latency | null
  /** The started tasks by their wait. The last class has no upper bound. */
  readonly histogram: ReadonlyArray<{ readonly below_ms: number | null; readonly tasks: number }>
}

const boundsMs = [10, 30, 100, 300, 1000, 3000, 10_000, null]

export class Waits {
  readonly #microseconds = createHistogram()
  readonly #classes = boundsMs.map((below_ms) => ({ below_ms, tasks: 0 }))
  #notStarted = 0

  addStarted(ms: number): void {
    this.#record(ms)
    this.#classes.find(({ below_ms }) => below_ms === null || ms < below_ms)!.tasks++
  }

  addNotStarted(msSoFar: number, tasks: number): void {
    for (let task = 0; task < tasks; task++) this.#record(msSoFar)
    this.#notStarted += tasks
  }

  figures(): WaitFigures {
    const samples = this.#microseconds.count
    const ms = (percent: number) => this.#microseconds.percentile(percent) / 1000
    return {
      tasks: samples,
      not_started: this.#notStarted,
      wait_ms:
        samples === 0 ? null : { p50: ms(50), p90: ms(90), p99: ms(99), max: ms(100), samples },
      histogram: this.#classes,
    }
  }

  #record(ms: number): void {
    this.#microseconds.record(Math.max(1, Math.round(ms * 1000)))
  }
}
