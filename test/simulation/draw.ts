/**
 * Turns a seed into a plan. Each subject is drawn from its own stream, and each kind of disturbance
 * may be absent, because some bugs only show in calm conditions.
 *
 * Only a minority of the log's replicas ever has a damaged disk.
 */
import { stream } from '../../src/adapters/index.ts'
import type { Random } from '../../src/runtime/ports.ts'
import { pick, someOf, spread } from './chance.ts'
import { drawFaults, drawVictims } from './draw-faults.ts'
import { drawChanges, drawMembership } from './draw-members.ts'
import { withPreemption } from './draw-preemption.ts'
import { drawIoMs } from './io-time.ts'
import { type Pace, settingsOf } from './pace.ts'
import {
  type AgentPlan,
  type FrameworkPlan,
  type Habit,
  type Hosts,
  habits,
  type Order,
  orderTypes,
  type Plan,
  type Weather,
} from './plan.ts'

/**
 * Seeds with this prefix draw a simulation that lasts for hours. So does one in this many others.
 */
export const calmSeed = 'calm:'
const calmOf = 50
/** Seeds with this prefix draw few hosts and frequent faults, because healthy hosts cost the most time. */
export const smallSeed = 'small:'
/** Seeds with this prefix draw ten minutes with many more faults and much more work. */
export const stormSeed = 'storm:'
/** Seeds with this prefix draw a simulation in which members change. So does one in this many others. */
export const membersSeed = 'members:'
const membersOf = 5
/** Seeds with this prefix draw a simulation with preemption. */
export const preemptionSeed = 'preemption:'
/** Seeds with this prefix draw a log without masters, agents and frameworks. */
export const logSeed = 'log:'

/** Parameters for one kind of simulation. */
interface Kind {
  readonly pace: Pace
  /** Minimum and maximum length of the chaos, ms. */
  readonly chaosMs: readonly [least: number, most: number]
  readonly masters: readonly number[]
  readonly changesMembers?: boolean
  /** Mean times between two faults, ms. Default: those of the pace. */
  readonly faultMs?: readonly number[]
  /** Minimum, and the range above it. */
  readonly agents: readonly [least: number, more: readonly number[]]
  readonly frameworks: readonly [least: number, more: readonly number[]]
  readonly leaseMs: readonly number[]
  readonly allocationMs: readonly number[]
}

const hourMs = 3_600_000

const brisk: Kind = {
  pace: 'brisk',
  chaosMs: [30_000, 180_000],
  masters: [1, 3, 3, 3, 5],
  agents: [2, [3, 5, 5, 11]],
  frameworks: [1, [3, 4, 6]],
  leaseMs: [1000, 2000, 3000],
  allocationMs: [200, 500, 1000],
}
const small: Kind = {
  ...brisk,
  chaosMs: [60_000, 120_000],
  faultMs: [1000, 2000, 3000],
  masters: [1, 3, 3],
  agents: [1, [2]],
  frameworks: [1, [2]],
}
const storm: Kind = {
  ...brisk,
  pace: 'storm',
  chaosMs: [600_000, 600_000],
  masters: [3, 3, 3, 5],
  agents: [5, [3]],
  frameworks: [4, [1]],
  leaseMs: [2000, 3000],
  allocationMs: [500, 1000],
}
const changing: Kind = {
  ...brisk,
  changesMembers: true,
  masters: [5],
  agents: [2, [2]],
  frameworks: [1, [2]],
}
const contested: Kind = {
  ...brisk,
  chaosMs: [60_000, 120_000],
  masters: [1, 1, 3],
  agents: [2, [3]],
  frameworks: [3, [3]],
}
const calm: Kind = {
  ...brisk,
  pace: 'real',
  chaosMs: [hourMs, 6 * hourMs],
  masters: [1, 3, 3, 3],
  leaseMs: [10_000, 10_000, 30_000],
  allocationMs: [1000, 5000],
}

/** The prefix of seeds whose frameworks use task ids again. */
export const reuseSeed = 'reuse:'

const roles = ['*', 'web', 'db']

/** Draws everything that a seed decides before the run begins. */
export function drawPlan(seed: string): Plan {
  if (seed.startsWith(calmSeed)) return drawWorld(seed, calm)
  if (seed.startsWith(smallSeed)) return drawWorld(seed, small)
  if (seed.startsWith(stormSeed)) return drawWorld(seed, storm)
  if (seed.startsWith(membersSeed)) return drawWorld(seed, changing)
  if (seed.startsWith(preemptionSeed)) return withPreemption(drawWorld(seed, contested))
  if (seed.startsWith(reuseSeed)) return withReusedIds(drawWorld(seed, brisk))
  if (seed.startsWith(logSeed)) return drawLog(seed)
  // A long simulation is kept shorter when it runs among others.
  if (stream(seed, 'pace').int(calmOf) === 0)
    return drawWorld(seed, { ...calm, chaosMs: [hourMs, 2 * hourMs] })
  return drawWorld(seed, stream(seed, 'changes').int(membersOf) === 0 ? changing : brisk)
}

