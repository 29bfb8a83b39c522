/**
 * One hosted actor: its mailbox, its XState actor, and everything that ends with it. A cell is data
 * with the `Context` that uses it. The registry controls its life cycle, and the run queue gives it
 * turns.
 */
import type { AnyMachineSnapshot, Snapshot } from 'xstate'
import { version } from '../../version.ts'
import { Meter } from '../inspect/meter.ts'
import type { NodeParts } from '../parts.ts'
import type { Pid } from '../pid.ts'
import type { TimerHandle } from '../ports.ts'
import { ActorTracing } from '../tracing/actor-tracing.ts'
import { admissionOf } from './accepted.ts'
import type { RuntimeContext, Unhandled } from './behaviour.ts'
import type { Behaviour, ChildSpec, ReplyTo } from './context.ts'
import { EffectRecorder } from './effects.ts'
import { call, type Envelope, REPLY } from './envelope.ts'
import type { ExitReason } from './exit.ts'
import { HostedActor } from './hosted-actor.ts'
import { Mailbox } from './mailbox.ts'
import { MailboxMemory } from './mailbox-memory.ts'
import { asSpelled } from './mistakes.ts'

const MAILBOX_MAX = 100_000

/** The node of a cell. */
export type Owner = NodeParts<Cell>

/** One end of a link. */
export interface Link {
  readonly other: Pid
  /** This end's address, as the other end knows it. */
  readonly me: Pid
}

/** `stopping` still serves messages; `dead` serves none. */
export type CellPhase = 'active' | 'stopping' | 'dead'

/** The exception of a turn. */
export interface Failure {
  readonly error: unknown
}

/** A stop under way. */
export interface Stop {
  readonly reason: ExitReason
  killTimer: TimerHandle
  /** Called at the end. A later caller replaces an earlier one. */
  onEnd: (() => void) | undefined
  /** It has reported that it is ready, and its children are being stopped. */
  descending: boolean
}

export class Cell extends EffectRecorder<Cell> implements RuntimeContext {
  readonly serial: number
  readonly spec: ChildSpec
  readonly parent: Cell | undefined
  /** In the order of starting. */
  readonly children = new Set<Cell>()
  /** Its own fence, or its parent's. */
  readonly fencedBy: string | undefined
  readonly mailbox: Mailbox
  readonly tracing: ActorTracing | undefined

  phase: CellPhase = 'active'
  /** Only in the phase `stopping`. */
  stopping: Stop | undefined
  /** Whether it is in the run queue. */
  queued = false
  /** Whether it is in the run queue for urgent messages. */
  queuedUrgent = false
  /** Whether it waits behind a closed fence. */
  paused = false
  /** Its last turn is over, but a fence closed before its effects were carried out. */
  interrupted = false
  /** How often its supervisor has restarted the actor with this id. */
  readonly restarts: number
  handled = 0
  steps = 0
  readonly startedMs: number
  readonly meter: Meter

  /** Links by `linkKey`. */
  readonly links = new Map<string, Link>()
  /** Links that have ended and whose notice waits in the mailbox. */
  readonly exits = new Set<string>()
  /** Actors that monitor this one. */
  readonly watchers = new Map<string, { readonly pid: Pid; readonly ref: number }>()

  #actor: HostedActor | undefined
  #failure: Failure | undefined
  /** The statechart has reached its final state. */
  #done = false
  #terminated = false

  protected get cell(): Cell {
    return this
  }

  constructor(
    node: Owner,
    spec: ChildSpec,
    serial: number,
    parent: Cell | undefined,
    restarts: number,
  ) {
    super(node, spec.id, serial)
    this.spec = spec
    this.serial = serial
    this.parent = parent
    this.restarts = restarts
    const memory =
      spec.mailboxMemory === undefined
        ? (parent?.mailbox.memory ?? new MailboxMemory(node.mailboxMemory, node.ports))
        : new MailboxMemory(spec.mailboxMemory)
    this.mailbox = new Mailbox(spec.mailboxMax ?? MAILBOX_MAX, memory)
    this.fencedBy = spec.fence ?? parent?.fencedBy
    const isTraced = spec.traced ?? parent?.tracing?.isTraced ?? true
    this.tracing = node.tracer && new ActorTracing(node.tracer, spec.behaviour.label, isTraced)
    if (spec.steadyClock !== undefined) node.steadyClock.advanceTo(spec.steadyClock.notBeforeMs)
    this.startedMs = this.monotonic()
    this.meter = new Meter(this.startedMs)
  }

  // ---- RuntimeContext

  get version(): string {
    return version
  }

  /**
   * A statechart keeps this in its context, and may give it to the actors that it invokes. With `sessionId`,
   * `ref` and `send`, XState's `getPersistedSnapshot` takes it for an actor, and does not copy the node.
   */
  get sessionId(): string {
    return this.self
  }

  get ref(): this {
    return this
  }

  toJSON(): undefined {
    return undefined
  }

  watch(result: unknown): void {
    if (result instanceof Promise) this.#crashOnRejection(result)
  }

