/**
 * Turns a seed into a small cluster whose frameworks get in each other's way.
 *
 * There is one master, up to four agents, and sometimes quotas. No time-out returns an offer.
 * Frameworks need CPUs, memory, a GPU or a port, or gather offers for a gang, and think for up to
 * 15 s about each offer. Others never answer, decline everything, or freeze. Some plans add floods
 * of short tasks, or are duels of two frameworks.
 */
import { stream } from '../../../src/adapters/index.ts'
import type { Random } from '../../../src/runtime/ports.ts'
import { pick } from '../chance.ts'
import { drawHealthyIoMs } from '../io-time.ts'
import { type AgentPlan, calmWeather, type Fault, type Plan } from '../plan.ts'

/**
 * - `working` launches each task as soon as an offer has room for it.
 * - `keeping` does the same, but keeps the offers that it does not need, and never suppresses.
 * - `gathering` keeps its offers until all tasks of a gang fit.
 * - `flooding` always has more short tasks than the cluster has room for.
 * - `holding` never answers an offer.
 * - `declining` declines every offer, and never suppresses.
 */
export type Habit = 'working' | 'keeping' | 'gathering' | 'flooding' | 'holding' | 'declining'

/** Their work comes in jobs, with pauses between them. */
export const withJobs: readonly Habit[] = ['working', 'keeping', 'gathering']

export interface Size {
  readonly cpus: number
  readonly mem: number
  readonly gpus: number
  /** The task needs exactly this port. */
  readonly port?: number
}

export interface FrameworkPlan {
  readonly name: string
  readonly habit: Habit
  readonly role: string
  /** Whether it tells the master its needs. Otherwise it only revives. */
  readonly hasNeeds: boolean
  /** How long it looks at an offer before it answers. */
  readonly thinkMs: number
  readonly refuseSeconds: number
  /** Whether it launches on offers that were rescinded while it was thinking. */
  readonly ignoresRescinds: boolean
  readonly offerCacheSize: number
  readonly startMs: number
  /** Each job has tasks of one of these sizes. */
  readonly sizes: readonly Size[]
  /** Number of tasks in each job. Default: it varies. */
  readonly jobTasks?: number
  /** It has only one job, whose tasks run for this long. */
  readonly runMs?: number
}

export interface OffersPlan {
  /** Its faults freeze frameworks. */
  readonly cluster: Plan
  readonly frameworks: readonly FrameworkPlan[]
  /** Guaranteed cpus by role. The limit of such a role is twice its guarantee. */
  readonly guarantees: ReadonlyMap<string, number>
  /** By role. Other roles have the weight 1. */
  readonly weights?: ReadonlyMap<string, number>
  /** O1 also covers tasks that are larger than a flood's, and not requested. */
  readonly coversSilentGangs?: boolean
}

/** The port of all tasks that need a certain one. */
export const fixedPort = 31_000

const small: Size = { cpus: 1, mem: 128, gpus: 0 }
const twoCpus: Size = { ...small, cpus: 2 }
const withPort: Size = { ...small, port: fixedPort }
const mixed: readonly Size[] = [
  small,
  twoCpus,
  { ...small, mem: 1024 },
  { ...small, gpus: 1 },
  withPort,
]
const limited = 'mpi'
const roles = ['web', 'db', 'batch']
/** New jobs arrive for this long, and twice as long beside a flood, where shares need time to show. */
const workMs = 40_000

/** What the habits of these frameworks cost them and their rival shows only after minutes. */
const duels: ReadonlyArray<readonly [Habit, Habit, Partial<FrameworkPlan>]> = [
  ['flooding', 'holding', { hasNeeds: false }],
  ['flooding', 'flooding', { hasNeeds: false, thinkMs: 5000 }],
  ['flooding', 'keeping', { hasNeeds: false, thinkMs: 3000, jobTasks: 1 }],
  ['flooding', 'gathering', { hasNeeds: true, thinkMs: 15_000 }],
  // This gang needs all of its role's limit.
  [
    'flooding',
    'gathering',
    { hasNeeds: false, thinkMs: 0, role: limited, sizes: [twoCpus], jobTasks: 2 },
  ],
  ['declining', 'working', { hasNeeds: false, thinkMs: 3000, sizes: [withPort] }],
]

/**
 * A kept duel in which a gang without requests needs all of its role's limit. The allocator cannot
 * promise that such a gang starts, but here it does as long as it exchanges its smallest piece.
 */
export const fragmentsSeed = 'offers:fragments'

