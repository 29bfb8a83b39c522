/**
 * MultiFrameworkAllocations: three kinds of frameworks on 80 large agents. They start with nothing,
 * and launch tasks on every offer until each has all of its tasks.
 */
import {
  type FrameworkOptions,
  RecoverResources,
  type Share,
  SuppressOffers,
  UseResources,
} from '../../protocol/allocator/index.ts'
import type { Resource } from '../../protocol/v1/resources.ts'
import { contains, resources, subtract } from '../../src/resources/index.ts'
import {
  type AllocatorWorld,
  agent,
  allocatorWorld,
  framework,
  type NewAgent,
  scalar,
} from './allocator-world.ts'
import type { Line } from './bookkeeping-line.ts'

interface Kind {
  readonly name: string
  readonly count: number
  /** The role of all frameworks of this kind; undefined: each has its own. */
  readonly role?: string
  readonly tasks: number
  readonly task: readonly Resource[]
  readonly perOffer: number
}

const kinds: readonly Kind[] = [
  { name: 'marathon', count: 4, tasks: 4000, task: request(0.07, 400), perOffer: 100 },
  { name: 'jenkins', count: 500, role: 'roleB', tasks: 5, task: request(0.1, 4000), perOffer: 1 },
  { name: 'spark', count: 50, tasks: 20, task: request(1, 1000), perOffer: 5 },
]
const AGENTS = 80
const CPUS = 64
const LIMIT_MS = 30_000

/** A framework with tasks left to launch. */
interface Launcher {
  readonly options: FrameworkOptions
  readonly kind: Kind
  left: number
}

/** `scale` divides the number of tasks for each framework. */
export async function mixedWorkload(scale: number): Promise<Line[]> {
  const launchers = new Map<string, Launcher>()
  for (const kind of kinds) {
    for (let i = 0; i < kind.count; i++) {
      const id = `${kind.name}-${i}`
      const options = framework(id, [kind.role ?? id])
      launchers.set(id, { options, kind, left: Math.ceil(kind.tasks / scale) })
    }
  }
  const world = await allocatorWorld()
  try {
    const total = [scalar('cpus', CPUS), scalar('mem', 488_000)]
    await world.addFrameworks([...launchers.values()].map(({ options }) => options))
    const agents = Array.from({ length: AGENTS }, (_, i) => agent(`agent-${i}`, total))
    return [await runAll(world, launchers, agents)]
  } finally {
    await world.stop()
  }
}

async function runAll(
  world: AllocatorWorld,
  launchers: ReadonlyMap<string, Launcher>,
  agents: readonly NewAgent[],
): Promise<Line> {
  let rounds = 0
  let offers = 0
  let launched = 0
  let ms = 0
  let cpuMs = 0
  let cpus = 0
  const unfinished = new Set(launchers.values())
  const until = performance.now() + LIMIT_MS
  while (unfinished.size > 0 && performance.now() < until) {
    const cycle = rounds === 0 ? await world.cycleWith(agents) : await world.cycle()
    rounds++
    offers += cycle.shares.length
    ms += cycle.ms
    cpuMs += cycle.cpuMs
    for (const share of cycle.shares) {
      const launcher = launchers.get(share.framework_id)!
      const count = launch(world, launcher, share)
      launched += count
      cpus += count * (launcher.kind.task[0]?.scalar?.value ?? 0)
      if (launcher.left > 0 || !unfinished.delete(launcher)) continue
      world.send(SuppressOffers, { framework_id: share.framework_id, roles: [] })
    }
    await world.handled()
  }
  const used = ((100 * cpus) / (AGENTS * CPUS)).toFixed(1)
  const result = `${launched} tasks in ${rounds} rounds, ${offers} offers, ${used} % of cpus used`
  return { what: 'rounds until all tasks run', count: Math.max(1, offers), ms, cpuMs, result }
}

/** Uses part of a share for tasks, and returns the rest. Returns the number of tasks. */
function launch(world: AllocatorWorld, launcher: Launcher, share: Share): number {
  const { task, perOffer } = launcher.kind
  const each = resources(task)
  let rest = resources(share.resources)
  let count = 0
  while (count < perOffer && launcher.left > 0 && contains(rest, each)) {
    rest = subtract(rest, each)
    launcher.left--
    count++
  }
  // The part of a share that is not returned is in use.
  world.send(UseResources, { shares: [share] })
  const shares = [{ ...share, resources: [...rest] }]
  if (rest.length > 0) world.send(RecoverResources, { shares, used: false })
  return count
}

function request(cpus: number, mem: number): Resource[] {
  return [scalar('cpus', cpus), scalar('mem', mem)]
}