  #crashOnRejection(result: Promise<unknown>): void {
    result.catch((error: unknown) => {
      if (this.phase === 'dead') this.owner.report(this, 'a promise', error)
      this.owner.call(this, () => {
        throw error
      })
    })
  }

  unhandled(envelope: Envelope, code: Unhandled, why?: string): void {
    this.owner.deadLetters.add(envelope, code, why)
    if (envelope.ask === 0) return
    const held = { to: envelope.from, ask: envelope.ask }
    this.deny(held, {
      code,
      message: why ?? `${this.id} does not accept ${envelope.type} in its current state`,
    })
  }

  defer(envelope: Envelope, max: number): void {
    if (this.mailbox.deferred >= max) {
      const why = `${this.id} has already deferred ${max} messages, and does not accept ${envelope.type} yet`
      this.unhandled(envelope, 'MAILBOX_FULL', why)
      return
    }
    // The mailbox answers for it again.
    this.asks.answered({ to: envelope.from, ask: envelope.ask })
    this.mailbox.defer(envelope)
  }

  // ---- life cycle, driven by the registry and the run queue

  /** Creates and starts the XState actor: the init turn. Returns the error if it threw. */
  start(): Failure | undefined {
    this.inTurn = true
    const actor = new HostedActor(this.spec.behaviour.logic, {
      id: this.id,
      input: { cx: this, args: this.spec.args },
      clock: this.#machineClock(),
      logger: (...items: unknown[]) => this.log('debug', items.map(String).join(' ')),
    })
    this.#actor = actor
    this.#bindToTurns(actor)
    actor.subscribe({
      error: (error: unknown) => {
        this.#failure ??= { error }
      },
      complete: () => {
        // A statechart in its final state is done, and so is the actor.
        this.#done = true
        if (this.#failure === undefined && this.phase !== 'dead') this.stop()
      },
    })
    actor.start()
    this.#drainRaised()
    this.inTurn = false
    return this.#failure
  }

  /** The clock for XState: its delayed events are turns of the actor, and die with it. */
  #machineClock() {
    return {
      setTimeout: (run: () => void, delayMs: number): object => {
        const id = {}
        this.ownTimers.set(id, delayMs, run, undefined, this.tracing?.active)
        return id
      },
      clearTimeout: (id: object): void => this.ownTimers.cancel(id),
    }
  }

  /**
   * Promises and callbacks invoked by a statechart may answer at any time. Their answers become
   * turns, so that effects are carried out and a rejection is a crash like any other.
   */
  #bindToTurns({ system }: HostedActor): void {
    const relay = system._relay
    // V8 puts a function that is written straight into a field in the old generation. That would keep a cell that
    // has ended until the next full collection.
    const relayInTurn: typeof relay = (source, target, event) => {
      if (this.inTurn) relay(source, target, event)
      // A closure here would cost every turn the allocation of its scope.
      else this.owner.callIn(this.tracing?.active, this, relay.bind(null, source, target, event))
    }
    system._relay = relayInTurn
  }

  /** One turn. Returns the error if it threw; none of its effects may be carried out then. */
  serve(envelope: Envelope): Failure | undefined {
    if (this.#done) {
      this.owner.router.undeliverable(envelope)
      return undefined
    }
    let event = envelope
    if (envelope.ask !== 0) {
      if (envelope.type === REPLY) {
        const then = this.asks.take(envelope)
        if (then === undefined) return undefined
        event = call(then, this.self)
      } else this.asks.received(envelope)
    }
    this.inTurn = true
    this.steps = 0
    this.current = event
    this.#actor!.send(event)
    this.#drainRaised()
    if (this.spec.behaviour.settled !== undefined) this.#settle(this.spec.behaviour.settled)
    this.current = undefined
    this.inTurn = false
    if (this.mailbox.deferred > 0 && this.#failure === undefined) this.#resumeDeferred()
    return this.#failure
  }

  #resumeDeferred(): void {
    const snapshot = this.snapshot as AnyMachineSnapshot
    if (this.mailbox.resume(({ type }) => admissionOf(snapshot, type) !== 'deferred'))
      this.owner.turns.wake(this, false)
  }

  #drainRaised(): void {
    while (this.raised.length > 0) {
      const event = this.raised.shift()
      if (this.#failure !== undefined) return
      this.#actor!.send(event)
    }
  }

  #settle(hook: NonNullable<Behaviour<unknown>['settled']>): void {
    while (this.#failure === undefined && !this.#done) {
      try {
        this.watch(hook(this.snapshot, this))
      } catch (error) {
        this.#failure = { error }
      }
      if (this.raised.length === 0) return
      this.#drainRaised()
    }
  }

  /** Its last turn, once. */
  terminate(reason: ExitReason): void {
    const hook = this.spec.behaviour.terminate
    if (hook === undefined || this.#terminated || this.owner.turns.isFenced(this)) return
    this.#terminated = true
    this.inTurn = true
    try {
      this.watch(hook(this.snapshot, asSpelled(reason), this))
      this.flush()
    } catch (error) {
      this.discardEffects()
      this.owner.report(this, 'terminate', error)
    }
    this.inTurn = false
  }

  /** Releases everything that the actor owns, so that none of its code runs again. Returns the unanswered requests. */
  release(): ReplyTo[] {
    this.phase = 'dead'
    // Stopping is a step too.
    this.steps = 0
    const owed = this.releaseOwned()
    const children = (this.snapshot as { children?: object } | undefined)?.children ?? {}
    // A machine that threw leaves its invoked children running.
    for (const invoked of Object.values(children)) {
      ;(invoked as { _stop?: () => void } | undefined)?._stop?.()
    }
    this.#actor?.stop()
    this.discardEffects()
    return owed
  }

  get snapshot(): Snapshot<unknown> | undefined {
    return this.#actor?.getSnapshot()
  }
}
