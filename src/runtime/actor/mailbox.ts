/**
 * Waiting messages of one actor: a queue for urgent ones, which are served first, and one for all
 * others. The owner enforces the limit.
 */
import type { Envelope } from './envelope.ts'
import { Ring } from './ring.ts'

export class Mailbox {
  readonly #others = new Ring<Envelope>()
  /** Created on demand, because few actors need it. */
  #urgent: Ring<Envelope> | undefined

  /** Length of both queues. */
  get size(): number {
    return this.#others.size + (this.#urgent?.size ?? 0)
  }

  /** Whether anything waits in a queue. */
  has(urgent: boolean): boolean {
    return (urgent ? (this.#urgent?.size ?? 0) : this.#others.size) > 0
  }

  push(envelope: Envelope): void {
    if (envelope.urgent) {
      this.#urgent ??= new Ring()
      this.#urgent.push(envelope)
    } else this.#others.push(envelope)
  }

  /** Puts a message before all others that are not urgent. */
  unshift(envelope: Envelope): void {
    this.#others.unshift(envelope)
  }

  /** Takes the next message of one queue. */
  shift(urgent: boolean): Envelope | undefined {
    return urgent ? this.#urgent?.shift() : this.#others.shift()
  }

  /** Takes the next message of either queue. */
  take(): Envelope | undefined {
    return this.#urgent?.shift() ?? this.#others.shift()
  }
}
