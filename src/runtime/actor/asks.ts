/**
 * The requests of one actor: pending ones that it has sent, and received ones that it has not
 * answered. When it dies, the former are dropped and the latter are refused with ACTOR_DIED.
 */

import { type Check, checker, type Message } from '../../../protocol/message.ts'
import type { Pid } from '../pid.ts'
import type { Clock, TimerHandle } from '../ports.ts'
import type { ReplyTo } from './context.ts'
import type { AskError, Envelope, Outcome } from './envelope.ts'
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

interface Pending extends PendingAsk {
  readonly ask: number
  readonly message: Message
  readonly then: (outcome: Outcome<never>) => void
  readonly timer: TimerHandle
  /** All pending requests to the same peer node. */
  readonly group: Set<PendingAsk> | undefined
  /** The outcome is in the mailbox; later ones are ignored. */
  ended: boolean
}

export class Asks {
  readonly #clock: Clock
  readonly #deliver: Deliver
  /**
   * The latest request of each direction is kept outside its map. Most end before the next one begins, and V8
   * builds a small map anew after every few deletions.
   */
  #lastSent: Pending | undefined
  readonly #sent = new Map<number, Pending>()
  #lastReceived: ReplyTo | undefined
  /** Oldest first. */
  readonly #received = new Map<string, ReplyTo>()

  constructor(clock: Clock, deliver: Deliver) {
    this.#clock = clock
    this.#deliver = deliver
  }

  get pending(): number {
    return this.#sent.size + (this.#lastSent === undefined ? 0 : 1)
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
    const fail = (error: AskError) => {
      if (pending.ended) return
      pending.ended = true
      this.#deliver(ask, { ok: false, error })
    }
    const timer = this.#clock.setTimeout(
      () =>
        fail({
          code: 'TIMEOUT',
          message: `no answer to ${message.name} from ${to} in ${timeoutMs} ms`,
        }),
      timeoutMs,
      group === undefined ? LOCAL_TIMER : undefined,
    )
    const pending: Pending = { ask, message, then, timer, group, ended: false, fail }
    if (this.#lastSent !== undefined) this.#sent.set(this.#lastSent.ask, this.#lastSent)
    this.#lastSent = pending
    group?.add(pending)
  }

  /** Whether an incoming answer is expected. Returns true once for each request. */
  admit(ask: number): boolean {
    const pending = this.#find(ask)
    if (pending === undefined || pending.ended) return false
    pending.ended = true
    return true
  }

  /** Ends a request whose outcome is being handled. Returns the turn that handles it. */
  take({ ask, body, remote }: Envelope): (() => void) | undefined {
    const pending = this.#find(ask)
    if (pending === undefined) return undefined
    this.#forget(pending)
    const { message, then } = pending
    const outcome = body as Outcome<never>
    return () => then(remote ? checked(message, outcome) : outcome)
  }

  #find(ask: number): Pending | undefined {
    return this.#lastSent?.ask === ask ? this.#lastSent : this.#sent.get(ask)
  }

  #forget(pending: Pending): void {
    if (pending === this.#lastSent) this.#lastSent = undefined
    else this.#sent.delete(pending.ask)
    pending.group?.delete(pending)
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
    if (this.#lastSent !== undefined) this.#forget(this.#lastSent)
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
