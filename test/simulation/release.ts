/**
 * The simulations of a release, and the longer ones of a soak test, as arguments of
 * `npm run simulate`. Each has a budget of real time, so a faster machine runs more seeds.
 */
import { version } from '../../src/version.ts'

export interface ReleaseRun {
  readonly name: string
  readonly args: readonly string[]
  /** The budget, on two cores. A run finishes the seeds that it has begun by then. */
  readonly minutes: number
}

/** Minutes for new seeds of each world. `entities` and `work` also draw their variants. */
const campaigns = {
  offers: { release: 3, soak: 60 },
  queue: { release: 2, soak: 60 },
  small: { release: 2, soak: 60 },
  cluster: { release: 4, soak: 120 },
  reuse: { release: 1, soak: 30 },
  members: { release: 3, soak: 60 },
  preemption: { release: 4, soak: 60 },
  log: { release: 1, soak: 60 },
  servers: { release: 2, soak: 60 },
  work: { release: 3, soak: 60 },
  data: { release: 2, soak: 60 },
  entities: { release: 4, soak: 120 },
  storm: { release: 2, soak: 240 },
  calm: { release: 2, soak: 300 },
}

/** Minutes for short runs in one process, so that the memory which it keeps of each adds up. */
const memory = { release: 3, soak: 60 }

/** Minutes to replay the planted bugs of each simulator, and to search for those that it misses. */
const hunts = { cluster: 16, offers: 3, queue: 1, servers: 7, work: 2, entities: 3 }

/** More than any machine runs of one world. The soak test has the second half. */
const seedsPerVersion = 1_000_000

/** Each version has seeds of its own: those of 1.2.3 start at 1,002,003,000,001. */
export function firstSeedOf(version: string): number {
  const [major = 0, minor = 0, patch = 0] = version.split(/\D/, 3).map(Number)
  return ((major * 1000 + minor) * 1000 + patch) * seedsPerVersion + 1
}

function budgeted(name: string, minutes: number, ...args: string[]): ReleaseRun {
  return { name, minutes, args: [...args, '--minutes', String(minutes)] }
}

function newSeeds(verb: string, length: 'release' | 'soak', firstSeed: number): ReleaseRun[] {
  const from = ['--from', String(firstSeed)]
  return [
    ...Object.entries(campaigns).map(([world, minutes]) =>
      budgeted(`${verb} ${world}`, minutes[length], '--world', world, ...from),
    ),
    budgeted(`${verb} memory`, memory[length], '--until', '15', '--jobs', '1', ...from),
  ]
}

export const releaseRuns: readonly ReleaseRun[] = [
  ...newSeeds('simulate', 'release', firstSeedOf(version)),
  ...Object.entries(hunts).map(([world, minutes]) =>
    budgeted(`planted bugs ${world}`, minutes, '--mutants', '--world', world),
  ),
]

export const soakRuns: readonly ReleaseRun[] = newSeeds(
  'soak',
  'soak',
  firstSeedOf(version) + seedsPerVersion / 2,
)
