/**
 * The kinds of worlds, and the simulator that runs each. A seed names its world, as `storm:7` and
 * `entities:split:1` do. Seeds without a name belong to `cluster`.
 */

/** Programs in this folder; see `runner.ts`. */
const simulators: Readonly<Record<string, string>> = {
  cluster: 'simulator.ts',
  small: 'simulator.ts',
  calm: 'simulator.ts',
  storm: 'simulator.ts',
  members: 'simulator.ts',
  preemption: 'simulator.ts',
  reuse: 'simulator.ts',
  log: 'simulator.ts',
  offers: 'offers/simulator.ts',
  queue: 'queue/simulator.ts',
  servers: 'servers/simulator.ts',
  work: 'workloads/simulator.ts',
  'work:calm': 'workloads/simulator.ts',
  'work:keys': 'workloads/simulator.ts',
  data: 'workloads/simulator.ts',
  'data:restore': 'workloads/simulator.ts',
  'data:loss': 'workloads/simulator.ts',
  entities: 'entities/simulator.ts',
  'entities:large': 'entities/simulator.ts',
  'entities:long': 'entities/simulator.ts',
  'entities:full': 'entities/simulator.ts',
  'entities:revert': 'entities/simulator.ts',
  'entities:update': 'entities/simulator.ts',
  'entities:split': 'entities/simulator.ts',
  'entities:jobs': 'entities/simulator.ts',
  'entities:money': 'entities/simulator.ts',
  'entities:overflow': 'entities/simulator.ts',
  'entities:overload': 'entities/simulator.ts',
  'entities:unhealthy': 'entities/simulator.ts',
}

export const worlds: readonly string[] = Object.keys(simulators)

/** @throws RangeError for an unknown world */
export function simulatorOf(world: string): string {
  if (worlds.includes(world)) return simulators[world]!
  throw new RangeError(`no world is called '${world}'; there are: ${worlds.join(', ')}`)
}

export function seedOf(world: string, number: number | string): string {
  return world === 'cluster' ? String(number) : `${world}:${number}`
}

/** The inverse of `seedOf`. */
export function numberOf(seed: string): string {
  return seed.slice(seed.lastIndexOf(':') + 1)
}

export function worldOf(seed: string): string {
  return seed.includes(':') ? seed.slice(0, seed.lastIndexOf(':')) : 'cluster'
}
