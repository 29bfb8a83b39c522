/**
 * Faults that follow what the replicas of a log know, instead of the clock. News normally reaches all
 * of them within milliseconds, so faults at independent times almost never meet replicas that disagree.
 *
 * - News is slow: each replica hears it after a delay of its own. Until then, the messages of those who
 *   know are held. If the delay is longer than a request waits, it is cut off from them instead.
 * - News is forgotten: one replica may lose its disk just after it has heard.
 */
import { isMember, membersOf, type ReplicaState, timing } from '../../actors/log/replica/state.ts'
import { stream } from '../../src/adapters/index.ts'
import type { Random } from '../../src/runtime/ports.ts'
import type { Cluster } from './cluster.ts'
import type { SimulatedHost } from './host.ts'
import { diskOf } from './log-rules.ts'
import type { NewsKind, NewsPlan } from './plan.ts'
import { stateOf } from './views.ts'

/** How much a replica knows. */
const levels: Readonly<Record<NewsKind, (state: ReplicaState) => number>> = {
  members: (state) => membersOf(state).version,
  promises: ({ replica }) => replica.promised,
  entries: ({ replica }) => replica.end,
}

/** What happens to one piece of news on its way to one disk. */
interface Delay {
  readonly untilMs: number
  readonly isLost: boolean
}

/** Longest time from the news to the loss of the disk, ms. */
const lossMsMax = 100

export class News {
  readonly #cluster: Cluster
  readonly #plan: NewsPlan
  readonly #draw: Random
  /** The latest news, and by disk, who has heard it and who must wait. */
  #latest = 0
  readonly #heard = new Set<string>()
  readonly #delays = new Map<string, Delay>()
  #isForgotten = false

  constructor(cluster: Cluster, plan: NewsPlan) {
    this.#cluster = cluster
    this.#plan = plan
    this.#draw = stream(cluster.plan.seed, 'news')
  }

  /** Disturbs the cluster until it heals. */
  begin(): void {
    const { broker, air, clock } = this.#cluster
    broker.drop(({ from, to = '' }) => {
      const delay = this.#delayBetween(from, to) ?? this.#delayBetween(to, from)
      return delay?.isLost === true && delay.untilMs > clock.monotonic()
    })
    air.holder = (from, to) => this.#delayBetween(from, to)?.untilMs ?? 0
  }

  /** Undefined unless a message would bring the news. */
  #delayBetween(from: string, to: string): Delay | undefined {
    const { hosts, masters } = this.#cluster
    const sender = hosts.get(from)
    const receiver = hosts.get(to)
    if (sender === undefined || !this.#knows(sender)) return undefined
    if (receiver === undefined || !masters.includes(receiver)) return undefined
    return this.#knows(receiver) ? undefined : this.#delayFor(receiver)
  }

  /** Whether a host has the latest news. The first time that it has, it may lose its disk. */
  #knows(host: SimulatedHost): boolean {
    const state = replicaOn(host)
    if (state === undefined) return false
    const level = levels[this.#plan.kind](state)
    if (level === 0 || level < this.#latest) return false
    if (level > this.#latest) {
      this.#latest = level
      this.#heard.clear()
      this.#delays.clear()
      this.#isForgotten = false
    } else if (!this.#heard.has(diskOf(host)) && this.#draw.next() < this.#plan.forgotten)
      this.#cluster.clock.setTimeout(() => this.#loseDisk(host), this.#draw.int(lossMsMax))
    this.#heard.add(diskOf(host))
    return true
  }

  #delayFor(host: SimulatedHost): Delay {
    const known = this.#delays.get(diskOf(host))
    if (known !== undefined) return known
    const isLost = this.#draw.next() < this.#plan.lost
    const forMs = (isLost ? 2 * timing.requestMs : 0) + this.#draw.int(timing.requestMs)
    const delay = { untilMs: this.#cluster.clock.monotonic() + forMs, isLost }
    this.#delays.set(diskOf(host), delay)
    return delay
  }

  /** Only while every member votes, whichever members are meant. So the log never lacks two disks. */
  #loseDisk(host: SimulatedHost): void {
    const { masters, air, mark } = this.#cluster
    const states = masters.flatMap((each) => replicaOn(each) ?? [])
    const voters = states.filter((state) => isMember(state) && state.replica.status === 'VOTING')
    const names = voters.map(({ args }) => args.node)
    const members = voters.flatMap((state) => membersOf(state).replicas)
    if (!air.isBad || this.#isForgotten || !names.includes(host.name)) return
    if (!members.every((name) => names.includes(name))) return
    this.#isForgotten = true
    mark('a replica loses its disk after news')
    this.#cluster.trace.note(host.name, 'fault', 'it loses its disk')
    host.wipe()
    host.start()
  }
}

function replicaOn(host: SimulatedHost): ReplicaState | undefined {
  return stateOf<ReplicaState>(host, 'state-log')
}
