/**
 * The events of a run as data: the cluster, a list of timed faults, and the actions of operators. A
 * seed determines a plan (`draw.ts`), and a run follows it. So a failing plan can be reduced and
 * kept (`plans/`), and stays valid when the meaning of its seed changes.
 */

import type { Pace } from './pace.ts'

/** How a framework behaves. */
export const habits = [
  'steady',
  'bursty',
  'greedy',
  'hoarding',
  'slow',
  'keeping',
  'executing',
  'failing over',
  'churning',
  'hostile',
] as const
/** Plans are drawn from these. Frameworks that are `requesting` say what they need (world-long.test.ts). */
export type Habit = (typeof habits)[number] | 'requesting' | PreemptionHabit

/**
 * For worlds with preemption. `waiting` keeps its requests true, `ganging` also launches its tasks in
 * threes or not at all, and `storing` gives each task a persistent volume.
 */
type PreemptionHabit = 'waiting' | 'ganging' | 'storing'

export interface FrameworkPlan {
  readonly name: string
  readonly habit: Habit
  readonly role: string
  /** Total number of tasks, and the interval at which it wants more, ms. */
  readonly tasks: number
  readonly everyMs: number
  /** Longest run time of a task, ms. */
  readonly runMsMax: number
  /** Fraction of its tasks that it kills early. */
  readonly killed: number
  /** Shortest run time of a task, and the time before it wants the first, ms. Default 0. */
  readonly runMsMin?: number
  readonly startMs?: number
  /** It launches a task's id again as soon as it has acknowledged the end. */
  readonly reusesIds?: boolean
  /** For compact offers. Default 0: it gets whole ones. */
  readonly offerCacheSize?: number
  /** Of each task, if its habit is to launch equal ones. */
  readonly size?: { readonly cpus: number; readonly mem: number }
}

export interface AgentPlan {
  readonly name: string
  readonly cpus: number
  readonly mem: number
  readonly gpus?: number
  /** Offset of its wall clock, ms. */
  readonly offsetMs: number
  /** Speed of its clock, 1 = exact. Within the tolerance of the leases. */
  readonly speed: number
}

/** Constant disturbances of messages and disks during the chaos. Rates are fractions of 1. */
export interface Weather {
  /** Maximum normal delay of a message between two hosts, ms. */
  readonly latencyMs: number
  /** Fraction of messages that take up to 2 s, which also delays those after them. */
  readonly tail: number
  readonly drop: number
  readonly duplicate: number
  readonly reorder: number
  /** Fraction of messages between nodes in which one bit is flipped. */
  readonly flip: number
  /**
   * Fraction of executors' SUBSCRIBE calls that are held, together with everything sent after them.
   */
  readonly held?: number
  /** Maximum normal duration of a write to a store, ms. */
  readonly commitMs: number
  /** Maximum normal duration of a disk call, ms. */
  readonly diskMs: number
}

export const calmWeather: Weather = {
  latencyMs: 1,
  commitMs: 5,
  diskMs: 5,
  tail: 0,
  drop: 0,
  duplicate: 0,
  reorder: 0,
  flip: 0,
}

/**
 * Faults that strike one host:
 *
 * - `kill`: its program dies; `crash`: its power fails; `loop`: its program dies again and again.
 * - `pause`: its program stands still; `slow`: each of its turns takes long; `jump`: its wall clock is set.
 * - `isolate`: its messages are lost; `clog`: they are held, or only those that it sends (`out`) or only
 *   those that it gets (`in`), and come in order; `disconnect`: the broker refuses it.
 * - `storage`: a write to its store fails, or a read; `full`: no write finds room; `stall`: writes do not
 * return.
 * - `corrupt`: a bit of its store is flipped; `stale`: a value is read as it was before, once.
 * - `wipe`: it comes back on an empty disk; `restore`: after so long, on the copy that was made of it.
 * - `signal`: one of its tasks is killed.
 */
export const hostFaults = [
  'kill',
  'crash',
  'loop',
  'pause',
  'slow',
  'jump',
  'isolate',
  'clog',
  'disconnect',
  'storage',
  'full',
  'stall',
  'corrupt',
  'stale',
  'wipe',
  'restore',
  'signal',
] as const
export type HostFault = (typeof hostFaults)[number]

/** Instead of a host's name: the leader at that moment. */
export const theLeader = 'leader'

/** The direction of a clog. */
export type Way = 'out' | 'in' | 'both'

/**
 * Faults of the whole network: `cut` takes the way from some hosts to others, and with `flapMs` gives it
 * back and takes it again all the time; `jam` holds what is said there, and lets it come in order; `broker`:
 * it is gone; `freeze`: it stands still, and loses nothing.
 * Where it is a cluster of three, `route`: two of them have lost each other, and those at one do not see who
 * is at the other; `server`: one is gone, and its clients go to the others.
 */
