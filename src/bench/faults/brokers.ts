/**
 * The brokers of one check, each behind a relay, and what can happen to them. The master and the
 * agents use the main broker directly. In a cluster of three, the *outer* one can be lost or cut off.
 */
import type { NatsServerOptions } from '../../adapters/nats/nats-server.ts'
import type { Processes } from '../processes.ts'
import { type Listener, Relay } from './relay.ts'

type Broker = Awaited<ReturnType<Processes['broker']>>

/** A broker, and the relay that frameworks know as its address. */
interface Member {
  broker: Broker
  readonly relay: Relay
}

export class Brokers {
  readonly #processes: Processes
  readonly #listener: Listener
  /** The main one first, and the outer one last. */
  readonly #members: Member[] = []
  /** The routes of the outer broker pass through these. */
  readonly #routes: Relay[] = []
  readonly #relays: Relay[] = []
  /** The relay that has delivered the framework's latest event. */
  #inUse: Relay | undefined

  constructor(processes: Processes, listener: Listener) {
    this.#processes = processes
    this.#listener = listener
  }

  async startOne(): Promise<void> {
    await this.#add({})
  }

  /** Three, so that clients can tell the cut-off broker from the majority. */
  async startThree(): Promise<void> {
    const main = await this.#add({ routes: { to: [] } })
    await this.#add({ routes: { to: [`nats://127.0.0.1:${main.routePort}`] } })
    // The outer broker calls the main one, and the third calls back at the advertised address.
    const out = await this.#startRelay()
    const back = await this.#startRelay()
    this.#routes.push(out, back)
    const outer = await this.#add({
      routes: { to: [`nats://${out.address}`], advertise: back.address },
    })
    // In this order, because the third broker calls only once.
    back.target = outer.routePort
    out.target = main.routePort
  }

  /** Of the main broker, without a relay. */
  get url(): string {
    return this.#members[0]!.broker.url
  }

  /** For `MESETA_NATS_URL` of a framework. */
  get urls(): string {
    return this.#members
      .map(({ relay }) => `nats://${relay.address}`)
      .reverse()
      .join()
  }

  get isOuterInUse(): boolean {
    return this.#inUse === this.#outer.relay
  }

  /** Clients choose a broker at random. This drives them to the outer one, until that fails. */
  leaveOnlyOuter(): void {
    for (const { relay } of this.#members.slice(0, -1)) {
      relay.target = undefined
      relay.cut()
    }
  }

  async loseOuter(): Promise<void> {
    this.#reopen()
    this.#outer.relay.freeze()
    await this.#outer.broker.kill()
  }

  cutOffOuter(): void {
    this.#reopen()
    for (const route of this.#routes) route.close()
  }

  async restartMain(): Promise<void> {
    const main = this.#members[0]!
    await main.broker.kill()
    main.broker = await this.#processes.broker({ port: main.broker.port })
  }

  cutConnections(): void {
    for (const { relay } of this.#members) relay.cut()
  }

  /** The brokers end with the other processes. */
  close(): void {
    for (const relay of this.#relays) relay.close()
  }

  get #outer(): Member {
    return this.#members.at(-1)!
  }

  #reopen(): void {
    for (const { broker, relay } of this.#members) relay.target = broker.port
  }

  async #add(options: NatsServerOptions): Promise<Broker> {
    const relay: Relay = await this.#startRelay({
      sent: (frame, pass) => this.#listener.sent(frame, pass),
      received: (frame) => {
        if (frame.subject?.endsWith('.event')) this.#inUse = relay
        this.#listener.received(frame)
      },
    })
    // Otherwise a client would learn an address that bypasses the relay.
    const config = options.routes && `client_advertise: "${relay.address}"`
    const broker = await this.#processes.broker({ ...options, ...(config && { config }) })
    relay.target = broker.port
    this.#members.push({ broker, relay })
    return broker
  }

  async #startRelay(listener?: Listener): Promise<Relay> {
    const relay = await Relay.start(listener)
    this.#relays.push(relay)
    return relay
  }
}
