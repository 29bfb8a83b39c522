/** Finds test files and chooses among them. Their paths are relative to the folder of tests. */
import { existsSync, readdirSync, readFileSync } from 'node:fs'
import { join, resolve } from 'node:path'

export type SuiteName = 'short' | 'long' | 'all' | 'ci' | 'engines'

export interface Selection {
  readonly suite: SuiteName
  /** Parts of paths. They choose among the engines in that suite, and else among all other files. */
  readonly patterns: readonly string[]
  /** Patterns for tests of engines that run too. */
  readonly added: readonly string[]
}

export const project = resolve(import.meta.dirname, '..', '..')

export const isLong = (file: string): boolean => file.endsWith('-long.test.ts')
export const isEngine = (file: string): boolean => file.startsWith('engines/')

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
  const isInSuite = {
    short: (file: string) => !isLong(file),
    long: isLong,
    all: () => true,
    ci: (file: string) => forRelease.get(file) !== 'wholly',
    engines: isEngine,
  }[suite]
  const candidates = found.filter((file) => isEngine(file) === (suite === 'engines'))
  const chosen =
    patterns.length > 0
      ? patterns.flatMap((pattern) => matching(candidates, pattern))
      : candidates.filter(isInSuite)
  const engines = added.flatMap((pattern) => matching(found.filter(isEngine), pattern))
  return [...new Set([...chosen, ...engines])].sort()
}
