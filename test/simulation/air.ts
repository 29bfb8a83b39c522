/**
 * The network between the hosts: how long messages take, and which are lost, duplicated or
 * reordered.
 */
import { stream } from '../../src/adapters/index.ts'
import type { Fault, Passing } from '../../src/adapters/memory/faults.ts'
import type { MemoryBroker } from '../../src/adapters/memory/memory-broker.ts'
import type { Clock, Random } from '../../src/runtime/ports.ts'
import { healthyIoMs } from './io-time.ts'
import type { Plan, Way } from './plan.ts'

/** Owner of the operators' connection. */
export const operatorsHost = 'operators'

/** Maximum delay of the second copy of a message. */
export const copyMsMax = 60_000
const copyMs = [1, 20_000, copyMsMax]

/**
 * Maximum time for which an executor's messages are held, ms. Longer than the executor waits for an
 * answer.
 */
const heldMsMax = 20_000

/** Messages between some hosts are held until then. */
interface Jam {
  readonly from: ReadonlySet<string>
  readonly to: ReadonlySet<string>
  readonly untilMs: number
}

/** Delays and losses of messages. Each direction draws from its own random stream. */
export class Air {
  isBad = false
  /** Holds single messages until the time that it returns. Unlike a jam, this spares the sender's next life. */
  holder: ((from: string, to: string) => number) | undefined
  readonly #plan: Plan
  readonly #clock: Clock
  readonly #latencies: Draws
  readonly #flips: Draws
  readonly #holds: Draws
  /** Monotonic times until which messages from a host, to a host, and all messages are held. */
  readonly #cloggedOut = new Map<string, number>()
  readonly #cloggedIn = new Map<string, number>()
  #frozenUntil = 0
  #jams: readonly Jam[] = []
  /** Delayed or changed messages. */
  #hits = 0
  readonly #rules: Fault[] = []

  constructor(plan: Plan, clock: Clock) {
    this.#plan = plan
    this.#clock = clock
    this.#latencies = new Draws(plan.seed, 'latency')
    this.#flips = new Draws(plan.seed, 'flip')
    this.#holds = new Draws(plan.seed, 'hold')
  }

  /** The longest step of a call to a port at this moment, ms. Undefined if calls take no time. */
  get ioMs(): (() => number) | undefined {
    const { ioMs } = this.#plan
    if (!ioMs) return undefined
    return () => (this.isBad ? ioMs : Math.min(ioMs, healthyIoMs))
  }

  /** Number of messages that the weather has lost, duplicated, reordered, held or changed. */
  get harmed(): number {
    return this.#rules.reduce((sum, { hits }) => sum + hits, this.#hits)
  }