/** Frameworks that hoard have an offer at hand when a task ends. */
function withReusedIds(plan: Plan): Plan {
  const frameworks = plan.frameworks.map((each, index) => ({
    ...each,
    ...(index === 0 && { habit: 'hoarding' as const }),
    reusesIds: true,
  }))
  return { ...plan, frameworks }
}

function drawWorld(seed: string, kind: Kind): Plan {
  const { pace } = kind
  const draw = stream(seed, 'world')
  const count = ([least, more]: Kind['agents']) => least + draw.int(pick(draw, more))
  const masters = names('master', pick(draw, kind.masters))
  const agents = names('agent', count(kind.agents)).map((name) => drawAgent(name, draw))
  const isOneRole = draw.int(2) === 0
  const left = new Set<Habit>(habits)
  const frameworks = names('framework', count(kind.frameworks)).map((name) => {
    const framework = drawFramework(name, isOneRole ? ['*'] : roles, [...left], pace, draw)
    // Two frameworks that hoard offers would leave too little for the others in a storm.
    if (pace === 'storm') left.delete(framework.habit)
    // Whole offers, caches that must replace their parts, and one with room for all.
    return { ...framework, offerCacheSize: pick(stream(seed, 'offers', name), [0, 1, 2, 1000]) }
  })
  const [least, most] = kind.chaosMs
  const chaosMs = Math.round(least + draw.next() * (most - least))
  const world = { masters, agents, frameworks }
  const members = kind.changesMembers ? drawMembership(seed, masters, chaosMs) : undefined
  const victims = members?.victims ?? drawVictims(stream(seed, 'atlas'), masters)
  const faults = drawFaults(stream(seed, 'faults'), world, victims, { chaosMs, pace }, kind.faultMs)
  return {
    seed,
    pace,
    ...world,
    ...(members && { first: members.first }),
    leaseMs: pick(draw, kind.leaseMs),
    allocationMs: pick(draw, kind.allocationMs),
    weather: drawWeather(stream(seed, 'weather'), pace),
    ioMs: drawIoMs(seed),
    exclusiveOffers: stream(seed, 'exclusive').int(3) === 0,
    lanes: stream(seed, 'lanes').int(2) === 0,
    pendingBytesMax: pick(draw, [2 ** 26, 2 ** 26, 2 ** 20, 2 ** 18]),
    chaosMs,
    faults: [...faults, ...(members?.faults ?? [])].sort((a, b) => a.at - b.at),
    orders: drawOrders(stream(seed, 'operators'), world, { chaosMs, pace }),
    lost: drawLost(stream(seed, 'core'), world, victims),
  }
}

/** Most of these worlds have only the faults that follow the news, because others would stop the log. */
function drawLog(seed: string): Plan {
  const draw = stream(seed, 'world')
  const world = { masters: names('master', 5), agents: [], frameworks: [] }
  const time = { pace: 'brisk', chaosMs: 3000 + draw.int(5000) } as const
  const kind = pick(draw, ['members', 'members', 'promises', 'entries'] as const)
  const news = { kind, lost: pick(draw, [0.5, 0.7]), forgotten: pick(draw, [0.5, 1, 1]) }
  const faults = draw.int(3) > 0 ? [] : drawFaults(stream(seed, 'faults'), world, [], time)
  // Three members stay, so that the log can always lose a disk.
  const changes = drawChanges(stream(seed, 'members'), world.masters.slice(3), time.chaosMs)
  const weather = drawWeather(stream(seed, 'weather'), time.pace)
  // The longest is as long as the pauses of a client, so that writes wait too.
  const lingerMs = pick(stream(seed, 'linger'), [0, 20, 20, 600])
  return {
    seed,
    ...time,
    ...world,
    first: world.masters,
    // Promises change only while several writers compete.
    logOnly: { clients: kind === 'promises' ? 3 : pick(draw, [1, 1, 1, 2]), news, lingerMs },
    leaseMs: 0,
    allocationMs: 0,
    weather: { ...weather, ...(draw.int(3) > 0 && { drop: 0, reorder: 0, flip: 0, tail: 0 }) },
    ioMs: drawIoMs(seed),
    pendingBytesMax: 2 ** 26,
    faults: [...faults, ...changes].sort((a, b) => a.at - b.at),
    orders: [],
    lost: [],
  }
}

