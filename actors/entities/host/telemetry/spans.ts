/**
 * Makes the tracing spans for the entities of a node that has the option `tracing`. The host is not
 * traced itself. So its background work and its requests to the replicated state make no spans.
 * Reference: docs/reference/tracing.md.
 *
 * A trace context identifies a span, so that other spans can be its children or link to it. For
 * example, a request `PAY` to `order/42` that starts a promise and sends `SHIP` to `parcel/7` makes
 * these spans:
 * - the request, from its arrival to its answer;
 * - `turn order/PAY`, as a child of the request;
 * - `commit order`, the `invoke` of the promise and the sending of `SHIP`, as children of the turn;
 * - the processing of `SHIP`, as a child of the sending, possibly on another node.
 *
 * A span's name contains the entity's type but never its id, because tracing tools group spans by
 * name.
 */
import { type EntityAddress, INSPECT, WATCH } from '../../../../protocol/entities/index.ts'
import type {
  Outcome,
  Pid,
  ReplyTo,
  Span,
  SpanAttributes,
  SpanOptions,
  TraceContext,
} from '../../../../src/runtime/index.ts'
import type { ActorTracing } from '../../../../src/runtime/tracing/actor-tracing.ts'
import {
  isSampled,
  messagingSpan,
  rpcSpan,
  startSpan,
} from '../../../../src/runtime/tracing/spans.ts'
import { attributesOf } from '../../client/spans.ts'
import type { MessageEvent } from '../../define/messages.ts'
import type { Hosted, InvocationEvent, Turn } from '../../define/turn.ts'
import type { Change } from '../../store/change.ts'
import { decodeData } from '../../store/data.ts'
import type { Attempt } from '../../store/receipts.ts'
import { type Deferred, type EntityRecord, nameOf, type Timer } from '../../store/record.ts'
import type { Commit } from '../../store/storage.ts'
import { isMessage, isReminder } from '../../store/stored-messages.ts'
import { traceOf, traceOfRun, withTrace } from '../../store/traces.ts'
import { isQuery } from '../inspection/queries.ts'
import type { Invoked } from '../invocations/invocations.ts'
import type { Item } from '../turns/inbox.ts'

/** What gets a turn: a request, mail or an invocation's event, a timer, or a deferred message. */
export type Work =
  | Item
  | { readonly kind: 'timer'; readonly timer: Timer }
  | { readonly kind: 'deferred'; readonly deferred: Deferred }

export class HostSpans {
  readonly #tracing: ActorTracing
  readonly #types: ReadonlyMap<string, Hosted>
  /** For each commit that is being prepared: the contexts of its turns that are sampled. */
  readonly #turns = new WeakMap<Change, TraceContext[]>()

  constructor(tracing: ActorTracing, types: ReadonlyMap<string, Hosted>) {
    this.#tracing = tracing
    this.#types = types
  }

