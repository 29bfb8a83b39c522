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

interface Pending extends PendingAsk {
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
  /** Puts an outcome into the actor's mailbox. */
  readonly #deliver: (ask: number, outcome: Outcome<never>) => void
  readonly #pending = new Map<number, Pending>()
  readonly #unanswered = new Map<string, ReplyTo>()

  constructor(clock: Clock, deliver: (ask: number, outcome: Outcome<never>) => void) {
    this.#clock = clock
    this.#deliver = deliver
  }

  get pending(): number {
    return this.#pending.size
  }

  get unanswered(): number {
    return this.#unanswered.size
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
    )
    const pending: Pending = { message, then, timer, group, ended: false, fail }
    this.#pending.set(ask, pending)
    group?.add(pending)
  }

  /** Whether an incoming answer is expected. Returns true once for each request. */
  admit(ask: number): boolean {
    const pending = this.#pending.get(ask)
    if (pending === undefined || pending.ended) return false
    pending.ended = true
    return true
  }

  /** Ends a request whose outcome is being handled. Returns the turn that handles it. */
  take({ ask, body, remote }: Envelope): (() => void) | undefined {
    const pending = this.#pending.get(ask)
    if (pending === undefined) return undefined
    this.#forget(ask, pending)
    const { message, then } = pending
    const outcome = body as Outcome<never>
    return () => then(remote ? checked(message, outcome) : outcome)
  }

  #forget(ask: number, pending: Pending): void {
    this.#pending.delete(ask)
    pending.group?.delete(pending)
    this.#clock.clearTimeout(pending.timer)
  }

  /** A request is being handled. */
  received({ from, ask }: Envelope): void {
    if (this.#unanswered.size >= UNANSWERED_MAX) {
      const [oldest] = this.#unanswered.keys()
      this.#unanswered.delete(oldest!)
    }
    this.#unanswered.set(`${ask} ${from}`, { to: from, ask })
  }

  /** An answer is being sent. */
  answered({ to, ask }: ReplyTo): void {
    this.#unanswered.delete(`${ask} ${to}`)
  }

  /** Requests that will never be answered, because the actor is dead. */
  abandon(): ReplyTo[] {
    for (const [ask, pending] of this.#pending) this.#forget(ask, pending)
    const left = [...this.#unanswered.values()]
    this.#unanswered.clear()
    return left
  }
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