export const networkFaults = ['cut', 'jam', 'broker', 'freeze', 'route', 'server'] as const

/** One fault. `at` counts from the start of the chaos, `forMs` is its duration. */
export type Fault = { readonly at: number; readonly forMs: number } & (
  | { readonly type: HostFault; readonly node: string; readonly way?: Way }
  | {
      readonly type: 'cut'
      readonly from: readonly string[]
      readonly to: readonly string[]
      readonly flapMs?: number
    }
  | { readonly type: 'broker' | 'freeze' }
  | {
      readonly type: 'jam' | 'route'
      readonly from: readonly string[]
      readonly to: readonly string[]
    }
  | { readonly type: 'server'; readonly clients: readonly string[] }
  /** An operator removes this master, or adds it if it is not a member, and gives up after `forMs`. */
  | { readonly type: 'members'; readonly node: string }
  /** The actor with this id throws, and its supervisor restarts it. Only kept plans have this fault. */
  | { readonly type: 'throw'; readonly node: string; readonly actor: string }
)

/**
 * An operator's action at a given time of the chaos. `lost`: the host was destroyed, its agent is
 * marked gone, and another machine takes over its name after `forMs`. `gone`: a live agent is
 * marked gone.
 */
export const orderTypes = [
  'reserve',
  'unreserve',
  'quota',
  'weight',
  'drain',
  'deactivate',
  'reactivate',
  'gone',
  'lost',
  'maintain',
  'look',
] as const
type OrderType = (typeof orderTypes)[number]

export interface Order {
  readonly at: number
  readonly forMs: number
  readonly type: OrderType
  /** Host of the agent in question. */
  readonly agent: string
  readonly role: string
  /** Number of cpus, or a weight. */
  readonly amount: number
}

/** What replicas tell each other: the next members, a higher promise, or further entries. */
export type NewsKind = 'members' | 'promises' | 'entries'

/** The faults of `news.ts`. */
export interface NewsPlan {
  readonly kind: NewsKind
  /** Fraction of the replicas that are cut off from it for a while. The others only get it late. */
  readonly lost: number
  /** Fraction of the replicas that lose their disk when they have heard it. */
  readonly forgotten: number
}

export interface Plan {
  readonly seed: string
  readonly pace: Pace
  /** Nodes of masters. */
  readonly masters: readonly string[]
  /** If members change: the first ones. The other masters wait to be added. */
  readonly first?: readonly string[]
  /** The masters' hosts run only the registers and their log, under these faults too. */
  readonly logOnly?: {
    readonly clients: number
    readonly news: NewsPlan
    readonly lingerMs?: number
  }
  readonly leaseMs: number
  readonly allocationMs: number
  /** Whether the masters never lend an offer, as in Mesos. */
  readonly exclusiveOffers?: boolean
  /** Absent: the master's default. */
  readonly nominationTimeoutMs?: number
  /** Absent: it is off. */
  readonly preemption?: {
    readonly mode: 'guarantees' | 'shares'
    readonly graceMs: number
    /** A time at which nothing has failed or ended yet, and everybody must have what they are owed, ms. */
    readonly settledMs?: number
  }
  readonly agents: readonly AgentPlan[]
  readonly frameworks: readonly FrameworkPlan[]
  readonly weather: Weather
  /**
   * The longest step of a call to a port during the chaos, ms. With it, the registers also follow
   * and truncate their log. Absent or 0: only the weather delays calls.
   */
  readonly ioMs?: number
  /** Whether masters have as many connections as real ones, or only one. */
  readonly lanes?: boolean
  /** Maximum number of bytes waiting in each direction of a connection to the broker. */
  readonly pendingBytesMax: number
  /** Length of the chaos, ms. */
  readonly chaosMs: number
  readonly faults: readonly Fault[]
  readonly orders: readonly Order[]
  /** Masters and agents that are isolated for ever after the chaos. The others are the core. */
  readonly lost: readonly string[]
}

/** The masters that start the logs. A reduced plan may lack some or all of those that it names. */
export function firstMembersOf({ first, masters }: Plan): readonly string[] {
  const members = masters.filter((name) => first?.includes(name))
  return members.length > 0 ? members : masters
}

/** Names of all hosts in a plan, masters first. */
export function hostsOf({ masters, agents, frameworks }: Hosts): string[] {
  return [...masters, ...[...agents, ...frameworks].map(({ name }) => name)]
}
export type Hosts = Pick<Plan, 'masters' | 'agents' | 'frameworks'>
