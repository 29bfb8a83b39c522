/**
 * The two tiers of tests: `npm test -- --quick`, and `npm test`. A tier has a budget of CPU time.
 * It takes its files of `tiers.txt`, and then the cheapest others that fit. So a new test never
 * makes a tier slower: it leaves the most expensive file to CI.
 */
import { existsSync, readFileSync } from 'node:fs'
import { isLong } from './kinds.ts'
import { costOf, type Times } from './times.ts'

export type Tier = 'quick' | 'default'

/** Recorded CPU seconds. With the build, the tiers must end within 90 s and 5 minutes on two cores. */
export const budgetSeconds: Readonly<Record<Tier, number>> = { quick: 50, default: 300 }

/** A file that a tier runs at any cost. */
export interface Essential {
  readonly tier: string
  readonly file: string
  /** The components or uses that it stands for. */
  readonly covers: readonly string[]
}

export function readEssentials(path: string): Essential[] {
  const text = existsSync(path) ? readFileSync(path, 'utf8') : ''
  const lines = [...text.matchAll(/^(\w+) +(\S+) *(.*)$/gm)]
  return lines.map(([, tier = '', file = '', covers = '']) => ({
    tier,
    file,
    covers: covers.split(', '),
  }))
}

/** The default tier includes the quick one. A long file runs only if it is essential. */
export function filesOfTier(
  tier: Tier,
  files: readonly string[],
  essentials: readonly Essential[],
  times: Times,
): Set<string> {
  const cpuMs = (file: string) => costOf(file, times).cpuMs
  const chosen = new Set([
    ...(tier === 'default' ? filesOfTier('quick', files, essentials, times) : []),
    ...essentials.filter((each) => each.tier === tier).map(({ file }) => file),
  ])
  let leftMs = budgetSeconds[tier] * 1000
  for (const file of chosen) leftMs -= cpuMs(file)
  const others = files.filter((file) => !chosen.has(file) && !isLong(file))
  for (const file of others.sort((a, b) => cpuMs(a) - cpuMs(b))) {
    leftMs -= cpuMs(file)
    if (leftMs < 0) break
    chosen.add(file)
  }
  return chosen
}
