/**
 * The simulations of a release, and the longer ones of a soak test, as arguments of
 * `npm run simulate`. Each has a budget of real time, so a faster machine runs more seeds.
 */
import { dirname } from 'node:path'
import { version } from '../../src/version.ts'
import { readMutants } from './mutants.ts'
import { simulatorOf, worldOf } from './worlds.ts'

export interface ReleaseRun {
  readonly name: string
  readonly args: readonly string[]
  /** The budget, on two cores. A run finishes the seeds that it has begun by then. */
  readonly minutes: number
  /** Git pathspecs. A release leaves the run out if none has changed since the last one. */
  readonly watches?: readonly string[]
}

/**
 * Minutes for new seeds of each world. `entities` and `work` also draw their variants. If a release
 * lacks the time for all worlds of a simulator, it takes the first ones.
 */
const campaigns = {
  offers: { release: 2, soak: 60 },
  queue: { release: 2, soak: 60 },
  cluster: { release: 3, soak: 120 },
  small: { release: 2, soak: 60 },
  reuse: { release: 1, soak: 30 },
  members: { release: 3, soak: 60 },
  preemption: { release: 4, soak: 60 },
  log: { release: 1, soak: 60 },
  servers: { release: 2, soak: 60 },
  work: { release: 2, soak: 60 },
  data: { release: 2, soak: 60 },
  entities: { release: 3, soak: 120 },
  storm: { release: 2, soak: 240 },
  calm: { release: 2, soak: 300 },
}

/** Minutes for short runs in one process, so that the memory which it keeps of each adds up. */
const memory = { release: 3, soak: 60 }

/** Minutes to replay the planted bugs of each simulator, and to search for those that it misses. */
const hunts = { cluster: 16, offers: 3, queue: 1, servers: 7, work: 2, entities: 3 }

/** The soak test gives each hunt so many times its minutes. */
const soakHuntFactor = 3

/** More than any machine runs of one world. The soak test has the second half. */
const seedsPerVersion = 1_000_000

/** Each version has seeds of its own: those of 1.2.3 start at 1,002,003,000,001. */
export function firstSeedOf(version: string): number {
  const [major = 0, minor = 0, patch = 0] = version.split(/\D/, 3).map(Number)
  return ((major * 1000 + minor) * 1000 + patch) * seedsPerVersion + 1
}

type Length = 'release' | 'soak'

/** The code of a world's simulator, and the components in which it plants bugs. */
export function pathsOf(world: string): string[] {
  const simulator = simulatorOf(world)
  const components = readMutants()
    .filter(({ seed }) => simulatorOf(worldOf(seed)) === simulator)
    .flatMap((mutant) => [mutant, ...(mutant.also ?? [])])
    .map(({ file }) => file.split('/', 2).join('/'))
  const folder = dirname(simulator)
  // With `:(glob)`, a star does not match the folders of other simulators.
  const shared = [':(glob)test/simulation/*', 'test/simulation/plans']
  const own = folder === '.' ? [] : [`test/simulation/${folder}`]
  return [...shared, ...own, ...new Set(components.sort())]
}

function budgeted(name: string, minutes: number, ...args: string[]): ReleaseRun {
  return { name, minutes, args: [...args, '--minutes', String(minutes)] }
}

function runsOf(length: Length, firstSeed: number): ReleaseRun[] {
  const isSoak = length === 'soak'
  const verb = isSoak ? 'soak' : 'simulate'
  const from = ['--from', String(firstSeed)]
  const watching = (world: string) => (isSoak ? {} : { watches: pathsOf(world) })
  const ofWorld = (world: string, name: string, minutes: number, ...args: string[]) => ({
    ...budgeted(`${name} ${world}`, minutes, '--world', world, ...args),
    ...watching(world),
  })
  return [
    ...Object.entries(campaigns).map(([world, minutes]) =>
      ofWorld(world, verb, minutes[length], ...from),
    ),
    {
      ...budgeted(`${verb} memory`, memory[length], '--until', '15', '--jobs', '1', ...from),
      ...watching('cluster'),
    },
    ...Object.entries(hunts).map(([world, minutes]) =>
      isSoak
        ? ofWorld(world, 'soak planted bugs', soakHuntFactor * minutes, '--mutants')
        : ofWorld(world, 'planted bugs', minutes, '--mutants'),
    ),
  ]
}

export const releaseRuns: readonly ReleaseRun[] = runsOf('release', firstSeedOf(version))

export const soakRuns: readonly ReleaseRun[] = runsOf(
  'soak',
  firstSeedOf(version) + seedsPerVersion / 2,
)
