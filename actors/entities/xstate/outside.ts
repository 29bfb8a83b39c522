/**
 * Runs the real promise, callback or observable of an invocation, between the turns of its entity.
 * During a turn, a stand-in takes its place in the tree (stand-in.ts).
 *
 * `Outside` is the XState system of one invocation. The invocation sees the other actors of its
 * entity as they were last committed, and each event that it sends becomes a later turn. Actors are
 * named by session (references.ts).
 *
 * Example: a callback calls `sendBack({ type: 'TICK' })`. No machine is in memory to get that
 * event. So `relay` hands the event to the host, which restores the tree in a new turn and delivers
 * `TICK`.
 */
import { createActor } from 'xstate'
import { defined } from '../../../src/base/defined.ts'
import type { EntityContext } from '../define/definition.ts'
import type { Sent, StandIn } from './exchange.ts'
import {
  type Actor,
  type Child,
  deliver,
  type Event,
  isEnd,
  type Snapshot,
  System,
  stopChild,
} from './internals.ts'
import { isActor, Reference, replaced } from './references.ts'
import { CHANGED } from './stand-in.ts'
import { Tree } from './tree.ts'

export class Outside extends System {
  /** XState cancels the timers of each actor that ends. An invocation has none. */
  readonly scheduler = { cancelAll(): void {} }
  readonly #session: string
  readonly #actor: Child
  readonly #committed: () => Tree
  readonly #send: (sent: Sent) => void
  /** One object for each session, so that two references to the same actor are identical. */
  readonly #references = new Map<string, Actor>()
  /**
   * The snapshot that the parent already knows of. The stand-in reports a snapshot in the turn that
   * starts it, and in each turn that sends it an event. If the real actor then reports nothing new,
   * that report needs no turn.
   */
  #reported: unknown

  /**
   * @param committed returns the tree as it was last committed
   * @param send asks the host for a turn
   */
  constructor({ actor, logic, input }: StandIn, committed: () => Tree, send: (sent: Sent) => void) {
    super()
    this.#session = actor.sessionId
    this.#committed = committed
    this.#send = send
    this.#actor = createActor(logic, {
      id: actor.id,
      logger: (...items) => committed().logger(...items),
      ...this.#export({ parent: actor.options.parent!, input }),
    })
    this.#references.set(this.#session, this.#actor)
  }

  /** Starts the real actor. Each new snapshot of the active actor goes to the stand-in. */
  start(): void {
    let last: unknown
    // An initial snapshot that has only a `status` says no more than the stand-in's snapshot.
    if (Object.keys(defined(this.#fields())).length === 1)
      this.#reported = this.#actor.getSnapshot()
    this.#actor.subscribe({
      next: (snapshot) => {
        const event = { type: `xstate.snapshot.${this.#actor.id}` }
        if (snapshot !== this.#reported && snapshot.status === 'active')
          this.#send({ to: this.#session, event, fields: snapshot === last ? {} : this.#fields() })
        this.#reported = undefined
        last = snapshot
      },
      // `relay` reports a failure. Without this listener, XState could also throw it as unhandled.
      error() {},
    })
    this.#actor.start()
  }

  /** Delivers an event that a committed turn has sent to the stand-in. */
  send(event: Event): void {
    this.#reported = this.#actor.getSnapshot()
    if (this.#actor.getSnapshot().status === 'active') this.#actor.send(this.#export(event))
  }

  stop(): void {
    stopChild(this.#actor)
  }

  /** `cxOf(self)` reads this as `self.system.cx`. */
  get cx(): EntityContext {
    return this.#committed().cx
  }

  get(systemId: string): Actor | undefined {
    return this.#export(this.#committed().get(systemId))
  }

  getAll(): Record<string, Actor> {
    return this.#export(this.#committed().getAll())
  }

  /**
   * Passes on an event. There are three cases:
   * - An event for the real actor itself, such as the resolution of its promise, is delivered at
   *   once.
   * - The event with which the actor tells its parent that it has ended goes to the stand-in, as
   *   the result. The stand-in then ends too, and tells the parent within that turn.
   * - Any other event becomes a turn for its target.
   */
  relay(target: Actor, event: Event, source?: Actor): void {
    const { status } = this.#actor.getSnapshot()
    if (!(target instanceof Reference)) deliver(target, event)
    else if (source === this.#actor && status !== 'active' && isEnd(event))
      // Undefined fields are left out. An observable that has started again after a crash may end
      // without a value, and its stand-in then keeps the last stored value.
      this.#send({ to: this.#session, event, fields: defined(this.#fields()), isResult: true })
    else this.#send({ to: target.sessionId, event })
  }

  protected newId(): string {
    return this.#session
  }

  /** The actor's snapshot without `input`, which the stand-in already has. */
  #fields(): object {
    const snapshot = this.#actor.getSnapshot()
    const { input, ...fields } = this.#actor.logic.getPersistedSnapshot?.(snapshot) ?? snapshot
    return fields
  }

  /** Replaces the actors of a turn in a value with references that outlast the turn. */
  #export<T>(value: T): T {
    return replaced(value, isActor, (actor) => {
      if (!((actor as Child).system instanceof Tree)) return actor
      const { id, sessionId } = actor
      if (!this.#references.has(sessionId))
        this.#references.set(sessionId, this.#referenceTo(id, sessionId))
      return this.#references.get(sessionId)
    })
  }

  /** A reference that reads the last committed snapshot. An actor that is gone reads as stopped. */
  #referenceTo(id: string, session: string): Reference {
    return new Reference(id, session, this, () =>
      this.#export(
        this.#committed().find(session)?.getSnapshot() ?? ({ status: 'stopped' } as Snapshot),
      ),
    )
  }
}

/**
 * The event that a turn delivers for something that an invocation has sent. New snapshot fields
 * become a `CHANGED` event for the stand-in, and references become the actors of this turn.
 */
export function imported(tree: Tree, { event, fields }: Sent): Event {
  return replaced(fields ? { type: CHANGED, fields } : event, isActor, (actor) =>
    (actor as Child).system instanceof Outside ? tree.find(actor.sessionId) : actor,
  )
}
