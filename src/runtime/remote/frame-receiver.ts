/**
 * Decodes frames from other nodes. A socket may deliver megabytes at a time, and decoding them would delay
 * urgent messages. So each round of the event loop decodes for some milliseconds, and the remaining frames wait
 * in order for the next round.
 */

import { Ring } from '../actor/ring.ts'
import type { Clock, Delivery } from '../ports.ts'

/** Time for decoding in one round of the event loop, ms. */
const ROUND_MS = 2

export interface FrameReceiverOptions {
  readonly clock: Clock
  /** Limit of waiting frames. Beyond it decoding continues without a pause, and the sockets wait. */
  readonly bytesMax: number
  readonly decode: (delivery: Delivery) => void
  /** Requests another call of `round` soon. */
  readonly schedule: () => void
}

export class FrameReceiver {
  readonly #options: FrameReceiverOptions
  readonly #waiting = new Ring<Delivery>(64)
  #bytes = 0
  #spentMs = 0

  constructor(options: FrameReceiverOptions) {
    this.#options = options
  }

  /** Whether frames wait: a node that seems silent may have sent some of them. */
  get isBehind(): boolean {
    return this.#waiting.size > 0
  }

  receive(delivery: Delivery): void {
    const busy = this.#waiting.size > 0 || this.#spentMs >= ROUND_MS
    if (!busy) {
      this.#decode(delivery)
      return
    }
    this.#waiting.push(delivery)
    this.#bytes += delivery.data.length
    this.#options.schedule()
    while (this.#bytes > this.#options.bytesMax) this.#decodeNext()
  }

  /** Decodes for another round of the event loop. Returns whether frames are still waiting. */
  round(): boolean {
    this.#spentMs = 0
    while (this.#waiting.size > 0 && this.#spentMs < ROUND_MS) this.#decodeNext()
    return this.#waiting.size > 0
  }

  /** Drops all waiting frames. */
  close(): void {
    while (this.#waiting.size > 0) this.#waiting.shift()
    this.#bytes = 0
  }

  #decodeNext(): void {
    const delivery = this.#waiting.shift()!
    this.#bytes -= delivery.data.length
    this.#decode(delivery)
  }

  #decode(delivery: Delivery): void {
    const { clock, decode } = this.#options
    const begin = clock.monotonic()
    decode(delivery)
    this.#spentMs += clock.monotonic() - begin
  }
}
