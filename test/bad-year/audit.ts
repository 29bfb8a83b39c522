/** What the records of a bad year show. Pure. */

export const kinds = ['database', 'web', 'job'] as const
export type Kind = (typeof kinds)[number]

export interface Records {
  /** Numbers of the writes that PostgreSQL acknowledged, and of those that it has at the end. */
  readonly acknowledged: readonly number[]
  readonly stored: readonly number[]
  /** What each task of the job wrote to its host's disk before anything else. */
  readonly starts: ReadonlyArray<{ readonly run: string; readonly due: string }>
}

export function violationsIn({ acknowledged, stored, starts }: Records): string[] {
  const kept = new Set(stored)
  return [
    ...acknowledged.filter((n) => !kept.has(n)).map((n) => `the acknowledged write ${n} is lost`),
    ...repeated(starts.map(({ run }) => run)).map((run) => `run ${run} started twice`),
    ...repeated(starts.map(({ due }) => due)).map((due) => `the run due at ${due} started twice`),
  ]
}

function repeated(values: readonly string[]): string[] {
  return [...new Set(values.filter((value, index) => values.indexOf(value) !== index))]
}

/** The longest time between two successes, of the gaps that end within a period. */
export function longestGap(successes: readonly number[], from: number, to: number): number {
  const gaps = successes.map((at, index) =>
    at > from && at <= to ? at - (successes[index - 1] ?? at) : 0,
  )
  return gaps.reduce((longest, gap) => Math.max(longest, gap), 0)
}
