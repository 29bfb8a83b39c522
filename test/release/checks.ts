/** Everything that a release must pass. Each test file is a check, so that a resumed run loses little. */
import { findTests, isEngine, releaseTests } from '../runner/selection.ts'
import { releaseRuns } from '../simulation/release.ts'
import type { Check } from './check.ts'

function program(name: string, path: string, ...args: readonly string[]): Check {
  return { name, command: [process.execPath, '--import', 'tsx', path, ...args] }
}

function testFile(file: string): Check {
  const path = `test/${file}`
  const suite = isEngine(file) ? ['--engines'] : []
  return program(path, 'test/run.ts', ...suite, '--timeout', '1800', path)
}

export const checks: readonly Check[] = [
  { name: '.ci/run', command: ['.ci/run'] },
  ...[...releaseTests('test').keys()].filter((file) => !isEngine(file)).map(testFile),
  program('debian 13', 'test/debian/main.ts'),
  program('upgrade', 'test/upgrade/main.ts'),
  program('guestbook', 'test/guestbook/main.ts'),
  program('chaos', 'test/chaos/main.ts'),
  program('benchmarks', 'benchmarks/run.ts', '--quick'),
  ...findTests('test').filter(isEngine).map(testFile),
  program('bad year', 'test/bad-year/main.ts'),
  ...releaseRuns.map(({ name, args }) => program(name, 'test/simulation/main.ts', ...args)),
]
