/**
 * The connection of a daemon's node. The daemon starts the broker, so its node cannot depend on one.
 * This connection only carries the questions of `meseta actor` and `meseta node`: from the daemon's
 * socket, and from the broker whenever the server has a connection to lend.
 */
import { attempt } from '../../../src/base/attempt.ts'
import { invariant } from '../../../src/base/invariant.ts'
import type { Connection, Delivery, Subscription } from '../../../src/runtime/ports.ts'

type Handler = (delivery: Delivery) => void

/** No subject of a broker has a space. */
const localReply = 'local reply'
const payloadBytesMax = 1024 * 1024

export class Inspection implements Connection {
  readonly connected = true
  readonly #handlers = new Map<string, Handler>()
  #broker: Connection | undefined
  #localAnswer: Uint8Array | undefined

  get maxPayload(): number {
    return this.#broker?.maxPayload ?? payloadBytesMax
  }

  /** The lender closes the connection, and with it the subscriptions. */
  expose(broker: Connection | undefined): void {
    if (broker === this.#broker) return
    this.#broker = broker
    for (const subject of this.#handlers.keys())
      broker?.subscribe(subject, (delivery) => this.#handlers.get(subject)?.(delivery))
  }

  /** Asks the node without a broker. It answers an empty request at once, in JSON. */
  ask(subject: string): unknown {
    this.#handlers.get(subject)?.({
      subject,
      data: new Uint8Array(),
      reply: localReply,
      noResponders: false,
    })
    return this.#localAnswer && JSON.parse(new TextDecoder().decode(this.#localAnswer))
  }

  subscribe(subject: string, handler: Handler): Subscription {
    invariant(this.#broker === undefined, 'the actors of a daemon subscribe to nothing')
    this.#handlers.set(subject, handler)
    return { close: () => void this.#handlers.delete(subject) }
  }

  publish(subject: string, data: Uint8Array): void {
    if (subject === localReply) this.#localAnswer = data
    // An answer that cannot be sent must not end the daemon.
    else attempt(() => this.#broker?.publish(subject, data))
  }

  pendingBytes(): number {
    return 0
  }

  onStatus(): void {}

  async flush(): Promise<void> {}

  async close(): Promise<void> {}
}
