/** Undeliverable messages: all are counted, and the last ones are kept for inspection. */
import type { Overflow } from '../../../protocol/node.ts'
import type { Envelope } from '../actor/envelope.ts'
import type { Pid } from '../pid.ts'
import type { Ports } from '../ports.ts'

const KEPT = 100
/** The log gets at most one warning in this time. */
const QUIET_MS = 10_000

export interface DeadLetter {
  readonly type: string
  readonly from: Pid
  readonly to: Pid
  /** NO_ACTOR, MAILBOX_FULL, LATE_REPLY, FORGED, NOT_UNDERSTOOD, NOT_ACCEPTED or INVALID_MESSAGE. */
  readonly why: string
}

export class DeadLetters {
  readonly #ports: Ports
  readonly #last: DeadLetter[] = []
  #count = 0
  #overflow: Overflow | undefined
  /** Those that deserve a warning, since the last one. */
  #unreported = 0
  #latest = ''
  #warnedMs = Number.NEGATIVE_INFINITY

  constructor(ports: Ports) {
    this.#ports = ports
  }

  /** Undefined if no mailbox was ever full. */
  get overflow(): Overflow | undefined {
    return this.#overflow
  }

  get count(): number {
    return this.#count
  }

  /** Oldest first. */
  get last(): readonly DeadLetter[] {
    return this.#last
  }

  add({ type, from, to, ask }: Envelope, why: string, problem = why): void {
    this.#count++
    this.#last.push({ type, from, to, why })
    if (this.#last.length > KEPT) this.#last.shift()
    const { log, clock } = this.#ports
    log.write('debug', 'dead letter', { type, from, to, why })
    if (why === 'MAILBOX_FULL')
      this.#overflow = { count: (this.#overflow?.count ?? 0) + 1, time_ms: clock.now(), to }
    // The sender of a request hears that it is invalid. The other kinds occur in any healthy cluster.
    else if (why !== 'INVALID_MESSAGE' || ask !== 0) return
    this.#unreported++
    this.#latest = `${type} to ${to}: ${problem}`
    this.warn()
  }

  /** Logs what was dropped since the last warning, unless that is too recent. */
  warn(): void {
    if (this.#unreported === 0) return
    if (this.#ports.clock.monotonic() - this.#warnedMs >= QUIET_MS) this.flush()
  }

  /** Logs it now, so that the log of a node that ends has the full number. */
  flush(): void {
    const count = this.#unreported
    if (count === 0) return
    this.#unreported = 0
    this.#warnedMs = this.#ports.clock.monotonic()
    const what = count === 1 ? 'a message,' : `${count} messages, most recently`
    this.#ports.log.write('warn', `dropped ${what} ${this.#latest}`, { count })
  }
}
