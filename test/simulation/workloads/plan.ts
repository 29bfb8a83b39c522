/**
 * Turns a seed into a cluster with schedulers, its faults, and what its users do.
 *
 * The faults lose no data. Three services depend on each other, and some of their versions crash
 * late, never get ready or fail at once. `work:calm` has no faults, so every run must finish there.
 * In `work:keys`, copies of submissions arrive late.
 */
import { stream } from '../../../src/adapters/index.ts'
import type { Random } from '../../../src/runtime/ports.ts'
import { pick } from '../chance.ts'
import { drawPlan } from '../draw.ts'
import { drawFaults } from '../draw-faults.ts'
import { drawHealthyIoMs, drawIoMs } from '../io-time.ts'
import { calmWeather, type Plan } from '../plan.ts'
import { type Quality, qualities } from './programs.ts'

export const serviceNames = ['store', 'api', 'web'] as const
export type ServiceName = (typeof serviceNames)[number]

export interface Budget {
  readonly count: number
  readonly surge: number
  readonly min_available: number
}

export type Action = { readonly at: number } & (
  | { readonly type: 'deploy'; readonly service: ServiceName; readonly quality: Quality }
  | { readonly type: 'restart' | 'revert' | 'rebalance'; readonly service: ServiceName }
  | { readonly type: 'submit'; readonly job: 'array' | 'gang' }
)

/** A role with a limit, and how its service grows. The limit suffices, but one host could use it up. */
export interface Team {
  readonly role: string
  readonly limits: Readonly<Record<string, number>>
  readonly hasStorage: boolean
  readonly counts: readonly number[]
}

/** Of an instance of a team. */
export const teamAmounts = { cpus: 0.1, mem: 64 }

/** The job of an entity. Times count from the start of the chaos. */
export interface OwnedJob {
  readonly key: string
  /** The first, and then copies from nodes that have crashed or were cut off. */
  readonly submissions: readonly number[]
  /** When the entity leaves its state without waiting for the result. */
  readonly leaves?: number
}

export interface WorkPlan {
  readonly cluster: Plan
  readonly schedulers: readonly string[]
  /** Without faults, the scheduler hears of everything at once, so stricter rules hold. */
  readonly isCalm: boolean
  readonly budgets: Readonly<Record<ServiceName, Budget>>
  readonly actions: readonly Action[]
  readonly teams: readonly Team[]
  /** Only in the worlds `work:keys`, which have no other work. */
  readonly ownedJobs: readonly OwnedJob[]
}

export const healthyAfterMs = 6000
const chaosMs = 150_000

/** Faults that lose no data, so that all work must get done. */
const faultTypes: ReadonlySet<string> = new Set([
  ...['kill', 'crash', 'loop', 'pause', 'slow', 'isolate', 'clog', 'disconnect', 'stall', 'signal'],
  ...['cut', 'jam', 'broker', 'freeze', 'route', 'server'],
])

export function drawWorkPlan(seed: string): WorkPlan {
  const draw = stream(seed, 'work')
  const hasKeys = seed.startsWith('keys:')
  const isCalm = seed.startsWith('calm:') || (draw.int(4) === 0 && !hasKeys)
  const names = (kind: string, count: number) =>
    Array.from({ length: count }, (_, index) => `${kind}-${index + 1}`)
  const masters = names('master', pick(draw, [1, 1, 3]))
  const schedulers = names('scheduler', pick(draw, [1, 3]))
  const agents = names('agent', 3).map((name) => ({
    name,
    cpus: 4,
    mem: 4096,
    offsetMs: 0,
    speed: 1,
  }))
  // Faults strike the schedulers as they do other frameworks.
  const frameworks = schedulers.map((name) => ({ name })) as unknown as Plan['frameworks']
  const faults = drawFaults(draw, { masters, agents, frameworks }, [], { chaosMs, pace: 'brisk' })
  const cluster: Plan = {
    seed,
    pace: 'brisk',
    masters,
    agents,
    frameworks: [],
    orders: [],
    lost: [],
    chaosMs,
    leaseMs: 3000,
    allocationMs: 500,
    pendingBytesMax: 2 ** 26,
    // A late copy of a status would bring back an old result of a check. NATS makes no copies.
    weather: isCalm ? calmWeather : { ...drawPlan(`${seed} weather`).weather, duplicate: 0 },
    ioMs: isCalm ? drawHealthyIoMs(seed) : drawIoMs(seed),
    faults: isCalm ? [] : faults.filter(({ type }) => faultTypes.has(type)),
  }
  const count = 2 + draw.int(3)
  const budgets = {
    store: { count: 3, surge: 0, min_available: 2 },
    // One on each host, so a new instance never fits beside the old ones.
    api: { count: 3, surge: draw.int(2), min_available: 1 + draw.int(2) },
    web: { count, surge: 1 + draw.int(2), min_available: count - draw.int(2) },
  }
  const actions = drawActions(draw)
  const teams = [drawTeam(draw, 'shop', true), drawTeam(draw, 'lab', false)]
  const common = { cluster, schedulers, isCalm, budgets, teams }
  return hasKeys
    ? { ...common, actions: [], ownedJobs: drawOwnedJobs(draw) }
    : { ...common, actions, ownedJobs: [] }
}

function drawOwnedJobs(draw: Random): OwnedJob[] {
  return Array.from({ length: 60 }, (_, index) => {
    const at = 5000 + draw.int(chaosMs - 5000)
    const copies = Array.from(
      { length: draw.int(4) },
      () => at + draw.int(pick(draw, [50, 90_000])),
    )
    const leaves = draw.int(3) === 0 && { leaves: at - 5000 + draw.int(15_000) }
    return { key: `order-${index}`, submissions: [at, ...copies], ...leaves }
  })
}

function drawTeam(draw: Random, role: string, hasStorage: boolean): Team {
  const first = 2 + draw.int(3)
  const last = first + 1 + draw.int(3)
  const room = last + pick(draw, [0, 1, 20])
  const { cpus, mem } = { cpus: room / 10, mem: room * teamAmounts.mem }
  const limits = pick<Team['limits']>(draw, [{ cpus }, { mem }, { cpus, mem }])
  return { role, limits, hasStorage, counts: [first, last] }
}

function drawActions(draw: Random): Action[] {
  const actions: Action[] = []
  const meanMs = pick(draw, [3000, 6000, 12_000])
  for (let at = 0; at < chaosMs; at += 1 + draw.int(2 * meanMs)) {
    const service = pick(draw, serviceNames)
    const type = pick(draw, [
      ...(['deploy', 'deploy', 'deploy', 'submit', 'submit'] as const),
      ...(['restart', 'revert', 'rebalance'] as const),
    ])
    if (type === 'submit') actions.push({ at, type, job: pick(draw, ['array', 'gang'] as const) })
    else if (type !== 'deploy') actions.push({ at, type, service })
    else actions.push({ at, type, service, quality: draw.int(2) ? 'good' : pick(draw, qualities) })
  }
  return actions
}
