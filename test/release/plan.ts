/** The order of the checks, and how long they take. Groups run one after another. */
import type { Check } from './check.ts'

export interface Group {
  readonly name: string
  /** How many of its checks run side by side. */
  readonly jobs: number
  readonly checks: readonly Check[]
}

/** The longest start first, so that none runs alone at the end. */
const inOrder = (checks: readonly Check[]) => checks.toSorted((a, b) => b.minutes - a.minutes)

export function withOnly(groups: readonly Group[], isKept: (check: Check) => boolean): Group[] {
  return groups
    .map((group) => ({ ...group, checks: group.checks.filter(isKept) }))
    .filter(({ checks }) => checks.length > 0)
}

export async function runGroups(
  groups: readonly Group[],
  run: (check: Check) => Promise<void>,
): Promise<void> {
  for (const { jobs, checks } of groups) {
    const waiting = inOrder(checks).values()
    const work = async () => {
      for (const check of waiting) await run(check)
    }
    await Promise.all(Array.from({ length: jobs }, work))
  }
}

/** The wall time of `runGroups`, if each check takes these minutes. */
export function minutesOf(
  groups: readonly Group[],
  minutes: (check: Check) => number = (check) => check.minutes,
): number {
  let total = 0
  for (const { jobs, checks } of groups) {
    const ends = Array<number>(jobs).fill(0)
    for (const check of inOrder(checks)) ends[ends.indexOf(Math.min(...ends))]! += minutes(check)
    total += Math.max(...ends)
  }
  return total
}
