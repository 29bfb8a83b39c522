/**
 * Waiting messages of one actor: a queue for urgent ones, which are served first, one for all others, and those
 * that its statechart has deferred.
 */
import type { Envelope } from './envelope.ts'
import type { MailboxMemory } from './mailbox-memory.ts'
import { Ring } from './ring.ts'

/** The memory of an envelope, besides its body. */
const ENVELOPE_BYTES = 100
/** An empty mailbox always takes such a message, so that a flood does not cut off the node's other actors. */
const SMALL_BYTES = 1024

export class Mailbox {
  readonly max: number
  readonly memory: MailboxMemory
  readonly #others = new Ring<Envelope>()
  /** Created on demand, because few actors need them. */
  #urgent: Ring<Envelope> | undefined
  #deferred: Envelope[] | undefined
  /** Index of the deferred message that is served next; -1 if all must wait. */
  #due = -1
  #size = 0
  /** The bytes that it holds of the budget, and beyond it. */
  #budgeted = 0
  #borrowed = 0

  constructor(max: number, memory: MailboxMemory) {
    this.max = max
    this.memory = memory
  }

  get size(): number {
    return this.#size
  }

  get deferred(): number {
    return this.#deferred?.length ?? 0
  }

  /**
   * Whether it has room for a user's message with a body of this size. A mailbox may take only as much of the
   * budget as is still free. So a flooded one takes half, borrows the rest, and leaves room for the others.
   */
  fits(size: number): boolean {
    if (this.#size >= this.max) return false
    if (this.#budgeted < this.memory.free) return true
    return (this.#size === 0 && size <= SMALL_BYTES) || this.memory.borrow(ENVELOPE_BYTES + size)
  }

  /** Why a message does not fit. */
  describeFull(id: string): string {
    const size = `${this.#size} messages, ${((this.#budgeted + this.#borrowed) / 2 ** 20).toFixed(1)} MiB`
    return this.#size >= this.max
      ? `the mailbox of ${id} is full (${this.max} messages)`
      : `the mailbox of ${id} is full (${size}; the node has no more memory for it)`
  }

  /** Whether anything waits in a queue. */
  has(urgent: boolean): boolean {
    return urgent ? (this.#urgent?.size ?? 0) > 0 : this.#others.size > 0 || this.#due >= 0
  }

  push(envelope: Envelope): void {
    this.#add(envelope)
    if (envelope.urgent) {
      this.#urgent ??= new Ring()
      this.#urgent.push(envelope)
    } else this.#others.push(envelope)
  }

  /** Puts a message before all others that are not urgent. */
  unshift(envelope: Envelope): void {
    this.#add(envelope)
    this.#others.unshift(envelope)
  }

  /** Keeps a message until `resume` chooses it. */
  defer(envelope: Envelope): void {
    this.#add(envelope)
    this.#deferred ??= []
    this.#deferred.push(envelope)
  }

  /** Serves the oldest deferred message that is due before all that came later. Returns whether there is one. */
  resume(isDue: (envelope: Envelope) => boolean): boolean {
    this.#due = this.#deferred?.findIndex(isDue) ?? -1
    return this.#due >= 0
  }

  /** Takes the next message of one queue. */
  shift(urgent: boolean): Envelope | undefined {
    if (urgent) return this.#remove(this.#urgent?.shift())
    if (this.#due < 0) return this.#remove(this.#others.shift())
    const [due] = this.#deferred?.splice(this.#due, 1) ?? []
    this.#due = -1
    return this.#remove(due)
  }

  /** Takes the next message of any kind. */
  take(): Envelope | undefined {
    this.#due = -1
    return this.#remove(this.#urgent?.shift() ?? this.#deferred?.shift() ?? this.#others.shift())
  }

  #add({ size }: Envelope): void {
    this.#size++
    if (this.#budgeted < this.memory.free) this.#charge(ENVELOPE_BYTES + size, 0)
    else this.#charge(0, ENVELOPE_BYTES + size)
  }

  /** Returns borrowed memory first. */
  #remove(envelope: Envelope | undefined): Envelope | undefined {
    if (envelope === undefined) return undefined
    const bytes = ENVELOPE_BYTES + envelope.size
    const returned = Math.min(bytes, this.#borrowed)
    this.#size--
    this.#charge(returned - bytes, 0 - returned)
    return envelope
  }

  #charge(budgeted: number, borrowed: number): void {
    this.#budgeted += budgeted
    this.#borrowed += borrowed
    this.memory.free -= budgeted
    this.memory.borrowed += borrowed
  }
}
