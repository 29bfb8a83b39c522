/** Everything that a release must pass. Each test file is a check, so that a resumed run loses little. */
import { join } from 'node:path'
import { isEngine } from '../runner/kinds.ts'
import { findTests, releaseTests } from '../runner/selection.ts'
import { type ReleaseRun, releaseRuns, soakRuns } from '../simulation/release.ts'
import type { Check } from './check.ts'
import type { Group } from './plan.ts'
import { expectedMinutes } from './times.ts'

export const releaseTimes = join(import.meta.dirname, 'times.txt')
export const soakTimes = join(import.meta.dirname, 'soak-times.txt')

const expected = expectedMinutes(releaseTimes, soakTimes)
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

/** The engines that take longest, and the files of their recipes. */
const heavyEngines: Readonly<Record<string, readonly string[]>> = {
  'engines/airflow.test.ts': ['test/engines/applications', 'test/engines/programs/airflow.*'],
  'engines/cassandra.test.ts': recipesOf('cassandra'),
  'engines/hdfs.test.ts': [...recipesOf('hadoop'), 'examples/engines/hdfs.toml'],
  'engines/kafka.test.ts': recipesOf('kafka'),
  'engines/opensearch.test.ts': recipesOf('opensearch'),
  'engines/storm.test.ts': [...recipesOf('storm'), 'test/engines/programs/zookeeper.*'],
  'engines/yarn.test.ts': [...recipesOf('hadoop'), 'examples/engines/yarn.toml'],
}

function recipesOf(name: string): string[] {
  return [`examples/engines/${name}*`, `test/engines/programs/${name}.*`]
}

/** A heavy engine runs when its recipe, its test, containers or names have changed. */
function engine(file: string): Check {
  const recipe = heavyEngines[file]
  if (recipe === undefined) return testFile(file)
  const test = [`test/${file}`, 'test/engines/clients', 'test/engines/support']
  const product = ['actors/containers', 'src/containers', 'actors/names', 'src/names']
  return { ...testFile(file), watches: [...recipe, ...test, ...product] }
}

function simulation({ name, args, minutes, watches }: ReleaseRun): Check {
  const check = program(name, 'test/simulation/main.ts', ...args)
  return { ...check, minutes: minutes + overrunMinutes, hasBudget: true, watches }
}

/** Long series of faults, for which a release has no time. The last repeats a part of the check `bad year`. */
const soakFiles = [
  'engines/image-year.test.ts',
  'engines/imports.test.ts',
  'integration/advice-long.test.ts',
  'integration/bad-year-long.test.ts',
]
const isForRelease = (file: string) => !soakFiles.includes(file)
const longFiles = [...releaseTests('test').keys()].filter(
  (file) => isForRelease(file) && !isEngine(file),
)
const engineFiles = findTests('test').filter((file) => isForRelease(file) && isEngine(file))
/** These keep a core busy, or check that a cluster recovers in time. */
const isHeavy = (file: string) => /\/(cgroup-v2|chaos-run|packages)-long/.test(file)

export const releaseGroups: readonly Group[] = [
  {
    name: 'CI',
    jobs: 1,
    checks: [
      {
        name: '.ci/run',
        command: ['.ci/run'],
        minutes: expected('.ci/run'),
        repeats: 'CI, which must have passed on this commit',
      },
      {
        name: 'ordinary user',
        command: ['test/release/ordinary-user.sh', '--quick', '--with', 'integration/cluster.test'],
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
  { name: 'engines', jobs: 2, checks: engineFiles.map(engine) },
  // The rest uses both cores, or measures pauses.
  { name: 'benchmarks', jobs: 1, checks: [program('benchmarks', 'benchmarks/run.ts', '--quick')] },
  { name: 'bad year', jobs: 1, checks: [program('bad year', 'test/bad-year/main.ts')] },
  { name: 'simulations', jobs: 1, checks: releaseRuns.map(simulation) },
]

/** What is too long for a release to wait for. */
export const soakGroups: readonly Group[] = [
  { name: 'simulations', jobs: 1, checks: soakRuns.map(simulation) },
  { name: 'whole systems', jobs: 1, checks: soakFiles.map(testFile) },
]
