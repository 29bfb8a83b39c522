/**
 * The *tree* of an entity: its machine with all child actors, for the time of one turn. restore.ts
 * builds a tree from stored bytes, and save.ts stores it.
 *
 * The children are XState's own actors. The *root*, which is the entity's own machine, is not:
 * `Tree` calls that machine's `transition` itself. An XState actor would catch an error and end for
 * good. Here the error fails the turn, the turn is dropped, and the entity keeps its previous
 * state.
 *
 * `Tree` is also the *system* of the children, through which all their events pass (internals.ts).
 * An invocation does not run in the tree: a stand-in takes its place (stand-in.ts).
 */
import { type AnyActorLogic, type AnyActorScope, type AnyStateMachine, createActor } from 'xstate'
import { watchActions } from '../../../src/runtime/actor/statechart.ts'
import type { EntityContext, InvokeLimits } from '../define/definition.ts'
import { reasonOf } from '../define/messages.ts'
import type { Turn } from '../define/turn.ts'
import type { StandIn } from './exchange.ts'
import {
  type Actor,
  type Child,
  deliver,
  type Event,
  type Snapshot,
  System,
  stopChild,
  syncsSnapshots,
} from './internals.ts'
import type { Losses } from './losses.ts'
import { ROOT, RootReference } from './references.ts'
import { needsStandIn, standInOf } from './stand-in.ts'
import { Timers } from './timers.ts'

/**
 * A machine that takes more microsteps in one turn is in a loop, such as two states whose `always`
 * lead to each other. The turn fails, so that the loop does not block the node.
 */
const STEPS_MAX = 100_000
/** Thrown to leave XState's `transition` early, when the root has no transition for a message. */
const NOT_TAKEN = Symbol('not taken')

/** What all entities of one type share. */
export interface Definition {
  readonly machine: AnyStateMachine
  /** Changes with the states, invokes and delays of the machine (outline.ts). */
  readonly checksum: number
  /** The option `invokes`: by the `src` of an invocation, or by the id of its `invoke`. */
  readonly limits: ReadonlyMap<string, InvokeLimits>
  readonly losses: Losses
}

/**
 * The limits of an invocation, with their key in `invokes`. The id wins over the `src`: an
 * `invoke: { id: 'refund', src: 'charge' }` uses `invokes.refund` if that exists, and else
 * `invokes.charge`.
 */
export function limitsOf(
  { limits }: Definition,
  { actor }: StandIn,
): [string, InvokeLimits] | undefined {
  const name = [actor.id, actor.src as string].find((each) => limits.has(each))
  return name === undefined ? undefined : [name, limits.get(name)!]
}

/** A child at any depth, whether or not the child is still in its parent's `snapshot.children`. */
export interface Member {
  readonly actor: Child
  readonly parent: Actor
  /** The logic as its author wrote it. `actor.logic` is a wrapper, which `created` makes. */
  readonly logic: AnyActorLogic
  isRunning: boolean
}

/** The stored session and snapshot that a child gets in place of new ones. */
interface ChildRestoration {
  readonly session: string | undefined
  readonly snapshot: (scope: AnyActorScope) => unknown
}

type Action = Parameters<AnyActorScope['actionExecutor']>[0]

export class Tree extends System {
  readonly definition: Definition
  readonly turn: Turn
  readonly root: Actor = new RootReference(ROOT, ROOT, this, () => this.snapshot)
  /** By session. A parent comes before its children. */
  readonly members = new Map<string, Member>()
  readonly scheduler: Timers
  /** The current snapshot of the root. */
  snapshot!: Snapshot
  /**
   * While this is true, all events are dropped. A restored child reports its snapshot when it
   * starts, and the parent's `onSnapshot` must not run again in every turn.
   */
  isRestoring = false
  #bySystemId: Map<string, Actor> | undefined
  /** The events that wait for the root. */
  readonly #mailbox: Event[] = []
  /** What XState runs after the current transition, such as sends and the starts of children. */
  readonly #deferred: Array<() => void> = []
  /** Set by `revive`, for the actor that XState creates next. */
  #revival: ChildRestoration | undefined
  /** The root is in a transition or a handler, so events for the root wait in `#mailbox`. */
  #isBusy = false
  /** `offer` has sent a message, and the root has not reported its first microstep yet. */
  #isOffering = false
  /** The tree is about to be stored, so further events are dropped. */
  #isSettled = false
  /**
   * The first error of the root, which `settle` throws. If it were thrown at once, a child that has
   * sent the event would catch the error, and fail in the root's place.
   */
  #failure: { readonly error: unknown } | undefined
  #steps = 0

  constructor(definition: Definition, turn: Turn) {
    super()
    this.definition = definition
    this.turn = turn
    this.scheduler = new Timers(turn, (actor) => {
      if (actor !== this.root) this.members.get(actor.sessionId)!.isRunning = false
    })
  }

