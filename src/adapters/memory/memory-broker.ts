/**
 * The transport port in memory: a broker with the semantics of NATS, on the clock port, with faults
 * on request. Like NATS, it delivers at most once, in order for each publisher but not across a
 * reconnect. It supports queue groups, no-responders errors and a maximum payload, and disconnects
 * slow consumers. Every receiver gets its own copy of the bytes.
 *
 * It also carries a whole cluster in one process where no broker is available.
 */

import {
  type Clock,
  type Connection,
  type Delivery,
  type Random,
  type Transport,
  TransportError,
} from '../../runtime/ports.ts'
import { type Fault, Faults, type Passing, type PassingFilter } from './faults.ts'
import {
  type BrokerSide,
  type Command,
  type Interest,
  MemoryConnection,
} from './memory-connection.ts'
import { SubjectTree, subjectMatches } from './subject-tree.ts'
import { Timing } from './timing.ts'

export interface MemoryBrokerOptions {
  readonly clock: Clock
  /** Chooses a member of a queue group. Absent: evenly, and the same in each run. */
  readonly random?: Random
  /** Maximum size of a payload, bytes. Default 1 MiB. */
  readonly maxPayload?: number
  /** Maximum number of bytes waiting in each direction of a connection. Default 64 MiB. */
  readonly pendingBytesMax?: number
  /** Time until a disconnected slow consumer returns, ms. Default 250. */
  readonly reconnectWaitMs?: number
  /** How often refused subscriptions are retried, ms. Default 5,000. */
  readonly resubscribeMs?: number
  /**
   * The latency between two owners. It may vary, but messages stay in order. Default 0: they arrive
   * in the next deferred turn.
   */
  readonly latencyMs?: (from: string, to: string) => number
}

/** Number of messages since the start. */
export interface MemoryBrokerStats {
  /** Accepted from publishers. */
  readonly published: number
  /** Delivered to receivers, counting each copy. */
  readonly delivered: number
  /** Lost by a fault. */
  readonly dropped: number
  /** Requests answered with "no responders". */
  readonly unanswerable: number
}

/** The operations of an owner that the broker denies. */
export interface Denial {
  readonly owner: string
  readonly operation: 'publish' | 'subscribe'
  /** Subjects, wildcards allowed. For `subscribe` it must match the subscription's own pattern. */
  readonly subject: string
}

/**
 * An in-memory network. An *owner* is the name under which a transport was taken: usually a node. All
 * faults aim at owners.
 *
 * @example
 * const broker = memoryBroker({ clock })
 * const connection = await broker.transport('agent-1').connect({ name: 'agent-1' })
 * broker.drop(({ subject }) => subjectMatches('meseta.pid.*.registrar', subject))
 */
export interface MemoryBroker
  extends Pick<Faults, 'drop' | 'delay' | 'duplicate' | 'partition' | 'isolate'> {
  /**
   * @param login a name to log in with, like a user with a separate account
   * @param timing of the way to the broker, for connecting, subscribing and flushing
   */
  transport(owner: string, login?: string, timing?: Timing): Transport
  /** The tags of logins by their names, which receivers get as `callerTags`. */
  readonly tags: Map<string, readonly string[]>
  /**
   * Breaks the route between two brokers of a cluster: owners connected to one do not see the
   * subscriptions at the other, and vice versa.
   */
  sever(some: readonly string[], others: readonly string[]): Fault
  /** Ends all message faults, denials and broken routes. Disconnected owners stay disconnected. */
  heal(): void
  /**
   * Denies matching operations, and reports this to the owner (status `denied`). Removes existing
   * subscriptions that match.
   */
  deny(denial: Denial): Fault
  /** Cuts the owner's connections, and refuses new ones. Without a name, everybody's. */
  disconnect(owner?: string): void
  /** Undoes `disconnect`. */
  reconnect(owner?: string): void
  /** Resolves with the next matching message that the broker receives, before any fault applies. */
  expect(filter: PassingFilter): Promise<Passing>
  stats(): MemoryBrokerStats
}

interface LostRoute {
  readonly ends: readonly [ReadonlySet<string>, ReadonlySet<string>]
  hits: number
}

const noData = new Uint8Array(0)

