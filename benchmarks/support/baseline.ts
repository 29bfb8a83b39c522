/** Compares this tree with another release, whose `dist/src/cli/main.js` is in BASELINE. */
import { median } from './statistics.ts'

/** A figure may be optional, if all repeats have it or none has. */
type Numbers<Figures> = { readonly [Key in keyof Figures]: number }

export interface Compared<Figures> {
  readonly own: Figures
  /** Absent without BASELINE. */
  readonly baseline?: Figures
}

/**
 * Measures both in alternation, and returns the median of each figure.
 * @param measure gets the other release's program, or undefined for this tree
 */
export async function besideBaseline<Figures extends Numbers<Figures>>(
  repeats: number,
  measure: (program: string | undefined) => Promise<Figures>,
): Promise<Compared<Figures>> {
  const { BASELINE } = process.env
  const own: Figures[] = []
  const others: Figures[] = []
  for (let repeat = 0; repeat < repeats; repeat++) {
    own.push(await measure(undefined))
    if (BASELINE) others.push(await measure(BASELINE))
  }
  return { own: mediansOf(own), ...(BASELINE && { baseline: mediansOf(others) }) }
}

function mediansOf<Figures extends Numbers<Figures>>(all: Figures[]): Figures {
  const keys = Object.keys(all[0] ?? {}) as Array<keyof Figures>
  const medians = keys.map((key) => [key, median(all.map((each) => each[key] as number))])
  return Object.fromEntries(medians) as Figures
}

/** The titles of the columns that `baselineCells` fills. */
export const baselineHead: readonly string[] = process.env.BASELINE ? ['BASELINE', 'ratio'] : []

export function baselineCells(own: number, baseline: number | undefined, digits = 1): string[] {
  return baseline === undefined ? [] : [baseline.toFixed(digits), (own / baseline).toFixed(2)]
}
