/** What each role is entitled to, and how evenly the roles got it. */
import { sum } from './jobs.ts'

/** Max-min fairness: equal shares, and what one role does not ask for is divided among the others. */
export function fairShares(demands: readonly number[], capacity: number): number[] {
  let left = capacity
  for (const [served, demand] of demands.toSorted((a, b) => a - b).entries()) {
    const equalShare = left / (demands.length - served)
    if (demand > equalShare) return demands.map((each) => Math.min(each, equalShare))
    left -= demand
  }
  return [...demands]
}

/** Jain's index: 1 if all values are equal, 1/n if only one is above 0, and null if none is. */
export function jainIndex(values: readonly number[]): number | null {
  const squares = sum(values.map((value) => value ** 2))
  return squares === 0 ? null : sum(values) ** 2 / (values.length * squares)
}
