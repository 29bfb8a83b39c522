/**
 * A client's end of the in-memory network. It queues commands to the broker and messages from it, and
 * handles each in a turn of the clock port. So `publish` never calls a handler, and the virtual clock
 * decides the order of events.
 */
import {
  type Clock,
  type Connection,
  type ConnectionStatus,
  type Delivery,
  type Subscription,
  type TimerHandle,
  TransportError,
} from '../../runtime/ports.ts'
import { checkPublication, checkSubscription } from '../nats/subject.ts'
import type { Timing } from './timing.ts'

/** A subscription as the broker knows it. */
export interface Interest {
  readonly connection: MemoryConnection
  readonly subject: string
  readonly queue: string | undefined
  readonly handler: (delivery: Delivery) => void
  open: boolean
  /** The broker refused it for lack of permission. It is retried at intervals. */
  refused: boolean
  /** Fires at the next attempt. */
  retry: TimerHandle
}

/** What a client sends to the broker, in order. */
export type Command =
  | {
      readonly type: 'publish'
      readonly subject: string
      readonly data: Uint8Array
      readonly reply: string | undefined
    }
  | { readonly type: 'subscribe' | 'unsubscribe'; readonly interest: Interest }

/** The broker, as its connections see it. */
export interface BrokerSide {
  readonly clock: Clock
  readonly maxPayload: number
  /** Maximum number of bytes waiting in each direction. */
  readonly pendingBytesMax: number
  /** How often a refused subscription is retried. */
  readonly resubscribeMs: number
  accept(from: MemoryConnection, command: Command): void
  /** The connection has too much unsent data. */
  slowConsumer(connection: MemoryConnection): void
  closed(connection: MemoryConnection): void
}

interface Waiting {
  readonly interest: Interest
  readonly delivery: Delivery
}

/** Overhead of a message in a queue, bytes. */
const messageOverhead = 64

export class MemoryConnection implements Connection {
  /** Name of the sender's transport, to which faults refer. */
  readonly owner: string
  /** Passed to receivers as `caller`. */
  readonly login: string | undefined
  readonly interests = new Set<Interest>()
  readonly #broker: BrokerSide
  readonly #timing: Timing
  readonly #listeners: Array<(status: ConnectionStatus) => void> = []
  #state: 'connected' | 'disconnected' | 'closed' = 'connected'
  /** Counts the connections to the broker. Messages of an earlier one are lost. */
  #session = 0
  #outgoing: Command[] = []
  #outgoingBytes = 0
  #overflowing = false
  #incoming: Waiting[] = []
  #incomingBytes = 0
  /** Statuses that still have to reach the listeners. */
  readonly #untold: ConnectionStatus[] = []
  /** Delayed messages by publisher, in order. */
  readonly #lines = new Map<MemoryConnection, { due: number; waiting: Waiting[] }>()

  constructor(owner: string, broker: BrokerSide, timing: Timing, login?: string) {
    this.owner = owner
    this.login = login
    this.#broker = broker
    this.#timing = timing
  }

  get maxPayload(): number {
    return this.#broker.maxPayload
  }

  get connected(): boolean {
    return this.#state === 'connected'
  }