/** Starts an empty network. */
export function memoryBroker(options: MemoryBrokerOptions): MemoryBroker {
  return new Broker(options)
}

class Broker extends Faults implements MemoryBroker, BrokerSide {
  readonly clock: Clock
  readonly maxPayload: number
  readonly pendingBytesMax: number
  readonly resubscribeMs: number
  readonly tags = new Map<string, readonly string[]>()
  readonly #options: MemoryBrokerOptions
  readonly #denials = new Set<Denial & { hits: number }>()
  readonly #lostRoutes = new Set<LostRoute>()
  readonly #expectations = new Set<{ filter: PassingFilter; resolve: (found: Passing) => void }>()
  readonly #connections = new Set<MemoryConnection>()
  readonly #interests = new SubjectTree<Interest>()
  readonly #away = new Set<string>()
  #allAway = false
  /** Counts choices among members of queue groups. */
  #turn = 0
  readonly #stats = { published: 0, delivered: 0, dropped: 0, unanswerable: 0 }

  constructor(options: MemoryBrokerOptions) {
    super()
    this.#options = options
    this.clock = options.clock
    this.maxPayload = options.maxPayload ?? 1_048_576
    this.pendingBytesMax = options.pendingBytesMax ?? 64 * 1_048_576
    this.resubscribeMs = options.resubscribeMs ?? 5_000
  }

  transport(owner: string, login?: string, timing = new Timing(this.clock)): Transport {
    return {
      connect: async (): Promise<Connection> => {
        if (timing.takesTime) await timing.step()
        if (this.#isAway(owner)) {
          throw new TransportError(
            'CONNECT_FAILED',
            `${owner} is cut off from the in-memory broker`,
          )
        }
        const connection = new MemoryConnection(owner, this, timing, login)
        this.#connections.add(connection)
        return connection
      },
    }
  }