  /**
   * Starts the span of an attempt, one try of a request, that has just arrived. The span ends with
   * the answer. Returns undefined if the attempt gets no span.
   */
  request(attempt: Attempt, held: ReplyTo | undefined): TraceContext | undefined {
    const { to, message, is_repeated } = attempt
    const parent = this.#tracing.received
    // Watchers and the web UI poll with these requests, which would flood the traces. So a poll
    // gets a span only if its caller is traced.
    const isPoll = message === WATCH || message === INSPECT || isQuery(attempt)
    if (held === undefined || (parent === undefined && isPoll)) return undefined
    const describe = () => ({
      ...rpcSpan('server', this.#methodOf(to, message), {
        ...attributesOf(to),
        'meseta.request.is_repeated': is_repeated,
      }),
      links: is_repeated ? [parent] : [],
    })
    return this.#tracing.hold(held, parent, describe, refusalIn).context
  }

  /** Starts the span of a turn. The kind of work decides the span's name and parent. */
  turn(address: EntityAddress, work: Work): Span {
    switch (work.kind) {
      case 'request':
        return this.#start(work.trace, () =>
          internal(`turn ${this.#methodOf(address, work.attempt.message)}`, address),
        )
      case 'event':
        return this.#start(work.trace, () =>
          internal(`turn ${address.entity}/${nameOfHeard(work)}`, address),
        )
      case 'timer':
        return this.#timerTurn(address, work.timer)
      case 'mail':
        return this.#messageTurn(address, work.value, 1)
      case 'deferred':
        return this.#messageTurn(address, work.deferred.event, 1)
    }
  }

  /**
   * A timer or a reminder begins a new trace, and only links to the turn that has set it. Otherwise
   * a timer of 30 days would make that turn's trace last 30 days.
   */
  #timerTurn(address: EntityAddress, timer: Timer): Span {
    const { id, event, failures = 0 } = timer
    const attempt = failures + 1
    // A message from another entity waits in a timer after its turn has failed.
    if (isMessage(timer) && !isReminder(event)) return this.#messageTurn(address, event, attempt)
    return this.#start(undefined, () => ({
      ...internal(`timer ${address.entity}/${nameOfTimer(timer)}`, address, {
        'meseta.timer.id': id,
        'meseta.attempt': attempt,
      }),
      links: [traceOf(event)],
    }))
  }

  /** A message from another entity continues the trace of its sender. */
  #messageTurn(address: EntityAddress, event: Uint8Array, attempt: number): Span {
    const cause = traceOf(event)
    return this.#start(cause, () => {
      const { type, from } = read(event)
      const own = { 'meseta.sender': from && nameOf(from), 'meseta.attempt': attempt }
      const attributes = { ...attributesOf(address), ...own }
      return messagingSpan('process', `${address.entity}/${type}`, attributes, cause)
    })
  }

  /**
   * Stores contexts in what a turn leaves behind, so that later turns can refer to this turn. Each
   * message to another entity gets a span for its sending, and carries that span's context. Each
   * new timer with a deadline carries the turn's context, unless the timer has a context already.
   * @param record the entity's stored value as it was before the turn
   */
  stamp(turn: Turn, record: EntityRecord, context: TraceContext): void {
    for (const [index, [to, event]] of turn.mail.entries()) {
      const span = this.#start(context, () =>
        messagingSpan('send', `${to.entity}/${read(event).type}`, attributesOf(to)),
      )
      span.end()
      turn.mail[index] = [to, withTrace(event, span.context ?? context)]
    }
    if (turn.timers === record.timers || turn.timers.length === 0) return
    const former = new Set(record.timers.map(({ event }) => event))
    turn.timers = turn.timers.map((timer) =>
      former.has(timer.event) || timer.at_ms === undefined || traceOf(timer.event) !== undefined
        ? timer
        : { ...timer, event: withTrace(timer.event, context) },
    )
  }

  /**
   * Calls `send` within a span for a message to an ordinary actor. That happens after the commit,
   * so `context` says to which turn the message belongs.
   */
  send(context: TraceContext, to: Pid, message: string, send: () => void): void {
    const span = this.#start(context, () => messagingSpan('send', message, { 'meseta.actor': to }))
    this.#tracing.carry(span.context, send)
    span.end()
  }

  /**
   * Remembers a sampled turn for the span of its commit. Also makes the turn's *effects*, the
   * functions that run after the commit, run within the turn's span, so that their log lines belong
   * to its trace.
   * @param effects the index of the turn's first effect. If earlier turns have added 3 effects, it
   *   is 3
   */
  awaitCommit(span: Span, change: Change, effects: number): void {
    for (let index = effects; index < change.effects.length; index++) {
      const effect = change.effects[index]!
      change.effects[index] = () => span.run(effect)
    }
    if (!isSampled(span.context)) return
    if (!this.#turns.has(change)) this.#turns.set(change, [])
    this.#turns.get(change)!.push(span.context)
  }

  /**
   * Returns the commit with spans that end when it succeeds or fails. Turns of several traces may
   * share a commit, and a span has only one parent. So a commit of 3 sampled turns gets 3 spans.
   */
  commit(address: EntityAddress, commit: Commit): Commit {
    const turns = this.#turns.get(commit.change)
    if (turns === undefined) return commit
    const own = { 'meseta.commit.is_write': commit.change.isWrite }
    const options = internal(`commit ${address.entity}`, address, own)
    const spans = turns.map((turn) => this.#tracing.tracer.start(turn, options))
    return {
      ...commit,
      done(version) {
        for (const span of spans) span.end()
        commit.done(version)
      },
      failed(why) {
        for (const span of spans)
          span.end(typeof why === 'string' ? 'ENTITY_UNAVAILABLE' : why.code)
        commit.failed(why)
      },
    }
  }

  /**
   * Starts the span of one attempt at an invocation, such as a promise. Each attempt is a child of
   * the turn that has started the invocation, also on another node. After a failure or a crash, the
   * span also links to that turn, and to the previous attempt if this node has made that.
   */
  invocation(address: EntityAddress, invoked: Invoked): Span {
    const { record, run, standIn, failures, previous, isResumed } = invoked
    const cause = traceOfRun(record, run)
    return this.#start(cause, () => {
      const { id, src } = standIn.actor as { id: string; src?: unknown }
      const name = typeof src === 'string' ? `${address.entity}/${src}` : address.entity
      const own = {
        'meseta.invocation.id': id,
        'meseta.attempt': failures + 1,
        'meseta.invocation.is_resumed': isResumed,
      }
      return {
        ...internal(`invoke ${name}`, address, own),
        links: failures > 0 || isResumed ? [cause, previous] : [],
      }
    })
  }

  #start(parent: TraceContext | undefined, describe: () => SpanOptions): Span {
    return startSpan(this.#tracing.tracer, parent, describe)
  }

  /**
   * Names a request, such as `order/PAY`. A caller may send any name, and the names of spans must
   * be few. So a name that is neither declared nor built in (`@…`) becomes `_OTHER`.
   */
  #methodOf({ entity }: EntityAddress, message: string): string {
    const isKnown = message.startsWith('@') || this.#types.get(entity)?.declared.has(message)
    return isKnown ? `${entity}/${message}` : '_OTHER'
  }
}

