/**
 * The memory of a group of mailboxes. They can always use a fixed budget. Beyond it, they may borrow what the
 * process can spare, so a message is dropped only when keeping it would put the node at risk.
 */
import type { Ports } from '../ports.ts'

/** Measuring takes system calls, so one measurement admits this many bytes, or refuses for this long. */
const CREDIT_BYTES = 2 ** 20
const REFUSAL_MS = 10
/** The log warns when the mailboxes have borrowed this much, and again whenever that doubles. */
const WARNING_BYTES = 32 * 2 ** 20

type Lender = Pick<Ports, 'host' | 'clock' | 'log'>

export class MailboxMemory {
  /** What is left of the budget, bytes. */
  free: number
  /** What the mailboxes hold beyond the budget, bytes. */
  borrowed = 0
  readonly #lender: Lender | undefined
  #credit = 0
  #warningBytes = WARNING_BYTES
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
    this.#warnOfGrowth()
    return true
  }

  #warnOfGrowth(): void {
    if (this.borrowed === 0) this.#warningBytes = WARNING_BYTES
    if (this.borrowed < this.#warningBytes) return
    this.#warningBytes = 2 * this.borrowed
    this.#lender?.log.write(
      'warn',
      `messages arrive faster than actors take them: the mailboxes are ${Math.round(this.borrowed / 2 ** 20)} MiB over their budget. Slow the senders down, or set mailboxMemory or the task's limits.mem`,
    )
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