  sever(some: readonly string[], others: readonly string[]): Fault {
    const ends = [new Set(some), new Set(others)] as const
    const route = { ends, hits: 0, remove: () => this.#lostRoutes.delete(route) }
    this.#lostRoutes.add(route)
    return route
  }

  heal(): void {
    this.clear()
    this.#denials.clear()
    this.#lostRoutes.clear()
  }

  deny(denial: Denial): Fault {
    const rule = { ...denial, hits: 0, remove: () => this.#denials.delete(rule) }
    this.#denials.add(rule)
    if (denial.operation === 'subscribe') this.#takeAwayDenied()
    return rule
  }

  disconnect(owner?: string): void {
    if (owner === undefined) this.#allAway = true
    else this.#away.add(owner)
    for (const connection of this.#connections) {
      if (this.#isAway(connection.owner)) this.#cut(connection)
    }
  }

  reconnect(owner?: string): void {
    if (owner === undefined) this.#allAway = false
    else this.#away.delete(owner)
    for (const connection of this.#connections) this.#restore(connection)
  }

  expect(filter: PassingFilter): Promise<Passing> {
    return new Promise((resolve) => this.#expectations.add({ filter, resolve }))
  }

  stats(): MemoryBrokerStats {
    return { ...this.#stats }
  }

  accept(from: MemoryConnection, command: Command): void {
    if (command.type === 'publish') this.#publish(from, command)
    else if (command.type === 'unsubscribe') this.#forget(command.interest)
    else if (this.#denied(from, 'subscribe', command.interest.subject)) {
      from.denySubscription(command.interest)
    } else {
      command.interest.refused = false
      this.#interests.add(command.interest.subject, command.interest)
    }
  }

  slowConsumer(connection: MemoryConnection): void {
    this.#cut(connection, 'slow consumer: the broker cut the connection')
    this.clock.setTimeout(() => this.#restore(connection), this.#options.reconnectWaitMs ?? 250)
  }

  closed(connection: MemoryConnection): void {
    this.#connections.delete(connection)
    for (const interest of connection.interests) this.#forget(interest)
  }

  #publish(from: MemoryConnection, message: Command & { type: 'publish' }): void {
    const { subject, reply, data } = message
    if (this.#denied(from, 'publish', subject)) {
      from.denyPublication(subject)
      return
    }
    this.#stats.published++
    this.#meetExpectations({ from: from.owner, subject, reply, data })
    const receivers = this.#receivers(subject, from.owner)
    for (const receiver of receivers) this.#route(from, receiver, message)
    if (receivers.length === 0 && reply !== undefined) this.#answerNoResponders(from, reply)
  }

  /** Every subscription outside of queue groups, and one from each group. */
  #receivers(subject: string, from: string): readonly Interest[] {
    const receivers: Interest[] = []
    const queued: Interest[] = []
    for (const interest of this.#interests.match(subject)) {
      if (this.#isBeyond(from, interest.connection.owner)) continue
      if (interest.queue === undefined) receivers.push(interest)
      else queued.push(interest)
    }
    // As in NATS, equal names on different patterns are different groups.
    const groups = Map.groupBy(queued, ({ subject, queue }) => `${subject} ${queue}`)
    for (const members of groups.values()) receivers.push(members[this.#choose(members.length)]!)
    return receivers
  }

  /** Whether the route between them is broken. */
  #isBeyond(from: string, to: string): boolean {
    for (const route of this.#lostRoutes) {
      const [one, other] = route.ends
      if (!((one.has(from) && other.has(to)) || (other.has(from) && one.has(to)))) continue
      route.hits++
      return true
    }
    return false
  }

  #choose(count: number): number {
    const { random } = this.#options
    if (random) return random.int(count)
    // Multiples of the golden ratio spread evenly, however several groups share the counter.
    return Math.floor(((this.#turn++ * 0.618_033_988_75) % 1) * count)
  }

  #route(from: MemoryConnection, to: Interest, message: Command & { type: 'publish' }): void {
    const { subject, reply, data } = message
    const target = to.connection
    const passing: Passing = { from: from.owner, to: target.owner, subject, reply, data }
    const copies = this.deliveryDelays(passing)
    if (copies.length === 0) this.#stats.dropped++
    for (const astrayMs of copies) {
      this.#stats.delivered++
      const { login: caller } = from
      const copy = new Uint8Array(data)
      const callerTags = caller === undefined ? undefined : this.tags.get(caller)
      const delivery: Delivery = {
        subject,
        reply,
        caller,
        callerTags,
        data: copy,
        noResponders: false,
      }
      target.deliver(from, to, delivery, this.#latency(from, target), astrayMs)
    }
  }

  /**
   * Notifies the publisher, if it listens for the reply, at one of its subscriptions, like NATS.
   */
  #answerNoResponders(from: MemoryConnection, reply: string): void {
    for (const interest of from.interests) {
      if (!subjectMatches(interest.subject, reply)) continue
      this.#stats.unanswerable++
      const delivery: Delivery = { subject: reply, data: noData, noResponders: true }
      from.deliver(from, interest, delivery, this.#latency(from, from), 0)
      return
    }
  }

  #latency(from: MemoryConnection, to: MemoryConnection): number {
    return this.#options.latencyMs?.(from.owner, to.owner) ?? 0
  }

  #meetExpectations(passing: Passing): void {
    for (const expectation of this.#expectations) {
      if (!expectation.filter(passing)) continue
      this.#expectations.delete(expectation)
      expectation.resolve({ ...passing, data: new Uint8Array(passing.data) })
    }
  }

  #denied(from: MemoryConnection, operation: Denial['operation'], subject: string): boolean {
    for (const denial of this.#denials) {
      if (denial.owner !== from.owner || denial.operation !== operation) continue
      if (!subjectMatches(denial.subject, subject)) continue
      denial.hits++
      return true
    }
    return false
  }

  #takeAwayDenied(): void {
    for (const connection of this.#connections) {
      for (const interest of connection.interests) {
        if (interest.refused || !this.#denied(connection, 'subscribe', interest.subject)) continue
        this.#forget(interest)
        connection.denySubscription(interest)
      }
    }
  }

  #forget(interest: Interest): void {
    this.#interests.remove(interest.subject, interest)
  }

  #cut(connection: MemoryConnection, reason?: string): void {
    for (const interest of connection.interests) this.#forget(interest)
    connection.disconnect(reason)
  }

  #restore(connection: MemoryConnection): void {
    if (!this.#isAway(connection.owner)) connection.reconnect()
  }

  #isAway(owner: string): boolean {
    return this.#allAway || this.#away.has(owner)
  }
}
