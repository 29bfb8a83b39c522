/** Everything that a release must pass. Each test file is a check, so that a resumed run loses little. */
import { findTests, isEngine, project, releaseTests } from '../runner/selection.ts'
import { type ReleaseRun, releaseRuns, soakRuns } from '../simulation/release.ts'
import type { Check } from './check.ts'
import type { Group } from './plan.ts'
import { expectedMinutes } from './times.ts'

const expected = expectedMinutes(project)
/** A simulation ends the seeds that it has begun. */
const overrunMinutes = 1

function program(name: string, path: string, ...args: readonly string[]): Check {
  const command = [process.execPath, '--import', 'tsx', path, ...args] as const
  return { name, command, minutes: expected(name) }
}

function testFile(file: string): Check {
  const path = `test/${file}`
  const suite = isEngine(file) ? ['--engines'] : []
  return program(path, 'test/run.ts', ...suite, '--timeout', '1800', path)
}

function simulation({ name, args, minutes }: ReleaseRun): Check {
  const check = program(name, 'test/simulation/main.ts', ...args)
  return { ...check, minutes: minutes + overrunMinutes, hasBudget: true }
}

const longFiles = [...releaseTests('test').keys()].filter((file) => !isEngine(file))
/** These keep a core busy, or check that a cluster recovers in time. */
const isHeavy = (file: string) => /\/(bad-year|cgroup-v2|chaos-run|packages)-long/.test(file)

export const releaseGroups: readonly Group[] = [
  {
    name: 'CI',
    jobs: 1,
    checks: [
      { name: '.ci/run', command: ['.ci/run'], minutes: expected('.ci/run') },
      {
        name: 'ordinary user',
        command: ['test/release/ordinary-user.sh'],
        minutes: expected('ordinary user'),
        maySkip: true,
      },
    ],
  },
  // As many at a time as in CI.
  { name: 'long tests', jobs: 4, checks: longFiles.filter((file) => !isHeavy(file)).map(testFile) },
  {
    name: 'whole systems',
    jobs: 2,
    checks: [
      program('debian 13', 'test/debian/main.ts'),
      program('upgrade', 'test/upgrade/main.ts'),
      program('guestbook', 'test/guestbook/main.ts'),
      program('chaos', 'test/chaos/main.ts'),
      ...longFiles.filter(isHeavy).map(testFile),
    ],
  },
  { name: 'engines', jobs: 2, checks: findTests('test').filter(isEngine).map(testFile) },
  // The rest uses both cores, or measures pauses.
  { name: 'benchmarks', jobs: 1, checks: [program('benchmarks', 'benchmarks/run.ts', '--quick')] },
  { name: 'bad year', jobs: 1, checks: [program('bad year', 'test/bad-year/main.ts')] },
  { name: 'simulations', jobs: 1, checks: releaseRuns.map(simulation) },
]

/** What is too long for a release to wait for. */
export const soakGroups: readonly Group[] = [
  { name: 'simulations', jobs: 1, checks: soakRuns.map(simulation) },
]
