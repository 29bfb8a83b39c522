/**
 * Counts the turns on one node since the node started, for the metrics. The counts are kept by
 * label.
 */
import { TURN_BUCKETS_MS, type TypeMetrics } from '../../../../protocol/work/entity-metrics.ts'

/** A turn has handled its work, has declined it, or has thrown an error or exceeded a limit. */
export type TurnOutcome = 'taken' | 'refused' | 'failed'

/**
 * `turns` is a histogram of durations, with one bucket for each bound in `TURN_BUCKETS_MS` and one
 * for all longer turns. `turns_ms` is the sum of the durations.
 */
type Counts = Pick<TypeMetrics, 'turns' | 'turns_ms' | 'refusals' | 'failures'>

export class TurnCounts {
  readonly byLabel = new Map<string, Counts>()

  constructor(labels: Iterable<string>) {
    for (const label of labels) {
      const turns = new Array<number>(TURN_BUCKETS_MS.length + 1).fill(0)
      this.byLabel.set(label, { turns, turns_ms: 0, refusals: 0, failures: 0 })
    }
  }

  /**
   * Counts a turn in the first bucket whose bound it does not exceed. With the bounds 1 and 2.5, a
   * turn of 1 ms counts under 1, and a turn of 1.2 ms only under 2.5. Refused and failed turns are
   * in the histogram too.
   */
  add(label: string, outcome: TurnOutcome, durationMs: number): void {
    const counts = this.byLabel.get(label)!
    let bucket = 0
    while (bucket < TURN_BUCKETS_MS.length && durationMs > TURN_BUCKETS_MS[bucket]!) bucket++
    counts.turns[bucket]!++
    counts.turns_ms += durationMs
    if (outcome === 'refused') counts.refusals++
    else if (outcome === 'failed') counts.failures++
  }
}