function internal(name: string, address: EntityAddress, own?: SpanAttributes): SpanOptions {
  return { name, kind: 'internal', attributes: { ...attributesOf(address), ...own } }
}

/** The error code in an encoded answer, or undefined if the answer is a success. */
/**
 * XState's own event names end in the id of an actor, and ids may be countless. So
 * `xstate.done.actor.payment-42` becomes `done: charge`, with the `src` of that actor.
 */
function nameOfHeard({ event, src }: InvocationEvent): string {
  const [, kind] = /^xstate\.(\w+)/.exec(event.type) ?? []
  if (kind === undefined) return event.type
  return typeof src === 'string' ? `${kind}: ${src}` : kind
}

/** `xstate.after.2000.(machine).open` becomes `after 2000 in open`. */
function nameOfTimer({ event, state }: Timer): string {
  const { type } = read(event)
  const [, delay] = /^xstate\.after\.([^.]+)/.exec(type) ?? []
  if (delay === undefined) return type
  return state?.length ? `after ${delay} in ${state.join('.')}` : `after ${delay}`
}

function refusalIn(answer: Uint8Array): string | undefined {
  const outcome = decodeData(answer) as Outcome<unknown>
  return outcome.ok ? undefined : outcome.error.code
}

/**
 * Decodes the type and the sender of an event. Never throws, because tracing must not fail a turn.
 */
function read(event: Uint8Array): Pick<MessageEvent, 'type' | 'from'> {
  try {
    const { type, from } = decodeData(event) as MessageEvent
    return { type, from }
  } catch {
    // The event is damaged. The event's own turn reports that error.
    return { type: '_OTHER' }
  }
}
