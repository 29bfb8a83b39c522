/**
 * The runtime as an actor's handlers see it (`Context`). Each call records an effect, which `flush`
 * carries out after the turn. If the turn throws, the effects are dropped. A call from outside a turn, as
 * from the handler of an HTTP server, gives the actor an empty turn.
 */
import type { Message, Payload, Reply } from '../../../protocol/schemas/message.ts'
import type { NodeParts } from '../parts.ts'
import { describeInvalidId, exactPid, isToken, nameOf, type Pid, parsePid } from '../pid.ts'
import type { Delivery, Host, LogLevel, Ports, Random, TimerOptions } from '../ports.ts'
import { denied, type Refusal } from '../remote/refusals.ts'
import { writeValues } from '../remote/value-writer.ts'
import type { ActorTracing } from '../tracing/actor-tracing.ts'
import { Asks } from './asks.ts'
import type {
  AskOptions,
  ChildSpec,
  Context,
  JobOutcome,
  RawPublish,
  RawSubscribe,
  ReplyTo,
} from './context.ts'
import { payloadOf } from './copy.ts'
import {
  type AskError,
  CALL,
  DEMONITOR,
  Envelope,
  LINK,
  MONITOR,
  type Outcome,
  REPLY,
  UNLINK,
} from './envelope.ts'
import { type ExitReason, NORMAL } from './exit.ts'
import * as mistakes from './mistakes.ts'
import { RawSubjects, type Subscriber } from './raw-subjects.ts'
import { Ring } from './ring.ts'
import { Timers } from './timers.ts'

export const ASK_TIMEOUT_MS = 5000

/** A recorded effect: an envelope to route, or a function to call. */
type Effect = Envelope | (() => void)

interface Recorded extends Subscriber {
  readonly spec: ChildSpec
  readonly phase: string
}

export abstract class EffectRecorder<Cell extends Recorded> implements Context {
  readonly self: Pid
  readonly id: string
  readonly owner: NodeParts<Cell>
  abstract readonly tracing: ActorTracing | undefined
  /** Monitors that this actor holds: ref -> target. */
  readonly monitors = new Map<number, Pid>()

  /** The message in service. */
  protected current: Envelope | undefined
  protected inTurn = false
  protected readonly raised: Array<{ readonly type: string }> = []
  readonly #effects = new Ring<Effect>(4)
  /** The actor has asked to stop in this turn, which happens after all other effects. */
  #stopReason: ExitReason | undefined
  #isFlushing = false
  /** An empty turn waits in the mailbox, or the actor has ended and the log says so. */
  #isWoken = false
  /** These are created on demand, because many actors never need them. */
  #asks: Asks | undefined
  #timers: Timers | undefined
  #raw: RawSubjects<Cell> | undefined
  #aborter: AbortController | undefined
  #nextAsk = 0
  #nextRef = 0

  /** The actor that this records for. */
  protected abstract readonly cell: Cell

  constructor(node: NodeParts<Cell>, id: string, serial: number) {
    this.owner = node
    this.id = id
    this.self = exactPid(id, node.name, node.incarnation, serial)
  }

  get asks(): Asks {
    this.#asks ??= this.#newAsks()
    return this.#asks
  }

