/**
 * The requests of one actor: pending ones that it has sent, and received ones that it has not
 * answered. When it dies, the former are dropped and the latter are refused with ACTOR_DIED.
 */

import { type Check, checker, type Message } from '../../../protocol/schemas/message.ts'
import type { Pid } from '../pid.ts'
import type { Clock, TimerHandle } from '../ports.ts'
import type { ReplyTo } from './context.ts'
import type { AskError, Envelope, Outcome } from './envelope.ts'
import { Numbered } from './numbered.ts'
import { wasValid } from './remote-check.ts'

/**
 * Limit of unanswered requests. Beyond it the oldest are forgotten, and their senders get TIMEOUT.
 */
const UNANSWERED_MAX = 100_000

/** A pending request. `fail` ends it when it is known that no answer will come. */
export interface PendingAsk {
  fail(error: AskError): void
}

/** A local actor usually answers within the slice. */
const LOCAL_TIMER = { shortLived: true }

/** Puts an outcome into the actor's mailbox. */
type Deliver = (ask: number, outcome: Outcome<never>) => void

/** A request that this actor has sent. It does not keep the body, which may be large. */
class Pending implements PendingAsk {
  readonly number: number
  readonly message: Message
  /** Dropped at the end, because the group's discarded tables keep a request alive for long (numbered.ts). */
  settle: ((outcome: Outcome<never>) => void) | undefined
  /** All pending requests to the same peer node. */
  readonly group: Set<PendingAsk> | undefined
  readonly #deliver: Deliver
  timer: TimerHandle
  /** The outcome is in the mailbox; later ones are ignored. */
  ended = false

  constructor(
    number: number,
    message: Message,
    settle: (outcome: Outcome<never>) => void,
    group: Set<PendingAsk> | undefined,
    deliver: Deliver,
  ) {
    this.number = number
    this.message = message
    this.settle = settle
    this.group = group
    this.#deliver = deliver
  }

  fail(error: AskError): void {
    if (this.ended) return
    this.ended = true
    this.#deliver(this.number, { ok: false, error })
  }
}

export class Asks {
  readonly #clock: Clock
  readonly #deliver: Deliver
  readonly #sent = new Numbered<Pending>()
  /** The latest request is kept outside the map, because most are answered before the next one comes. */
  #lastReceived: ReplyTo | undefined
  /** Oldest first. */
  readonly #received = new Map<string, ReplyTo>()

  constructor(clock: Clock, deliver: Deliver) {
    this.#clock = clock
    this.#deliver = deliver
  }

  get pending(): number {
    return this.#sent.size
  }

  get unanswered(): number {
    return this.#received.size + (this.#lastReceived === undefined ? 0 : 1)
  }

  /** Waits for the outcome of a request that is about to be sent. */
  expect(
    ask: number,
    timeoutMs: number,
    message: Message,
    to: Pid,
    then: (outcome: Outcome<never>) => void,
    group: Set<PendingAsk> | undefined,
  ): void {
    const pending = new Pending(ask, message, then, group, this.#deliver)
    pending.timer = this.#clock.setTimeout(
      () =>
        pending.fail({
          code: 'TIMEOUT',
          message: `no answer to ${message.name} from ${to} in ${timeoutMs} ms`,
        }),
      timeoutMs,
      group === undefined ? LOCAL_TIMER : undefined,
    )
    this.#sent.add(pending)
    group?.add(pending)
  }

  /** Whether an incoming answer is expected. Returns true once for each request. */
  admit(ask: number): boolean {
    const pending = this.#sent.get(ask)
    if (pending === undefined || pending.ended) return false
    pending.ended = true
    return true
  }

  /** Ends a request whose outcome is being handled. Returns the turn that handles it. */
  take({ ask, body, remote }: Envelope): (() => void) | undefined {
    const pending = this.#sent.get(ask)
    if (pending === undefined) return undefined
    const { message, settle } = pending
    this.#forget(pending)
    const outcome = body as Outcome<never>
    return () => settle?.(remote ? checked(message, outcome) : outcome)
  }

  #forget(pending: Pending): void {
    this.#sent.delete(pending)
    pending.group?.delete(pending)
    pending.settle = undefined
    this.#clock.clearTimeout(pending.timer)
  }

  /** A request is being handled. */
  received({ from, ask }: Envelope): void {
    if (this.#lastReceived !== undefined)
      this.#received.set(keyOf(this.#lastReceived), this.#lastReceived)
    if (this.#received.size >= UNANSWERED_MAX) {
      const [oldest] = this.#received.keys()
      this.#received.delete(oldest!)
    }
    this.#lastReceived = { to: from, ask }
  }

  /** An answer is being sent. */
  answered(request: ReplyTo): void {
    const last = this.#lastReceived
    if (last?.to === request.to && last.ask === request.ask) this.#lastReceived = undefined
    else this.#received.delete(keyOf(request))
  }

  /** Requests that will never be answered, because the actor is dead. */
  abandon(): ReplyTo[] {
    for (const pending of this.#sent.values()) this.#forget(pending)
    const left = [...this.#received.values()]
    if (this.#lastReceived !== undefined) left.push(this.#lastReceived)
    this.#received.clear()
    this.#lastReceived = undefined
    return left
  }
}

function keyOf({ to, ask }: ReplyTo): string {
  return `${ask} ${to}`
}

const replyChecks = new WeakMap<Message, Check>()

/** The outcome from another node, or INVALID_REPLY if its value is not as the request declares. */
function checked(message: Message, outcome: Outcome<never>): Outcome<never> {
  if (!outcome.ok || message.reply === undefined) return outcome
  let check = replyChecks.get(message)
  if (check === undefined) {
    check = checker(`${message.name}.reply`, message.reply)
    replyChecks.set(message, check)
  }
  const wrong = check(outcome.value)
  if (wrong === undefined || wasValid(message.reply, outcome.value)) return outcome
  return { ok: false, error: { code: 'INVALID_REPLY', message: wrong } }
}