  /**
   * Holds the messages that a host sends, receives, or both for a while. They then arrive in order.
   */
  clog(node: string, forMs: number, way: Way): void {
    const until = this.#clock.monotonic() + forMs
    const hold = (held: Map<string, number>) => held.set(node, Math.max(until, held.get(node) ?? 0))
    if (way !== 'in') hold(this.#cloggedOut)
    if (way !== 'out') hold(this.#cloggedIn)
  }

  /** The same for all hosts: the broker's process is paused. */
  freeze(forMs: number): void {
    this.#frozenUntil = Math.max(this.#frozenUntil, this.#clock.monotonic() + forMs)
  }

  /** The same for messages from some hosts to others. */
  jam(from: readonly string[], to: readonly string[], forMs: number): void {
    const nowMs = this.#clock.monotonic()
    const jam = { from: new Set(from), to: new Set(to), untilMs: nowMs + forMs }
    this.#jams = [...this.#jams.filter(({ untilMs }) => untilMs > nowMs), jam]
  }

  latencyMs(from: string, to: string): number {
    const { latencyMs, tail } = this.#plan.weather
    const draw = this.#latencies.of(from, to)
    const isLate = this.isBad && draw.next() < tail
    if (isLate) this.#hits++
    const usualMs = isLate ? 2000 * draw.next() : latencyMs * (0.5 + draw.next())
    return Math.max(0, this.#heldUntil(from, to) - this.#clock.monotonic()) + usualMs
  }

  #heldUntil(from: string, to: string): number {
    const out = this.#cloggedOut.get(from) ?? 0
    let untilMs = Math.max(this.#frozenUntil, out, this.#cloggedIn.get(to) ?? 0)
    if (this.isBad) untilMs = Math.max(untilMs, this.holder?.(from, to) ?? 0)
    for (const jam of this.#jams)
      if (jam.untilMs > untilMs && jam.from.has(from) && jam.to.has(to)) untilMs = jam.untilMs
    return untilMs
  }

  /**
   * How long messages of an executor are held, beginning with SUBSCRIBE, while it still receives.
   * Messages from a host to itself are not disturbed otherwise.
   */
  heldMs(host: string): number {
    const { held = 0 } = this.#plan.weather
    if (!this.isBad || held === 0) return 0
    const draw = this.#holds.of(host, host)
    if (draw.next() >= held) return 0
    this.#hits++
    return draw.int(heldMsMax)
  }

  disturb(broker: MemoryBroker): void {
    const { drop, duplicate, reorder } = this.#plan.weather
    const strikes = (what: string, rate: number) => {
      const draws = new Draws(this.#plan.seed, what)
      return ({ from, to = '' }: { from: string; to?: string }) =>
        from !== to && draws.of(from, to).next() < rate
    }
    const rules = this.#rules
    if (drop > 0) rules.push(broker.drop(strikes('drop', drop)))
    if (duplicate > 0) {
      for (const afterMs of copyMs) {
        const twice = strikes(`duplicate ${afterMs}`, duplicate / copyMs.length)
        rules.push(broker.duplicate((passing) => twice(passing) && mayComeTwice(passing), afterMs))
      }
    }
    // Messages of one client on one subject stay in order, because NATS guarantees it and clients
    // rely on it. Frames between nodes are numbered, so anything may happen to them.
    const between = strikes('reorder', reorder)
    const isBetween = (passing: Passing) =>
      passing.subject.startsWith('meseta.pid.') && between(passing)
    if (reorder > 0) rules.push(broker.delay(isBetween, 50))
  }

  /**
   * What a host receives of a message that may have been changed on its way. Frames between nodes
   * detect that; for other documents it is up to the connection.
   */
  arrived(to: string, subject: string, data: Uint8Array): Uint8Array {
    const { flip } = this.#plan.weather
    if (!this.isBad || flip === 0 || !subject.startsWith('meseta.pid.')) return data
    const draw = this.#flips.of('*', to)
    if (draw.next() >= flip) return data
    this.#hits++
    const changed = new Uint8Array(data)
    const at = draw.int(changed.length)
    changed[at] = (changed[at] ?? 0) ^ (1 << draw.int(8))
    return changed
  }
}

/**
 * The random streams for one kind of decision, by sender and receiver. Drawn from at each message.
 */
class Draws {
  readonly #seed: string
  readonly #what: string
  readonly #streams = new Map<string, Map<string, Random>>()

  constructor(seed: string, what: string) {
    this.#seed = seed
    this.#what = what
  }

  of(from: string, to: string): Random {
    return this.#streams.get(from)?.get(to) ?? this.#begin(from, to)
  }

  #begin(from: string, to: string): Random {
    const begun = stream(this.#seed, 'net', this.#what, from, to)
    const known = this.#streams.get(from)
    if (known === undefined) this.#streams.set(from, new Map([[to, begun]]))
    else known.set(to, begun)
    return begun
  }
}

/**
 * Some messages are never duplicated: a copy of SUBSCRIBE would be another instance that takes
 * over, and operators decide things once. NATS makes no copies.
 */
function mayComeTwice({ from, data }: Passing): boolean {
  if (from === operatorsHost) return false
  return !Buffer.from(data.buffer, data.byteOffset, data.byteLength).includes('SUBSCRIBE')
}
