/**
 * Requests on raw broker subjects, to programs other than nodes. One inbox subscription serves all requests of a
 * node. Late answers are dropped.
 */
import type { AskError, Outcome } from '../actor/envelope.ts'
import type {
  Clock,
  Connection,
  ConnectionStatus,
  Delivery,
  Subscription,
  TimerHandle,
} from '../ports.ts'
import { denied, type Refusal } from './refusals.ts'

interface Pending {
  readonly settle: (outcome: Outcome<Uint8Array>) => void
  readonly timer: TimerHandle
  readonly subject: string
}

export class Requests {
  readonly #connection: Connection
  readonly #clock: Clock
  readonly #prefix: string
  readonly #pending = new Map<string, Pending>()
  #subscription: Subscription | undefined
  #count = 0

  /** @param incarnation makes the inbox unique to this node */
  constructor(connection: Connection, clock: Clock, incarnation: string) {
    this.#connection = connection
    this.#clock = clock
    this.#prefix = `_INBOX.${incarnation}`
    connection.onStatus((status) => this.#hear(status))
  }

  get pending(): number {
    return this.#pending.size
  }

  /**
   * `settle` is called once: with the answer's bytes, or with NO_RESPONDERS, TIMEOUT, SEND_FAILED,
   * DENIED (the broker refused the request or the subject of its answer) or CONNECTION_CLOSED.
   * @returns a function that cancels the request
   */
  request(
    subject: string,
    data: Uint8Array,
    timeoutMs: number,
    settle: (outcome: Outcome<Uint8Array>) => void,
  ): () => void {
    this.#subscription ??= this.#connection.subscribe(this.#inboxes, (delivery) =>
      this.#receive(delivery),
    )
    const inbox = `${this.#prefix}.${++this.#count}`
    const fail = (code: string, message: string) => this.#fail(inbox, { code, message })
    const timer = this.#clock.setTimeout(
      () => fail('TIMEOUT', `no answer on ${subject} within ${timeoutMs} ms`),
      timeoutMs,
    )
    this.#pending.set(inbox, { settle, timer, subject })
    try {
      this.#connection.publish(subject, data, inbox)
    } catch (error) {
      // Deferred, so that the caller gets the handle first.
      const message = error instanceof Error ? error.message : String(error)
      this.#clock.defer(() => fail('SEND_FAILED', message))
    }
    return () => {
      this.#clock.clearTimeout(timer)
      this.#pending.delete(inbox)
    }
  }

  close(): void {
    this.#subscription?.close()
    for (const { timer } of this.#pending.values()) this.#clock.clearTimeout(timer)
    this.#pending.clear()
  }

  /** The subjects of all answers. */
  get #inboxes(): string {
    return `${this.#prefix}.*`
  }

  #hear(status: ConnectionStatus): void {
    if (status.type === 'denied') this.#refuse(status)
    else if (status.type === 'closed') {
      const message = 'the connection to the broker is closed'
      this.#failAll({ code: 'CONNECTION_CLOSED', message })
    }
  }

  /** The broker names only the subject that it refused. */
  #refuse(refusal: Refusal): void {
    const error = denied(refusal)
    if (refusal.operation === 'publish') {
      for (const [inbox, { subject }] of this.#pending) {
        if (subject === refusal.subject || inbox === refusal.subject) this.#fail(inbox, error)
      }
    } else if (refusal.subject === this.#inboxes) {
      const message = `${error.message}, so the answer cannot arrive; the request may have taken effect`
      this.#failAll({ ...error, message })
      // The next request subscribes again, and fails the same way if the broker still refuses.
      this.#subscription?.close()
      this.#subscription = undefined
    }
  }

  #failAll(error: AskError): void {
    for (const inbox of [...this.#pending.keys()]) this.#fail(inbox, error)
  }

  #fail(inbox: string, error: AskError): void {
    this.#settle(inbox, { ok: false, error })
  }

  #receive(delivery: Delivery): void {
    const pending = this.#pending.get(delivery.subject)
    if (pending === undefined) return
    const { subject } = delivery
    if (delivery.noResponders) {
      const error = { code: 'NO_RESPONDERS', message: `nothing is listening on ${pending.subject}` }
      this.#fail(subject, error)
    } else this.#settle(subject, { ok: true, value: new Uint8Array(delivery.data) })
  }

  #settle(inbox: string, outcome: Outcome<Uint8Array>): void {
    const pending = this.#pending.get(inbox)
    if (pending === undefined) return
    this.#pending.delete(inbox)
    this.#clock.clearTimeout(pending.timer)
    pending.settle(outcome)
  }
}