  /** Enters the initial state. */
  start(input: unknown): void {
    const { machine } = this.definition
    this.#isBusy = true
    this.snapshot = machine.getInitialSnapshot(this as never, input)
    if (this.snapshot.status === 'active') machine.start(this.snapshot)
    this.#advance(this.snapshot)
    this.#drain()
  }

  /**
   * Sends a message to the root, and returns whether the root has a transition for it. Asking
   * `snapshot.can` first would run each guard twice, and a guard that draws a random number could
   * give two answers. After false, the tree must not be saved.
   */
  offer(message: Event): boolean {
    const before = this.snapshot
    this.#isOffering = true
    this.root.send(message)
    // Early releases of XState 5 report no microsteps, so `can` must tell after all.
    if (this.#isOffering && this.#failure === undefined) return before.can(message)
    return this.#failure?.error !== NOT_TAKEN
  }

  /**
   * Runs the handler of a message. Events that the handler sends to the root wait until it returns.
   */
  handle(handler: () => void): void {
    this.#isBusy = true
    handler()
    this.#drain()
  }

  /**
   * Ends the work of the turn: the root takes the events of `cx.raise`, and later events are
   * dropped.
   * @throws what the machine has thrown
   */
  settle(): void {
    const { raised } = this.turn
    while (raised.length > 0) this.root.send(raised.shift()!)
    this.#isSettled = true
    if (this.#failure !== undefined) throw this.#failure.error
  }

  /** Creates a stored child, but does not start it. `newId` and `created` use `revival`. */
  revive(logic: AnyActorLogic, options: object, revival: ChildRestoration): Child {
    this.#revival = revival
    return createActor(logic, options)
  }

  find(session: string): Actor | undefined {
    return session === ROOT ? this.root : this.members.get(session)?.actor
  }

  isRunning(actor: Actor): boolean {
    if (actor === this.root) return this.snapshot.status === 'active'
    return this.members.get(actor.sessionId)?.isRunning === true
  }

  /** The root and the children that have not ended. */
  running(): Actor[] {
    const actors = this.isRunning(this.root) ? [this.root] : []
    for (const { actor, isRunning } of this.members.values()) if (isRunning) actors.push(actor)
    return actors
  }

  /** The stand-ins that have not ended, by `run`, which is the id of their invocation. */
  standIns(): Map<string, StandIn> {
    const found = new Map<string, StandIn>()
    for (const { actor, logic, isRunning } of this.members.values()) {
      const { run, input } = actor.getSnapshot()
      if (isRunning && needsStandIn(logic)) found.set(run, { actor, logic, input })
    }
    return found
  }

  /**
   * Gives the root its waiting events, one at a time, until the root finishes. After an error,
   * `#isBusy` stays true, so events that arrive later are not taken.
   */
  #drain(): void {
    const { machine } = this.definition
    this.#isBusy = true
    try {
      while (this.#mailbox.length > 0 && this.snapshot.status === 'active')
        this.#advance(machine.transition(this.snapshot, this.#mailbox.shift()!, this as never))
      this.#isBusy = false
    } catch (error) {
      this.#failure ??= { error }
    }
  }

  /**
   * Makes a snapshot the current one, and runs what its transition has deferred. A finished root
   * loses its timers.
   */
  #advance(snapshot: Snapshot): void {
    if (snapshot.status === 'error') throw snapshot.error
    this.snapshot = snapshot
    while (this.#deferred.length > 0) this.#deferred.shift()!()
    if (snapshot.status !== 'active') this.scheduler.cancelAll(this.root)
  }

  /**
   * Logs the rejection of an async action. XState ignores the action's promise, and an unhandled
   * rejection would end the node.
   */
  #watch(result: unknown): void {
    if (!(result instanceof Promise)) return
    result.catch((error) => this.turn.cx.log('error', `an async action failed: ${reasonOf(error)}`))
  }

  // ---- the scope of the root, as XState calls it

  readonly self = this.root
  readonly system = this

  readonly logger = (...items: unknown[]): void =>
    this.turn.cx.log('debug', items.map(reasonOf).join(' '))

  /**
   * Runs an action of the root. The actions of the initial state wait until the first snapshot
   * exists, because they may call `self.getSnapshot()`.
   */
  readonly actionExecutor = (action: Action): void => {
    if (this.snapshot === undefined) this.defer(() => this.actionExecutor(action))
    else this.#watch(action.exec?.(action.info, action.params))
  }

  defer(run: () => void): void {
    this.#deferred.push(run)
  }

  stopChild(child: Child): void {
    stopChild(child)
  }

  /**
   * Emits an event to the entity's watchers. A machine does not depend on its listeners, so an
   * event that is too large or cannot be encoded gives a warning, and does not fail the turn.
   */
  emit(event: Event): void {
    try {
      this.turn.emit(event)
    } catch (error) {
      const example = `emit ${event.type}: ${reasonOf(error)}`
      this.definition.losses.report(this.cx, 'warn', 'watchers do not get this event', example)
    }
  }

  // ---- its system

  /** `cxOf(self)` reads this as `self.system.cx`. */
  get cx(): EntityContext {
    return this.turn.cx
  }

  get(systemId: string): Actor | undefined {
    return this.#bySystemId?.get(systemId)
  }

  getAll(): Record<string, Actor> {
    return Object.fromEntries(this.#bySystemId ?? [])
  }

  override inspect(): { unsubscribe(): void } {
    const kind = 'an observer of an entity gets no events, so use cx.log'
    this.definition.losses.report(this.turn.cx, 'warn', kind, 'system.inspect()')
    return super.inspect()
  }

  /**
   * Passes an event to the root, to a child, or to an actor of another system.
   *
   * An event that comes after the turn is dropped with an error in the log, because nothing would
   * store its effect. Example: an async action calls `self.send` after an `await`.
   */
  relay(target: Actor, event: Event): void {
    if (this.isRestoring) return
    if (this.#isSettled || this.turn.isOver) {
      const advice = 'Only an invoked promise or callback can send events later'
      this.turn.cx.log('error', `dropped the event ${event.type}: its turn is over. ${advice}`)
    } else if (target === this.root) {
      this.#mailbox.push(event)
      if (!this.#isBusy) this.#drain()
    } else if ((target as Child).system === (this as never)) deliver(target, event)
    else target.send(event)
  }

  protected newId(): string {
    return this.#revival?.session ?? this.turn.cx.newId()
  }

  /**
   * Registers a new or restored child, and wraps its logic. An invocation gets a stand-in. A
   * restored child gets its stored snapshot, and its logic's `start` does not run again.
   */
  protected override created(actor: Child): void {
    const { logic, options } = actor
    const revival = this.#revival
    this.#revival = undefined
    // Every stored reference holds the session, so only 12 characters of the id are kept.
    actor.sessionId = actor.sessionId.slice(-12)
    this.members.set(actor.sessionId, { actor, parent: options.parent!, logic, isRunning: false })
    const inner: AnyActorLogic = needsStandIn(logic) ? standInOf(logic, actor, this.turn) : logic
    const getInitialSnapshot = (scope: AnyActorScope, input: unknown) => {
      scope.logger = this.logger
      watchActions(scope, (result) => this.#watch(result))
      return revival ? revival.snapshot(scope) : inner.getInitialSnapshot(scope, input)
    }
    actor.logic = {
      config: logic.config,
      getInitialSnapshot,
      start: (snapshot, scope) => revival || inner.start?.(snapshot, scope),
      transition: (snapshot, event, scope) => inner.transition(snapshot, event, scope),
      getPersistedSnapshot: (snapshot) => inner.getPersistedSnapshot(snapshot),
    } satisfies AnyActorLogic
    // XState itself subscribes once to a child whose parent has `onSnapshot`.
    this.#watchListeners(actor, 'subscribe', syncsSnapshots(actor) ? 1 : 0)
    this.#watchListeners(actor, 'on', 0)
  }

  /**
   * Warns if the author's code listens to a child, as with `child.subscribe(...)`. The listener is
   * a function and is not stored, so it would miss all later turns.
   * @param expected the number of calls that XState itself makes
   */
  #watchListeners(actor: Child, method: 'subscribe' | 'on', expected: number): void {
    const listen = actor[method]
    let count = 0
    actor[method] = (...args: unknown[]) => {
      const kind = 'a listener lasts only for its turn, so use onSnapshot or sendParent'
      if (++count > expected)
        this.definition.losses.report(this.turn.cx, 'warn', kind, `${actor.id}.${method}()`)
      return Reflect.apply(listen, actor, args)
    }
  }

  protected override started({ sessionId }: Child): void {
    this.members.get(sessionId)!.isRunning = true
  }

  protected override named(systemId: string, actor: Child): void {
    if ((this.get(systemId) ?? actor) !== actor)
      throw new Error(`two actors have the systemId ${systemId}`)
    this.#bySystemId = (this.#bySystemId ?? new Map()).set(systemId, actor)
  }

  protected override unnamed(actor: Child): void {
    const { systemId = '' } = actor.options
    if (this.get(systemId) === actor) this.#bySystemId?.delete(systemId)
  }

  /**
   * The root's first microstep after `offer` tells whether the message is taken. If it is not, the
   * throw keeps XState from going on to `always` transitions. Each microstep of any actor counts
   * toward `STEPS_MAX`.
   */
  protected override stepped(actor: Actor, isTaken: boolean): void {
    if (this.#isOffering && actor === this.root) {
      this.#isOffering = false
      if (!isTaken) throw NOT_TAKEN
    }
    if (++this.#steps <= STEPS_MAX) return
    const error = new RangeError(`the machine took more than ${STEPS_MAX} steps in one turn`)
    // A child would catch the error as its own failure, so the tree remembers the error too.
    this.#failure ??= { error }
    throw error
  }
}
