/** Finds test files and chooses among them. Their paths are relative to the folder of tests. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'
import { isEngine } from './kinds.ts'
import { filesOfTier, readEssentials, type Tier } from './tiers.ts'
import { readTimes } from './times.ts'

export type SuiteName = Tier | 'long' | 'all' | 'ci' | 'engines'

export interface Selection {
  readonly suite: SuiteName
  /** Parts of paths. They choose among the engines in that suite, and else among all other files. */
  readonly patterns: readonly string[]
  /** Patterns for files that run too, also of engines. */
  readonly added: readonly string[]
}

export const project = resolve(import.meta.dirname, '..', '..')

export function findTests(folder: string): string[] {
  return readdirSync(resolve(project, folder), { recursive: true, encoding: 'utf8' })
    .filter((path) => path.endsWith('.test.ts'))
    .sort()
}

/** The files that CI leaves to the checks of a release. */
export function releaseTests(folder: string): ReadonlyMap<string, 'wholly' | 'partly'> {
  const list = resolve(project, folder, 'release', 'tests.txt')
  const text = existsSync(list) ? readFileSync(list, 'utf8') : ''
  const lines = [...text.matchAll(/^([^#\s]+)( +partly)?/gm)]
  return new Map(lines.map(([, file = '', partly]) => [file, partly ? 'partly' : 'wholly']))
}

/** Throws if a pattern matches no file. */
export function selectTests(folder: string, { suite, patterns, added }: Selection): string[] {
  const matching = (files: readonly string[], pattern: string) => {
    const matches = files.filter(
      (file) =>
        join(folder, file).includes(pattern) || resolve(project, folder, file) === resolve(pattern),
    )
    if (matches.length === 0) throw new Error(`no test file matches "${pattern}"`)
    return matches
  }
  const found = findTests(folder)
  const forRelease = releaseTests(folder)
  const candidates = found.filter((file) => isEngine(file) === (suite === 'engines'))
  const essentials = readEssentials(resolve(project, folder, 'tiers.txt'))
  const times = readTimes(resolve(project, folder, 'times.txt'))
  const quick = filesOfTier('quick', candidates, essentials, times)
  const usual = filesOfTier('default', candidates, essentials, times)
  const isInSuite = {
    quick: (file: string) => quick.has(file),
    default: (file: string) => usual.has(file),
    long: (file: string) => !usual.has(file),
    all: () => true,
    ci: (file: string) => forRelease.get(file) !== 'wholly',
    engines: isEngine,
  }[suite]
  const chosen =
    patterns.length > 0
      ? patterns.flatMap((pattern) => matching(candidates, pattern))
      : candidates.filter(isInSuite)
  const more = added.flatMap((pattern) => matching(found, pattern))
  return [...new Set([...chosen, ...more])].sort()
}