/** A kept duel in which a framework runs into debt while it is frozen, and then asks for offers again. */
export const debtorSeed = 'offers:debtor'

/** The gang is unlucky with about one timing in twenty, so this plan has a timing of its own. */
function fragmentsPlan(): OffersPlan {
  const plan = drawOffersPlan('offers:42')
  return { ...plan, cluster: { ...plan.cluster, seed: 'offers:42:1' }, coversSilentGangs: true }
}

function debtorPlan(): OffersPlan {
  const plan = drawOffersPlan('offers:53')
  const faults: Fault[] = [{ type: 'pause', node: 'keeping-2', at: 12_000, forMs: 105_000 }]
  const [flood, keeper] = plan.frameworks
  // The less it thinks, the sooner O1 expects its task.
  const frameworks = [flood!, { ...keeper!, thinkMs: 600 }]
  // Few timings show its planted bug.
  return { ...plan, frameworks, cluster: { ...plan.cluster, faults, seed: 'offers:53:9' } }
}

export function drawOffersPlan(seed: string): OffersPlan {
  if (seed === debtorSeed) return debtorPlan()
  if (seed === fragmentsSeed) return fragmentsPlan()
  const plan = drawCrowd(seed)
  const overtaking = stream(seed, 'overtaken')
  if (overtaking.int(7) === 0) return drawOvertaking(overtaking, plan.cluster)
  const draw = stream(seed, 'duel')
  return draw.int(8) === 0 ? drawDuel(draw, plan.cluster) : plan
}

/** Two frameworks, for minutes and without faults. */
function drawDuel(draw: Random, cluster: Plan): OffersPlan {
  const [rival, habit, traits] = pick(draw, duels)
  const agents = [0, 1, 2].map((index) => drawAgent(draw, index, [4, 6]))
  const frameworks = [
    drawFramework(draw, rival, 0, [small]),
    { ...drawFramework(draw, habit, 1, [small]), ...traits },
  ]
  // Lending must serve these frameworks by itself, and a nomination would hide its faults.
  const lendsOnly = draw.int(2) === 0 && { nominationTimeoutMs: 0 }
  return {
    cluster: { ...cluster, agents, faults: [], chaosMs: 5 * workMs, ...lendsOnly },
    frameworks,
    guarantees: new Map(traits.role === limited ? [[limited, 2]] : []),
  }
}

/**
 * A flood, and a framework that requests larger tasks once the cluster is full:
 * - `task` and `gang` want what they request, again and again.
 * - `limited` shares the limit of its role with the flood.
 * - `false` declines its room, or never answers.
 * - `blocked` can never start, because each agent has an older task that does not end.
 * - `lapsing` is overtaken by such tasks on all agents but one.
 * - `greedy` wants the whole cluster, and keeps what it gets.
 */
const requesters = ['task', 'gang', 'limited', 'false', 'blocked', 'lapsing', 'greedy'] as const

function drawOvertaking(draw: Random, cluster: Plan): OffersPlan {
  const kind = pick(draw, requesters)
  const chaosMs = 3 * workMs
  const hasStayers = kind === 'blocked' || kind === 'lapsing'
  const agents = [0, 1, 2].map((index) => drawAgent(draw, index, hasStayers ? [4] : [4, 6]))
  const flood = drawFramework(draw, 'flooding', 0, [small])
  const habit =
    kind === 'gang'
      ? 'gathering'
      : kind === 'false'
        ? pick<Habit>(draw, ['declining', 'holding'])
        : 'working'
  const requester: FrameworkPlan = {
    ...drawFramework(draw, habit, 1, []),
    hasNeeds: true,
    startMs: 15_000 + draw.int(5000),
    sizes: [{ ...small, cpus: hasStayers ? 4 : 2 + draw.int(3) }],
    jobTasks: kind === 'gang' ? 2 : 1,
    // The flood must wait while the limit gathers. O2 allows that only beside a framework that thinks.
    ...(kind === 'limited' && { role: flood.role, thinkMs: pick(draw, [300, 3000]) }),
    ...(kind === 'greedy' && { jobTasks: 100, runMs: chaosMs }),
  }
  // Each needs the same port, so they run on different agents.
  const stayer: FrameworkPlan = {
    ...drawFramework(draw, 'working', 2, [withPort]),
    role: 'stayers',
    hasNeeds: true,
    thinkMs: 0,
    runMs: chaosMs,
    ...(kind === 'blocked'
      ? { jobTasks: agents.length, startMs: 0 }
      : { jobTasks: agents.length - 1, startMs: requester.startMs + 500 }),
  }
  return {
    cluster: { ...cluster, agents, faults: [], chaosMs },
    frameworks: [flood, requester, ...(hasStayers ? [stayer] : [])],
    guarantees: new Map(kind === 'limited' ? [[flood.role, 2]] : []),
  }
}

