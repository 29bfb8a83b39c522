/**
 * The memory of a group of mailboxes. They can always use a fixed budget. Beyond it, they may borrow what the
 * process can spare, so a message is dropped only when keeping it would put the node at risk.
 */
import type { Ports } from '../ports.ts'

/** Measuring takes system calls, so one measurement admits this many bytes, or refuses for this long. */
const CREDIT_BYTES = 2 ** 20
const REFUSAL_MS = 10

type Lender = Pick<Ports, 'host' | 'clock'>

export class MailboxMemory {
  /** What is left of the budget, bytes. */
  free: number
  /** What the mailboxes hold beyond the budget, bytes. */
  borrowed = 0
  readonly #lender: Lender | undefined
  #credit = 0
  #refusesUntilMs = Number.NEGATIVE_INFINITY

  /** Without a `lender`, the budget is a hard limit. */
  constructor(budget: number, lender?: Lender) {
    this.free = budget
    this.#lender = lender
  }

  /** Asks for room beyond the budget. Returns whether it is granted. */
  borrow(bytes: number): boolean {
    if (this.#credit < bytes) this.#credit = this.#measureCredit(bytes)
    if (this.#credit < bytes) return false
    this.#credit -= bytes
    return true
  }

  #measureCredit(bytes: number): number {
    if (this.#lender === undefined) return 0
    const { host, clock } = this.#lender
    if (clock.monotonic() < this.#refusesUntilMs) return 0
    const spare = host.spareMemory?.() ?? host.memory() / 4 - this.borrowed
    if (spare < bytes) this.#refusesUntilMs = clock.monotonic() + REFUSAL_MS
    return Math.min(spare, Math.max(bytes, CREDIT_BYTES))
  }
}