  publish(subject: string, data: Uint8Array, reply?: string): void {
    this.#requireOpen()
    checkPublication(subject, data, reply, this.maxPayload)
    // NATS also loses what is published while the broker is away.
    if (!this.connected || !this.#hasRoom(data.length + messageOverhead)) return
    this.#send({ type: 'publish', subject, data, reply })
  }

  subscribe(subject: string, handler: (delivery: Delivery) => void, queue?: string): Subscription {
    this.#requireOpen()
    checkSubscription(subject, queue)
    const interest: Interest = {
      connection: this,
      subject,
      queue,
      handler,
      open: true,
      refused: false,
      retry: undefined,
    }
    this.interests.add(interest)
    if (this.connected) this.#send({ type: 'subscribe', interest })
    return {
      close: () => {
        if (!interest.open) return
        interest.open = false
        this.interests.delete(interest)
        this.#broker.clock.clearTimeout(interest.retry)
        if (this.connected) this.#send({ type: 'unsubscribe', interest })
      },
    }
  }

  /** Passes everything to the broker. Without a timing, that takes no turn of the clock. */
  async flush(): Promise<void> {
    const session = this.#session
    if (this.#timing.takesTime) await this.#timing.step()
    this.#requireOpen()
    if (!this.connected || session !== this.#session) {
      throw new TransportError(
        'CONNECTION_CLOSED',
        'the connection was lost before the broker confirmed what was published',
      )
    }
    this.#handOver()
    if (this.#timing.takesTime) await this.#timing.step()
    if (this.#untold.length === 0) return
    // Refusals are reported before this resolves, but not during the call.
    await undefined
    while (this.#untold.length > 0) this.#tell()
  }

  onStatus(listener: (status: ConnectionStatus) => void): void {
    this.#listeners.push(listener)
  }

  pendingBytes(): number {
    return this.#outgoingBytes
  }

  async close(): Promise<void> {
    if (this.#state === 'closed') return
    if (this.connected) this.#handOver()
    this.#state = 'closed'
    this.#forgetTraffic()
    this.#broker.closed(this)
    for (const interest of this.interests) interest.open = false
    this.interests.clear()
    this.#emit({ type: 'closed' })
    if (this.#timing.takesTime) await this.#timing.step()
  }

  /** The broker is gone, or has closed this connection. */
  disconnect(reason?: string): void {
    if (!this.connected) return
    this.#state = 'disconnected'
    const unsaid = this.#outgoing
    this.#forgetTraffic()
    for (const command of unsaid) {
      if (command.type === 'unsubscribe') this.#broker.accept(this, command)
    }
    if (reason !== undefined) this.#emitLater({ type: 'lost', reason })
    this.#emitLater({ type: 'disconnected' })
  }

  /** The broker is back, without its subscriptions. */
  reconnect(): void {
    if (this.#state !== 'disconnected') return
    this.#state = 'connected'
    this.#overflowing = false
    for (const interest of this.interests) this.#send({ type: 'subscribe', interest })
    this.#emitLater({ type: 'reconnected' })
  }

  /** The broker denied a publication. */
  denyPublication(subject: string): void {
    this.#emitLater({ type: 'denied', operation: 'publish', subject })
  }

  /** The broker denied a subscription. This is reported once, and retried until it succeeds. */
  denySubscription(interest: Interest): void {
    const { subject } = interest
    if (!interest.refused) this.#emitLater({ type: 'denied', operation: 'subscribe', subject })
    interest.refused = true
    const { clock, resubscribeMs } = this.#broker
    clock.clearTimeout(interest.retry)
    const again = () => this.#send({ type: 'subscribe', interest })
    interest.retry = clock.setTimeout(again, resubscribeMs)
  }

  /**
   * Receives a message from the broker. Messages from one publisher with `latencyMs` stay in order.
   * `astrayMs` above 0 delays a message beyond that, out of order.
   */
  deliver(
    from: MemoryConnection,
    interest: Interest,
    delivery: Delivery,
    latencyMs: number,
    astrayMs: number,
  ): void {
    // An earlier receiver of the same message may have closed this connection.
    if (!this.connected) return
    const waiting: Waiting = { interest, delivery }
    this.#incomingBytes += delivery.data.length + messageOverhead
    if (this.#incomingBytes > this.#broker.pendingBytesMax) {
      this.#broker.slowConsumer(this)
      return
    }
    if (astrayMs > 0) {
      const turnMs = Math.max(latencyMs, this.#lineMs(from))
      this.#after(turnMs + astrayMs, () => this.#arrive(waiting))
    } else if (latencyMs > 0 || this.#lines.has(from)) this.#queueInLine(from, waiting, latencyMs)
    else this.#arrive(waiting)
  }

  /** Remaining delay of the last message from there. */
  #lineMs(from: MemoryConnection): number {
    return (this.#lines.get(from)?.due ?? 0) - this.#broker.clock.monotonic()
  }

  #queueInLine(from: MemoryConnection, waiting: Waiting, latencyMs: number): void {
    const now = this.#broker.clock.monotonic()
    const line = this.#lines.get(from) ?? { due: now, waiting: [] }
    this.#lines.set(from, line)
    line.due = Math.max(line.due, now + latencyMs)
    line.waiting.push(waiting)
    this.#after(line.due - now, () => {
      // Whichever timer fires first, the first message in the queue is delivered first.
      const head = line.waiting.shift()
      if (line.waiting.length === 0) this.#lines.delete(from)
      if (head) this.#arrive(head)
    })
  }

  #arrive(waiting: Waiting): void {
    if (this.#incoming.length === 0) this.#deferInSession(() => this.#handleIncoming())
    this.#incoming.push(waiting)
  }

  #handleIncoming(): void {
    const batch = this.#incoming
    this.#incoming = []
    const session = this.#session
    for (const { interest, delivery } of batch) {
      // A handler may close the connection, or cause it to be cut.
      if (session !== this.#session) return
      this.#incomingBytes -= delivery.data.length + messageOverhead
      if (!interest.open) continue
      try {
        interest.handler(delivery)
      } catch (error) {
        const message = error instanceof Error ? error.message : String(error)
        this.#emit({ type: 'lost', reason: `handler of ${interest.subject} failed: ${message}` })
      }
    }
  }

  #send(command: Command): void {
    if (this.#outgoing.length === 0) this.#deferInSession(() => this.#transmit())
    this.#outgoing.push(command)
    if (command.type === 'publish') this.#outgoingBytes += command.data.length + messageOverhead
  }

  /**
   * A subscription takes a step to reach the broker, and what follows it waits. The way of other
   * messages is part of the broker's latency.
   */
  #transmit(): void {
    if (!this.#timing.takesTime || !this.#outgoing.some(({ type }) => type === 'subscribe'))
      this.#handOver()
    else void this.#timing.step().then(() => this.#handOver())
  }

  #handOver(): void {
    const commands = this.#outgoing
    this.#outgoing = []
    this.#outgoingBytes = 0
    const session = this.#session
    for (const command of commands) {
      // A cut in the middle loses the rest, but the broker must not keep a subscription that has
      // ended.
      if (session === this.#session || command.type === 'unsubscribe') {
        this.#broker.accept(this, command)
      }
    }
  }

  #hasRoom(bytes: number): boolean {
    if (this.#outgoingBytes + bytes <= this.#broker.pendingBytesMax) {
      this.#overflowing = false
      return true
    }
    if (!this.#overflowing) {
      this.#overflowing = true
      const reason = `${this.#outgoingBytes} bytes wait to be sent: dropping`
      this.#emitLater({ type: 'lost', reason })
    }
    return false
  }

  #forgetTraffic(): void {
    this.#session++
    // All subscriptions are made again after a reconnect.
    for (const { retry } of this.interests) this.#broker.clock.clearTimeout(retry)
    this.#outgoing = []
    this.#outgoingBytes = 0
    this.#incoming = []
    this.#incomingBytes = 0
    this.#lines.clear()
  }

  #deferInSession(run: () => void): void {
    const session = this.#session
    this.#broker.clock.defer(() => {
      if (session === this.#session) run()
    })
  }

  #after(delayMs: number, run: () => void): void {
    const session = this.#session
    this.#broker.clock.setTimeout(() => {
      if (session === this.#session) run()
    }, delayMs)
  }

  #requireOpen(): void {
    if (this.#state === 'closed') {
      throw new TransportError('CONNECTION_CLOSED', 'the connection to the broker is closed')
    }
  }

  #emitLater(status: ConnectionStatus): void {
    this.#untold.push(status)
    this.#broker.clock.defer(() => this.#tell())
  }

  #tell(): void {
    const status = this.#untold.shift()
    if (status !== undefined && this.#state !== 'closed') this.#emit(status)
  }

  #emit(status: ConnectionStatus): void {
    for (const listener of this.#listeners) listener(status)
  }
}
