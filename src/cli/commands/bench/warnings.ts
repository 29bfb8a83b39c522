/** What a reader must know before she trusts a rate. The terminal, the chart and the JSON all have it. */
import type { CaseResult } from '../../../bench/plan.ts'
import { figure } from '../../../bench/testbed.ts'
import { busyWarning } from './environment.ts'
import { namesOf, percent } from './names.ts'

/** The warm-up takes half as long, and the compiler needs that. */
const leastSeconds = 3
/** With fewer allocation cycles, one more or less changes the rate by over 5 %. */
const leastCycles = 20
const steadySpread = 0.25

export function warningsOf(results: readonly CaseResult[]): string[] {
  const { own } = namesOf(results)
  const about = (describe: (result: CaseResult) => string | false) =>
    results.flatMap((result, at) => {
      const text = describe(result)
      return text ? `With ${own[at]}, ${text}.` : []
    })
  const needed = Math.max(0, ...results.filter(isShort).map(secondsNeeded))
  const unsteady = about(
    (result) =>
      !isShort(result) &&
      result.spread > steadySpread &&
      `the rate varied by ±${percent(result.spread)} within the run`,
  )
  const capped = about(
    (result) =>
      // A rate near agents / interval says nothing about the master.
      'offers_per_event' in result &&
      result.per_second >= 0.7 * mostOffers(result) &&
      `the interval allows only ${figure(mostOffers(result))} offers/s`,
  )
  const transports = new Set(results.map((each) => 'transport' in each && each.transport))
  return [
    needed > 0 && `The run is too short for a steady rate. Use --duration ${needed}s or more.`,
    busyWarning(results.map(({ other_programs }) => other_programs)),
    unsteady.length > 0 && `${unsteady.join(' ')} Use an idle machine, or a longer --duration.`,
    capped.length > 0 &&
      `${capped.join(' ')} For the master's limit, use more --agents or a shorter --interval.`,
    transports.size > 1 &&
      'Bare NATS is measured with the messages of each transport, so compare their rates, not their ratios.',
  ].filter((each) => each !== false)
}

function secondsNeeded(result: CaseResult): number {
  const cyclesMs = 'interval_ms' in result ? leastCycles * result.interval_ms : 0
  return Math.max(leastSeconds, Math.ceil(cyclesMs / 1000))
}

function isShort(result: CaseResult): boolean {
  return result.seconds < secondsNeeded(result)
}

function mostOffers({ agents, interval_ms }: { agents: number; interval_ms: number }): number {
  return (agents * 1000) / interval_ms
}