  /** Not in the getter, because V8 allocates a closure's scope in each call of the function around it. */
  #newAsks(): Asks {
    return new Asks(this.ports.clock, (ask, outcome) =>
      this.owner.router.enqueue(this.cell, new Envelope(REPLY, outcome, this.self, this.self, ask)),
    )
  }

  protected get ownTimers(): Timers {
    this.#timers ??= new Timers(this.ports.clock, (run, cause) =>
      this.owner.callIn(cause, this.cell, run),
    )
    return this.#timers
  }

  get #rawSubjects(): RawSubjects<Cell> {
    this.#raw ??= new RawSubjects(this.owner, this.cell)
    return this.#raw
  }

  /** Carries out what the turn recorded. Throws if an effect cannot be carried out. */
  flush(): void {
    const effects = this.#effects
    this.#isFlushing = true
    for (let effect = effects.shift(); effect !== undefined; effect = effects.shift()) {
      if (typeof effect === 'function') effect()
      else {
        if (effect.type === REPLY) this.#asks?.answered(effect)
        this.owner.router.route(effect)
      }
    }
    this.#isFlushing = false
    const reason = this.#stopReason
    if (reason === undefined) return
    this.#stopReason = undefined
    this.owner.registry.stop(this.cell, reason, true)
  }

  #record(effect: Effect): void {
    if (this.inTurn || this.#isFlushing || this.#wake()) this.#effects.push(effect)
  }

  /** Makes sure that a turn follows. False if the actor has ended. */
  #wake(): boolean {
    const isAlive = this.cell.phase !== 'dead'
    if (this.#isWoken) return isAlive
    this.#isWoken = true
    if (isAlive)
      this.owner.call(this.cell, () => {
        this.#isWoken = false
      })
    else this.log('warn', `${this.id} has ended, so calls on its cx have no effect`)
    return isAlive
  }

  protected discardEffects(): void {
    this.#isFlushing = false
    this.#isWoken = false
    this.#effects.clear()
    this.raised.length = 0
    this.#stopReason = undefined
  }

  /** Ends timers, subscriptions, requests and jobs. Returns the requests that the actor has not answered. */
  protected releaseOwned(): ReplyTo[] {
    this.#timers?.clear()
    this.#raw?.close()
    this.#aborter?.abort()
    this.tracing?.abandon()
    return this.#asks?.abandon() ?? []
  }

  get timers(): number {
    return this.#timers?.size ?? 0
  }

  get subscriptions(): number {
    return this.#raw?.subscriptions ?? 0
  }

  // ---- Context

  get node(): string {
    return this.owner.name
  }

  get cluster(): string {
    return this.owner.cluster
  }

  get maxPayload(): number {
    return this.owner.connections.lane().maxPayload
  }

  get from(): Pid {
    return this.current?.from ?? ('' as Pid)
  }

  get random(): Random {
    return this.owner.ports.random
  }

  get host(): Host {
    return this.owner.ports.host
  }

  get ports(): Ports {
    return this.owner.ports
  }

  now(): number {
    const { steadyClock, ports } = this.owner
    return this.cell.spec.steadyClock === undefined ? ports.clock.now() : steadyClock.now()
  }

  monotonic(): number {
    return this.owner.ports.clock.monotonic()
  }

  newId(): string {
    return this.owner.ports.random.uuid()
  }

  log(level: LogLevel, message: string, fields?: Record<string, unknown>): void {
    mistakes.writeLine(this, level, message, fields)
  }

  send<M extends Message>(to: Pid, message: M, body: Payload<M>): void {
    if (message.name === undefined) this.#undeclared('send')
    const envelope = this.owner.router.toEnvelope(message.name, body, this.self, to, 0)
    this.tracing?.sending(envelope, this.inTurn)
    this.#record(envelope)
  }

  #undeclared(call: string): void {
    mistakes.warn(this, `the second argument of cx.${call} must be a declaration from message()`)
  }

  reply(body: unknown): void {
    this.answer(this.#request(), body)
  }

  refuse(error: AskError): void {
    this.deny(this.#request(), error)
  }

  #request(): ReplyTo | undefined {
    // A callback has a turn of its own, which does not know the request that led to it.
    if (this.current === undefined || (this.current.type === CALL && this.asks.unanswered > 0))
      this.log('warn', 'an answer outside a handler is dropped. Use cx.hold and cx.answer')
    return this.hold()
  }

  hold(): ReplyTo | undefined {
    const current = this.current
    if (current === undefined || current.ask === 0) return undefined
    const { from: to, ask, urgent } = current
    return urgent ? { to, ask, urgent } : { to, ask }
  }

  answer(held: ReplyTo | undefined, body: unknown): void {
    this.#respond(held, { ok: true, value: body })
  }

  deny(held: ReplyTo | undefined, error: AskError): void {
    const isValid = typeof error?.code === 'string'
    this.#respond(held, { ok: false, error: isValid ? error : this.#malformed(held, error) })
  }

  /** Other nodes drop a refusal without a code. A local asker may rely on getting it as it is. */
  #malformed(held: ReplyTo | undefined, error: AskError): AskError {
    const message = `a refusal by ${this.id} must be { code, message }, both strings`
    this.log('warn', message)
    const isRemote = held !== undefined && parsePid(held.to).node !== this.node
    return isRemote ? { code: 'INVALID_REPLY', message, details: error } : error
  }

  #respond(held: ReplyTo | undefined, outcome: Outcome<unknown>): void {
    if (held === undefined) return
    const { to, ask, urgent } = held
    this.#record(this.owner.router.toEnvelope(REPLY, outcome, this.self, to, ask, urgent))
    this.tracing?.answered(held, outcome)
  }

  ask<M extends Message>(
    to: Pid,
    message: M,
    body: Payload<M>,
    options: AskOptions,
    then: (outcome: Outcome<Reply<M>>) => void,
  ): void {
    if (message.name === undefined) this.#undeclared('ask')
    mistakes.checkRequest(this, 'ask', options, then)
    const ask = ++this.#nextAsk
    const timeoutMs = options.timeoutMs ?? ASK_TIMEOUT_MS
    const { router, onOutcome } = this.owner
    const envelope = router.toEnvelope(message.name, body, this.self, to, ask, options.urgent)
    this.tracing?.sending(envelope, this.inTurn)
    const settle: typeof then =
      onOutcome === undefined || envelope.wire === undefined
        ? then
        : (outcome) => {
            onOutcome(to, outcome)
            return then(outcome)
          }
    this.#record(() => {
      const group = envelope.wire === undefined ? undefined : router.asksTo(to)
      this.asks.expect(ask, timeoutMs, message, to, settle, group)
      router.route(envelope)
    })
  }

  after(id: string, delayMs: number, run: () => void, options?: TimerOptions): void {
    if (run === undefined && (typeof delayMs === 'function' || typeof id === 'function'))
      throw new TypeError('a timer needs an id: cx.after(id, delayMs, run)')
    if (Number.isNaN(delayMs)) throw new RangeError(`the delay of timer '${id}' is not a number`)
    if (id === undefined) mistakes.expect(this, 'string', id, 'the id of cx.after')
    mistakes.expectNumber(this, delayMs, 'the delay of cx.after')
    mistakes.checkOptions(this, 'after', options)
    const cause = options?.upkeep ? undefined : this.tracing?.active
    this.#record(() => this.ownTimers.set(id, delayMs, run, options, cause))
  }

  cancel(id: string): void {
    if (id === undefined) mistakes.expect(this, 'string', id, 'the id of cx.cancel')
    this.#record(() => this.ownTimers.cancel(id))
  }

  spawn<A>(spec: ChildSpec<A>): Pid {
    // A parent that handles `exited` hears of the failed child there. Any other would die with the child.
    if (!isToken(spec.id) && !this.cell.spec.behaviour.traps)
      throw new TypeError(describeInvalidId(spec.id))
    const { registry } = this.owner
    const serial = registry.nextSerial()
    this.#record(() => registry.spawn(spec as unknown as ChildSpec, this.cell, serial))
    return exactPid(spec.id, this.node, this.owner.incarnation, serial)
  }

  stop(target: Pid = this.self, given: ExitReason = NORMAL): void {
    const reason = mistakes.reasonOf(this, given)
    // Linked actors on other nodes get it as a message, when a throw could crash nobody.
    if (reason !== NORMAL) writeValues([{ reason: mistakes.asSpelled(reason) }])
    if (target !== this.self && target !== nameOf(this.self))
      this.#record(() => this.owner.registry.stopChild(this.cell, target, reason))
    else if (this.inTurn || this.#isFlushing || this.#wake()) this.#stopReason ??= reason
  }

  fence(name: string, untilMs: number, options: { readonly pauses?: boolean } = {}): void {
    const { pauses = false } = options
    mistakes.expectNumber(this, untilMs, 'the time of cx.fence')
    mistakes.checkOptions(this, 'fence', options)
    this.#record(() => {
      this.owner.fences.set(name, untilMs)
      this.owner.turns.resume(name, pauses)
    })
  }

  link(to: Pid): void {
    this.#control(LINK, to, 0)
  }

  unlink(to: Pid): void {
    this.#control(UNLINK, to, 0)
  }

  monitor(target: Pid): number {
    const ref = ++this.#nextRef
    this.#control(MONITOR, target, ref)
    return ref
  }

  demonitor(ref: number): void {
    mistakes.expectNumber(this, ref, 'the argument of cx.demonitor, from cx.monitor,')
    this.#record(() => {
      const target = this.monitors.get(ref)
      if (target === undefined) return
      this.owner.router.watch(new Envelope(DEMONITOR, ref, this.self, target, 0), this.cell)
    })
  }

  #control(type: string, to: Pid, ref: number): void {
    parsePid(to)
    this.#record(() =>
      this.owner.router.watch(new Envelope(type, ref, this.self, to, 0), this.cell),
    )
  }

  job<T>(
    start: (signal: AbortSignal) => Promise<T>,
    then?: (outcome: JobOutcome<T>) => void,
  ): void {
    const trace = this.tracing?.active
    const begin = this.tracing?.within(trace, start) ?? start
    const settle = (outcome: JobOutcome<T>) =>
      this.owner.callIn(trace, this.cell, () => {
        if (then === undefined && !outcome.ok) throw outcome.error
        return then?.(outcome)
      })
    this.#record(() => {
      this.#aborter ??= new AbortController()
      const { signal } = this.#aborter
      // `start` may throw before it returns a promise.
      new Promise<T>((resolve) => resolve(begin(signal))).then(
        (value) => settle({ ok: true, value }),
        (error: unknown) =>
          settle({ ok: false, error: error instanceof Error ? error : new Error(String(error)) }),
      )
    })
  }

  subscribe(
    subject: string,
    handle: (delivery: Delivery) => void,
    options: RawSubscribe = {},
  ): void {
    const { queue, lane, urgent } = options
    mistakes.checkOptions(this, 'subscribe', options)
    this.#record(() => this.#rawSubjects.subscribe(subject, handle, { queue, lane, urgent }))
  }

  unsubscribe(subject: string): void {
    mistakes.expect(this, 'string', subject, 'the subject of cx.unsubscribe')
    this.#record(() => this.#raw?.unsubscribe(subject))
  }

  whenRefused(subject: string, then: (error: AskError) => void): void {
    mistakes.expect(this, 'function', then, 'the second argument of cx.whenRefused')
    this.#record(() => this.#rawSubjects.whenRefused.set(subject, then))
  }

  /** Tells the actor if it wants to know. */
  brokerRefused(refusal: Refusal): void {
    const then = this.#raw?.whenRefused.get(refusal.subject)
    if (then !== undefined) this.owner.call(this.cell, () => then(denied(refusal)))
  }

  whenReconnected(then: () => void): void {
    mistakes.expect(this, 'function', then, 'the argument of cx.whenReconnected')
    this.#record(() => {
      this.#rawSubjects.whenReconnected = then
    })
  }

  /** Tells the actor if it wants to know. */
  brokerReconnected(): void {
    const then = this.#raw?.whenReconnected
    if (then !== undefined) this.owner.call(this.cell, then)
  }

  publish(subject: string, data: Uint8Array, options: RawPublish = {}): void {
    mistakes.checkOptions(this, 'publish', options)
    const bytes = payloadOf(data)
    this.#record(() => this.owner.router.publish(this.cell, subject, bytes, options))
  }

  request(
    subject: string,
    data: Uint8Array,
    options: AskOptions,
    then: (outcome: Outcome<Uint8Array>) => void,
  ): void {
    mistakes.checkRequest(this, 'request', options, then)
    const timeoutMs = options.timeoutMs ?? ASK_TIMEOUT_MS
    const bytes = payloadOf(data)
    const trace = this.tracing?.active
    this.#record(() => this.#rawSubjects.request(subject, bytes, timeoutMs, trace, then))
  }

  raise(event: { readonly type: string } & Record<string, unknown>): void {
    mistakes.expect(this, 'string', event?.type, 'the field "type" of the event of cx.raise')
    if (this.inTurn || this.#wake()) this.raised.push(event)
  }
}
