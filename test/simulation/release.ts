/** The simulations that must pass before a release, as arguments of `npm run simulate`. */

export interface ReleaseRun {
  readonly name: string
  readonly args: readonly string[]
}

function campaign(world: string, ...args: string[]): ReleaseRun {
  return { name: `simulate ${world}`, args: ['--world', world, ...args] }
}

function hunt(world: string): ReleaseRun {
  return { name: `planted bugs ${world}`, args: ['--mutants', '--world', world] }
}

export const releaseRuns: readonly ReleaseRun[] = [
  campaign('offers', '--seeds', '200'),
  campaign('small', '--seeds', '300'),
  campaign('cluster', '--seeds', '100'),
  campaign('reuse', '--seeds', '20'),
  campaign('members', '--seeds', '300'),
  campaign('preemption', '--seeds', '300'),
  campaign('log', '--seeds', '2000'),
  campaign('servers', '--seeds', '1000'),
  campaign('work', '--seeds', '50'),
  campaign('data', '--seeds', '50'),
  campaign('entities', '--minutes', '15'),
  ...['cluster', 'offers', 'servers', 'work', 'entities'].map(hunt),
  // One process, so that memory which it keeps of each run adds up.
  { name: 'simulate memory', args: ['--seeds', '1000', '--until', '15', '--jobs', '1'] },
  campaign('storm', '--seeds', '280'),
  campaign('calm', '--hours', '1000'),
]