function drawAgent(name: string, draw: Random): AgentPlan {
  const cpus = 1 + draw.int(8)
  const isAskew = draw.int(3) === 0
  const offsetMs = isAskew ? draw.int(7_200_000) - 3_600_000 : 0
  return {
    name,
    cpus,
    mem: 256 * (1 + draw.int(8)),
    offsetMs,
    speed: 1 + spread(draw, isAskew ? 0.02 : 0),
  }
}

interface Work {
  /**
   * Total number of tasks of a bursty framework and of another, and the factor for long
   * simulations.
   */
  readonly tasks: readonly [bursty: Span, other: Span]
  readonly times: number
  /** Longest pause between two requests for tasks, and longest run time of a task, ms. */
  readonly everyMs: number
  readonly runMs: readonly number[]
}
/** Minimum, and the range above it. */
type Span = readonly [least: number, more: number]

const works: Readonly<Record<Pace, Work>> = {
  brisk: {
    tasks: [
      [20, 180],
      [5, 60],
    ],
    times: 1,
    everyMs: 4000,
    runMs: [500, 5000, 30_000],
  },
  storm: {
    tasks: [
      [300, 40],
      [290, 40],
    ],
    times: 1,
    everyMs: 1000,
    runMs: [500, 5000, 10_000],
  },
  real: {
    tasks: [
      [20, 180],
      [5, 60],
    ],
    times: 10,
    everyMs: 4000,
    runMs: [500, 5000, 30_000],
  },
}

function drawFramework(
  name: string,
  among: readonly string[],
  having: readonly Habit[],
  pace: Pace,
  draw: Random,
): FrameworkPlan {
  const habit = pick(draw, having)
  const { idleFactor } = settingsOf({ pace })
  const { tasks, times, everyMs, runMs } = works[pace]
  const [least, more] = tasks[habit === 'bursty' ? 0 : 1]
  return {
    name,
    habit,
    // Reservations for the role `*` do not exist.
    role: habit === 'keeping' ? pick(draw, roles.slice(1)) : pick(draw, among),
    tasks: (least + draw.int(more)) * times,
    everyMs: (200 + draw.int(everyMs)) * idleFactor,
    runMsMax: pick(draw, runMs) * idleFactor,
    killed: pick(draw, [0, 0.1, 0.5]),
  }
}

/**
 * In calm conditions one message in thousands is disturbed instead of one in tens; in storms most
 * are.
 */
function drawWeather(draw: Random, pace: Pace): Weather {
  const offOf = pace === 'storm' ? 10 : 2
  const perhaps = (most: number) => (draw.int(offOf) === 0 ? 0 : draw.next() * most)
  const rarely = (most: number) => perhaps(pace === 'real' ? most / 100 : most)
  return {
    latencyMs: 0.1 + perhaps(5),
    tail: rarely(0.002),
    // A client that waits for a lost message does nothing that could fail.
    drop: rarely(pace === 'storm' ? 0.02 : 0.05),
    duplicate: rarely(0.05),
    reorder: rarely(0.05),
    commitMs: perhaps(20),
    diskMs: perhaps(20),
    flip: rarely(0.001),
    held: rarely(0.5),
  }
}

/** A third of the simulations have no operators. */
function drawOrders(
  draw: Random,
  { agents }: Hosts,
  { chaosMs, pace }: Pick<Plan, 'chaosMs' | 'pace'>,
): Order[] {
  const orders: Order[] = []
  if (draw.int(3) === 0) return orders
  const inForce = orderTypes.filter(() => draw.int(2) === 0)
  const { idleFactor } = settingsOf({ pace })
  const meanMs = pick(draw, [2000, 5000, 15_000]) * idleFactor
  if (inForce.length === 0) return orders
  for (let at = draw.int(meanMs); at < chaosMs; at += 1 + draw.int(2 * meanMs)) {
    orders.push({
      at,
      forMs: (500 + draw.int(20_000)) * idleFactor,
      type: pick(draw, inForce),
      agent: pick(draw, agents).name,
      role: pick(draw, roles.slice(1)),
      amount: draw.int(4) / 2,
    })
  }
  return orders
}

/**
 * In a quarter of the simulations some hosts never return: some agents, and as many masters as the
 * others can do without.
 */
function drawLost(draw: Random, { agents }: Hosts, victims: readonly string[]): string[] {
  if (draw.int(4) > 0) return []
  const names = agents.map(({ name }) => name)
  return [...someOf(draw, victims), ...someOf(draw, names).slice(0, names.length - 1)]
}

function names(kind: string, count: number): string[] {
  return Array.from({ length: count }, (_, index) => `${kind}-${index + 1}`)
}
