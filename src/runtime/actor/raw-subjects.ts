/** What one actor has on raw subjects of the broker: subscriptions, pending requests, and wishes to hear of trouble. */
import type { NodeParts } from '../parts.ts'
import type { Pid } from '../pid.ts'
import type { Delivery, Subscription, TraceContext } from '../ports.ts'
import type { RawSubscribe } from './context.ts'
import { sizeOf } from './copy.ts'
import { type AskError, call, Envelope, type Outcome } from './envelope.ts'
import type { Mailbox } from './mailbox.ts'

export interface Subscriber {
  readonly id: string
  readonly self: Pid
  readonly mailbox: Mailbox
}

export class RawSubjects<Cell extends Subscriber> {
  /** By subject. */
  readonly whenRefused = new Map<string, (error: AskError) => void>()
  whenReconnected: (() => void) | undefined
  readonly #node: NodeParts<Cell>
  readonly #cell: Cell
  readonly #subscriptions = new Map<string, Subscription>()
  /** Pending requests, as functions that cancel them. */
  readonly #requests = new Set<() => void>()

  constructor(node: NodeParts<Cell>, cell: Cell) {
    this.#node = node
    this.#cell = cell
  }

  get subscriptions(): number {
    return this.#subscriptions.size
  }

  /** Replaces a subscription to the same subject. */
  subscribe(subject: string, handle: (delivery: Delivery) => void, options: RawSubscribe): void {
    const { queue, lane, urgent = false } = options
    const cell = this.#cell
    const deliver = ({ subject, reply, caller, callerTags, noResponders, data }: Delivery) => {
      const size = sizeOf(data)
      if (!cell.mailbox.fits(size)) return this.#refuse(subject, reply, lane)
      // Views into the connection's buffer do not outlive the delivery.
      const kept = { subject, reply, caller, callerTags, noResponders, data: new Uint8Array(data) }
      this.#node.router.enqueue(
        cell,
        call(() => handle(kept), cell.self, urgent, size),
      )
    }
    this.#subscriptions.get(subject)?.close()
    this.#subscriptions.set(
      subject,
      this.#node.connections.lane(lane).subscribe(subject, deliver, queue),
    )
  }

  /** If the mailbox is full, the message is refused with an answer if one is expected. */
  #refuse(subject: string, reply: string | undefined, lane: string | undefined): void {
    const cell = this.#cell
    const full = cell.mailbox.describeFull(cell.id)
    const lost = new Envelope(subject, undefined, '' as Pid, cell.self, 0)
    this.#node.deadLetters.add(lost, 'MAILBOX_FULL', full)
    if (reply === undefined) return
    const message = `${full}: try again later`
    const refusal = JSON.stringify({ error: { code: 'MAILBOX_FULL', message } })
    this.#node.router.publish(cell, reply, new TextEncoder().encode(refusal), { lane })
  }

  unsubscribe(subject: string): void {
    this.#subscriptions.get(subject)?.close()
    this.#subscriptions.delete(subject)
  }

  request(
    subject: string,
    data: Uint8Array,
    timeoutMs: number,
    trace: TraceContext | undefined,
    then: (outcome: Outcome<Uint8Array>) => void,
  ): void {
    const forget = this.#node.requests.request(subject, data, timeoutMs, (outcome) => {
      this.#requests.delete(forget)
      this.#node.callIn(trace, this.#cell, () => then(outcome))
    })
    this.#requests.add(forget)
  }

  /** Ends the subscriptions and the requests. */
  close(): void {
    for (const subscription of this.#subscriptions.values()) subscription.close()
    this.#subscriptions.clear()
    for (const forget of this.#requests) forget()
    this.#requests.clear()
  }
}
