/** One item in a mailbox. It is also the event that the XState actor receives, hence `type`. */
import type { Pid } from '../pid.ts'
import type { TraceContext } from '../tracer-port.ts'

/** Names beginning with `@` belong to the runtime, and are never used for user messages. */
export const CALL = '@call'
export const REPLY = '@reply'
export const LINK = '@link'
export const UNLINK = '@unlink'
export const MONITOR = '@monitor'
export const DEMONITOR = '@demonitor'
export const EXIT = '@exit'
export const DOWN = '@down'
export const STOPPING = '@stopping'

const mark: unique symbol = Symbol.for('meseta.envelope')

export class Envelope {
  readonly type: string
  readonly body: unknown
  /** Sender, exact; empty if it came from outside the runtime. */
  readonly from: Pid
  readonly to: Pid
  /** Identifies the request among its sender's requests; 0 = no answer is expected. */
  readonly ask: number
  /** The encoded envelope, instead of `body`, if it goes to another node. */
  readonly wire: Uint8Array | undefined
  /** Whether it came from another node, so that its body must be checked. */
  readonly remote: boolean
  /** Whether it is served before other messages. */
  readonly urgent: boolean
  /** The memory that its body takes, bytes. */
  readonly size: number
  /** Of the span that has sent it. */
  trace: TraceContext | undefined = undefined

  constructor(
    type: string,
    body: unknown,
    from: Pid,
    to: Pid,
    ask: number,
    wire?: Uint8Array,
    remote = false,
    urgent = false,
    size = 0,
  ) {
    this.type = type
    this.body = body
    this.from = from
    this.to = to
    this.ask = ask
    this.wire = wire
    this.remote = remote
    this.urgent = urgent
    this.size = size
  }

  get [mark](): true {
    return true
  }
}

/** Also true for an envelope of another copy of the package, unlike `instanceof`. */
export function isEnvelope(event: object): event is Envelope {
  return (event as Partial<Envelope>)[mark] === true
}

/** A turn of `to`: a function of the runtime, a timer or a job. */
export function call(run: () => void, to: Pid, urgent = false, size = 0): Envelope {
  return new Envelope(CALL, run, '' as Pid, to, 0, undefined, false, urgent, size)
}

/** The result of an ask. */
export type Outcome<T> =
  { readonly ok: true; readonly value: T } | { readonly ok: false; readonly error: AskError }

/**
 * A refusal by the other side, or by the runtime: TIMEOUT, NO_ACTOR, ACTOR_DIED, DISCONNECTED,
 * MAILBOX_FULL, NOT_UNDERSTOOD, NOT_ACCEPTED, INVALID_MESSAGE, INVALID_REPLY.
 */
export interface AskError {
  readonly code: string
  readonly message: string
  readonly details?: unknown
}

/** Whether the answer from another node is valid. */
export function isOutcome(value: unknown): boolean {
  if (typeof value !== 'object' || value === null) return false
  const { ok, error } = value as { ok?: unknown; error?: { code?: unknown } | null }
  return ok === true || (ok === false && typeof error?.code === 'string')
}
