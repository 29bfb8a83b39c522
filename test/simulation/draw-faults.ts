/** Draws the faults of a seed. */
import type { Random } from '../../src/runtime/ports.ts'
import { pick } from './chance.ts'
import type { Pace } from './pace.ts'
import {
  type Fault,
  type HostFault,
  type Hosts,
  hostFaults,
  hostsOf,
  networkFaults,
  type Plan,
  theLeader,
  type Way,
} from './plan.ts'

/** Maximum time for which the broker is away or paused, ms. */
const brokerMsMax = 10_000
/** Number of brokers in a cluster, and the maximum time in which clients find another one, ms. */
const servers = 3
const moveMsMax = 2000

interface Rhythm {
  /** Time between two faults, ms. */
  readonly meanMs: readonly number[]
  /** Duration of faults: 10 ms times up to this many powers of ten. */
  readonly decades: number
  /**
   * Maximum time for which a host is paused or not heard, ms, while others continue. Also the
   * maximum age of a disk copy that is restored.
   */
  readonly heldMsMax: number
  /** The faults that last for up to so long. */
  readonly holding: ReadonlySet<string>
}

const allHolding: ReadonlySet<string> = new Set(['clog', 'pause', 'restore', 'jam'])

const rhythms: Readonly<Record<Pace, Rhythm>> = {
  brisk: {
    meanMs: [1000, 2000, 5000, 15_000],
    decades: 3.3,
    heldMsMax: 30_000,
    holding: allHolding,
  },
  storm: {
    meanMs: [1600, 1700, 1800],
    // Short faults leave time for work before the next.
    decades: 2.7,
    heldMsMax: 5000,
    // A jam affects so many hosts that the others cannot continue.
    holding: new Set(['clog', 'pause', 'restore']),
  },
  real: {
    meanMs: [120_000, 300_000, 900_000],
    decades: 5,
    heldMsMax: 300_000,
    holding: allHolding,
  },
}

/** A storm has no periods without faults. */
const frequent: ReadonlySet<string> = new Set<HostFault>(['kill', 'crash'])

const ways: readonly Way[] = ['both', 'out', 'in']

/**
 * Each kind of fault is absent in a third of the simulations, and in a tenth of the storms, except
 * for those that end programs.
 */
export function drawFaults(
  draw: Random,
  hosts: Hosts,
  victims: readonly string[],
  { chaosMs, pace }: Pick<Plan, 'chaosMs' | 'pace'>,
  faultMs: readonly number[] = rhythms[pace].meanMs,
): Fault[] {
  const offOf = pace === 'storm' ? 10 : 3
  const kinds = [...hostFaults, ...networkFaults].filter(
    (kind) => draw.int(offOf) > 0 || (pace === 'storm' && frequent.has(kind)),
  )
  const rhythm = rhythms[pace]
  const meanMs = pick(draw, faultMs)
  const atServers = drawServers(draw, hosts)
  const faults: Fault[] = []
  if (kinds.length === 0) return faults
  for (let at = draw.int(meanMs); at < chaosMs; at += 1 + draw.int(2 * meanMs)) {
    const type = pick(draw, kinds)
    const usualMs = Math.round(10 ** (1 + rhythm.decades * draw.next()))
    const forMs = rhythm.holding.has(type) ? draw.int(rhythm.heldMsMax) : usualMs
    if (type === 'cut') faults.push(...drawCuts(draw, hosts, { at, forMs }))
    else if (type === 'jam')
      for (const [from, to] of drawRoutes(draw, hosts)) faults.push({ at, forMs, type, from, to })
    else if (type === 'broker' || type === 'freeze')
      faults.push({ at, forMs: Math.min(forMs, brokerMsMax), type })
    else if (type === 'route' || type === 'server') {
      const first = draw.int(servers)
      const from = atServers[first]!
      const to = atServers[(first + 1) % servers]!
      if (type === 'route') faults.push({ at, forMs, type, from, to })
      else faults.push({ at, forMs: Math.min(forMs, moveMsMax), type, clients: from })
    } else {
      const struck = strikable(type, hosts, victims)
      if (struck.length === 0) continue
      // One of many hosts leads, and many faults matter only there.
      const isLeader = draw.int(3) === 0 && hosts.masters.every((name) => struck.includes(name))
      const node = isLeader ? theLeader : pick(draw, struck)
      faults.push({ at, forMs, type, node, ...(type === 'clog' && { way: pick(draw, ways) }) })
    }
  }
  return faults
}

