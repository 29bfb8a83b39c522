/** The process of a simulator. It runs the seeds that its parent sends, and ends with it. */
import { lookEvery, measureLiveBytes } from './growth.ts'
import { ignoreInterruptions } from './interruption.ts'
import type { Failure, Outcome, RunOptions } from './outcome.ts'
import type { Plan } from './plan.ts'

export interface Order {
  readonly seed: string
  /** A cluster's plan, instead of the one that the seed draws. The seed still decides the timing. */
  readonly plan?: Plan | undefined
  /** Stops at this simulated time, s. */
  readonly until?: number | undefined
  /** See `RunOptions`. */
  readonly instant?: boolean | undefined
  /** Prints the whole trace. */
  readonly trace?: boolean
  /** Reduces a plan that has this failure, and prints the result. */
  readonly shrink?: Failure
}

/** The process of a run, measured afterwards. */
export interface Usage {
  /** Its id. */
  readonly process: number
  /** Since its last run, or its start. */
  readonly cpuMs: number
  readonly residentBytes: number
  /** See `measureLiveBytes`; absent if it was not measured. */
  readonly liveBytes?: number
}

export interface Answer {
  readonly outcome: Outcome
  readonly usage: Usage
}

export function serve(simulate: (order: Order, options: RunOptions) => Promise<Outcome>): void {
  let runs = 0
  let countedMs = 0
  ignoreInterruptions()
  process.on('disconnect', () => process.exit())
  process.on('message', async (order: Order) => {
    const print = order.trace ? console.log : undefined
    const outcome = await simulate(order, { until: order.until, instant: order.instant, print })
    const { user, system } = process.cpuUsage()
    const usage: Usage = {
      process: process.pid,
      cpuMs: (user + system) / 1000 - countedMs,
      residentBytes: process.memoryUsage.rss(),
      ...(++runs % lookEvery === 0 && { liveBytes: measureLiveBytes() }),
    }
    countedMs += usage.cpuMs
    // The parent prints to the same output, so the trace must be out first.
    process.stdout.write('', () => process.send?.({ outcome, usage } satisfies Answer))
  })
}
