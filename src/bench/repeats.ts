/**
 * The statistic of `meseta bench` and of the published figures: the median of several runs. Cases
 * alternate, so that a slow minute of the machine does not count against one of them.
 */
import type { CaseResult, Plan } from './plan.ts'

export const usualRuns = 3

/** All figures of the median run. */
export type MedianResult = CaseResult & {
  /** `per_second` of each run, in their order. */
  readonly runs: readonly number[]
}

export function inRounds(plan: Plan, runs: number): Plan {
  return { ...plan, cases: Array.from({ length: runs }, () => [...plan.cases]).flat() } as Plan
}

/**
 * A result for each case that has a run. Of an even number of runs, the slower middle one counts.
 * @param results of `inRounds(plan)`, as far as it got
 */
export function mediansOf({ cases }: Plan, results: readonly CaseResult[]): MedianResult[] {
  return results.slice(0, cases.length).map((_, index) => {
    const own = results.filter((_, at) => at % cases.length === index)
    const sorted = own.toSorted((a, b) => a.per_second - b.per_second)
    return { ...sorted[(own.length - 1) >> 1]!, runs: own.map(({ per_second }) => per_second) }
  })
}