/**
 * Only the disks of these masters are ever damaged, and only these masters are lost for ever. So at
 * most a minority of replicas loses a position of the log.
 */
export function drawVictims(draw: Random, masters: readonly string[]): readonly string[] {
  const minority = Math.ceil(masters.length / 2) - 1
  const first = draw.int(masters.length)
  return [...masters, ...masters].slice(first, first + minority)
}

function strikable(type: HostFault, hosts: Hosts, victims: readonly string[]): readonly string[] {
  const agents = hosts.agents.map(({ name }) => name)
  switch (type) {
    case 'corrupt':
    case 'stale':
    case 'wipe':
    case 'restore':
      return [...victims, ...agents]
    case 'signal':
      return agents
    case 'storage':
    case 'full':
    case 'stall':
      return [...hosts.masters, ...agents]
    default:
      return hostsOf(hosts)
  }
}

/** Distributes the hosts over the brokers, with some at each. */
function drawServers(draw: Random, hosts: Hosts): readonly string[][] {
  return drawSides(draw, hostsOf(hosts), servers)
}

/**
 * Divides the names into this many groups, none of them empty: a fault between empty groups would
 * affect nobody. There are at least as many names.
 */
function drawSides(draw: Random, names: readonly string[], sides: number): readonly string[][] {
  for (;;) {
    const at = Array.from({ length: sides }, (): string[] => [])
    for (const name of names) at[draw.int(sides)]!.push(name)
    if (at.every((side) => side.length > 0)) return at
  }
}

interface Time {
  readonly at: number
  readonly forMs: number
}

type Route = readonly [from: readonly string[], to: readonly string[]]

/** A partition of several routes becomes several faults, so that the shrinker can separate them. */
function drawCuts(draw: Random, hosts: Hosts, time: Time): Fault[] {
  const flapMs = draw.int(4) === 0 ? { flapMs: 100 + draw.int(5000) } : {}
  return drawRoutes(draw, hosts).map(([from, to]) => ({
    ...time,
    type: 'cut',
    from,
    to,
    ...flapMs,
  }))
}

function drawRoutes(draw: Random, hosts: Hosts): readonly Route[] {
  const all = hostsOf(hosts)
  const { masters } = hosts
  const others = all.filter((name) => !masters.includes(name))
  // The last of these are between masters, of which there may be too few.
  switch (draw.int(masters.length > nearMax ? 7 : masters.length > 1 ? 6 : 5)) {
    case 0:
      return [drawHalves(draw, all)]
    case 1:
      return both(...drawHalves(draw, all))
    case 2:
      return [pick(draw, [[masters, others] as const, [others, masters] as const])]
    case 3:
      return both(masters, others)
    case 4: {
      // One host in the middle can reach both sides.
      const bridge = pick(draw, all)
      return both(
        ...drawHalves(
          draw,
          all.filter((name) => name !== bridge),
        ),
      )
    }
    case 5: {
      // A former leader, perhaps, that can still reach everyone except the other masters.
      const alone = pick(draw, masters)
      return both(
        [alone],
        masters.filter((name) => name !== alone),
      )
    }
    default:
      // Masters that can reach only their neighbours, and everyone else.
      return ring(masters)
  }
}

function drawHalves(draw: Random, names: readonly string[]): Route {
  const [some = [], others = []] = drawSides(draw, names, 2)
  return [some, others]
}

function both(some: readonly string[], others: readonly string[]): Route[] {
  return [
    [some, others],
    [others, some],
  ]
}

/** In a ring each has this many in reach, including itself. */
const nearMax = 3

function ring(names: readonly string[]): Route[] {
  return names.map((name, index): Route => {
    const near = [-1, 0, 1].map((step) => names.at((index + step) % names.length))
    return [[name], names.filter((other) => !near.includes(other))]
  })
}