function drawCrowd(seed: string): OffersPlan {
  const draw = stream(seed, 'offers')
  const isFlooded = draw.int(4) === 0
  const agents = Array.from({ length: isFlooded ? 2 : 1 + draw.int(4) }, (_, index) =>
    drawAgent(draw, index, isFlooded ? [4, 6] : [4, 4, 8]),
  )
  const times = (habit: Habit, counts: number[]) => Array<Habit>(pick(draw, counts)).fill(habit)
  const habits = [
    ...times('working', isFlooded ? [1] : [1, 2, 3]),
    ...times('gathering', [0, 1]),
    ...times('flooding', isFlooded ? [1, 2] : [0]),
    ...times('holding', [0, 1, 1, 2]),
    ...times('declining', [0, 0, 0, 1, 2, 8]),
  ]
  // A flood of small tasks may keep a larger one waiting for ever, unless that is requested.
  const sizes = isFlooded ? [small] : mixed
  const frameworks = habits.map((habit, index) => drawFramework(draw, habit, index, sizes))
  const faults = frameworks
    .filter(({ habit }) => habit !== 'holding' && draw.int(6) === 0)
    .map(({ name, startMs }): Fault => {
      const at = startMs + 1000 + draw.int(workMs / 2)
      return { type: 'pause', node: name, at, forMs: pick(draw, [2000, 10_000, 60_000]) }
    })
  const cluster: Plan = {
    seed,
    // The master's defaults: no time-out returns an offer before a rule is broken.
    pace: 'real',
    masters: ['master-1'],
    leaseMs: 30_000,
    allocationMs: 1000,
    agents,
    frameworks: [],
    weather: { ...calmWeather, latencyMs: pick(draw, [0.2, 2, 10]) },
    ioMs: drawHealthyIoMs(seed),
    pendingBytesMax: 2 ** 26,
    chaosMs: isFlooded ? 2 * workMs : workMs,
    faults,
    orders: [],
    lost: [],
  }
  const guaranteed = roles.slice(0, pick(draw, [0, 0, 1, 2]))
  const guarantees = new Map(guaranteed.map((role) => [role, 2]))
  const floods = frameworks.filter(({ habit }) => habit === 'flooding')
  const weights = new Map(floods.slice(1).map(({ role }) => [role, pick(draw, [1, 3, 3])]))
  const thinker = floods.length > 1 && draw.int(2) === 0 ? floods[0] : undefined
  // What frozen frameworks waste shows only after minutes.
  const isLong =
    floods.length === 1 &&
    habits.includes('holding') &&
    guaranteed.length === 0 &&
    draw.int(2) === 0
  return {
    cluster: isLong ? { ...cluster, chaosMs: 5 * workMs } : cluster,
    frameworks: frameworks.map((each) => (each === thinker ? { ...each, thinkMs: 3000 } : each)),
    guarantees,
    weights,
  }
}

function drawAgent(draw: Random, index: number, cpus: readonly number[]): AgentPlan {
  return {
    name: `agent-${index + 1}`,
    cpus: pick(draw, cpus),
    mem: 2048,
    gpus: index === 0 ? 1 + draw.int(2) : 0,
    offsetMs: 0,
    speed: 1,
  }
}

function drawFramework(
  draw: Random,
  habit: Habit,
  index: number,
  sizes: readonly Size[],
): FrameworkPlan {
  const hasJobs = withJobs.includes(habit)
  return {
    name: `${habit}-${index + 1}`,
    habit,
    role: habit === 'flooding' ? `flood-${index + 1}` : pick(draw, roles),
    hasNeeds: draw.int(hasJobs || habit === 'flooding' ? 2 : 4) === 0,
    thinkMs: hasJobs ? pick(draw, [0, 0, 0, 300, 3000, 15_000]) : 0,
    refuseSeconds: pick(draw, [0, 1, 5, 5]),
    ignoresRescinds: habit === 'working' && draw.int(3) === 0,
    offerCacheSize: pick(draw, [0, 1000]),
    startMs: draw.int(hasJobs ? 6000 : 2000),
    sizes: habit === 'gathering' ? [small] : sizes,
  }
}
