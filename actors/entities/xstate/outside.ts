/**
 * A real promise, callback or observable, which runs between turns. This is its system: it sees the other actors of
 * its entity as they were last committed, and each event that it sends becomes a turn.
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
  readonly scheduler = { cancelAll(): void {} }
  readonly #session: string
  readonly #actor: Child
  readonly #committed: () => Tree
  readonly #send: (sent: Sent) => void
  readonly #references = new Map<string, Actor>()
  /** The stand-in reports a snapshot at its start and for each event. If ours says no more, it needs no turn. */
  #reported: unknown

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

  start(): void {
    let last: unknown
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
      error() {},
    })
    this.#actor.start()
  }

  send(event: Event): void {
    this.#reported = this.#actor.getSnapshot()
    if (this.#actor.getSnapshot().status === 'active') this.#actor.send(this.#export(event))
  }

  stop(): void {
    stopChild(this.#actor)
  }

  /** For `cxOf`. */
  get cx(): EntityContext {
    return this.#committed().cx
  }

  get(systemId: string): Actor | undefined {
    return this.#export(this.#committed().get(systemId))
  }

  getAll(): Record<string, Actor> {
    return this.#export(this.#committed().getAll())
  }

  relay(target: Actor, event: Event, source?: Actor): void {
    const { status } = this.#actor.getSnapshot()
    if (!(target instanceof Reference)) deliver(target, event)
    else if (source === this.#actor && status !== 'active' && isEnd(event))
      // An observable that has started again may end without a value, and then keeps its last one.
      this.#send({ to: this.#session, event, fields: defined(this.#fields()), isResult: true })
    else this.#send({ to: target.sessionId, event })
  }

  protected newId(): string {
    return this.#session
  }

  #fields(): object {
    const snapshot = this.#actor.getSnapshot()
    const { input, ...fields } = this.#actor.logic.getPersistedSnapshot?.(snapshot) ?? snapshot
    return fields
  }

  /** Replaces the actors of a turn, which end with it, by references that last. */
  #export<T>(value: T): T {
    return replaced(value, isActor, (actor) => {
      if (!((actor as Child).system instanceof Tree)) return actor
      const { id, sessionId } = actor
      if (!this.#references.has(sessionId))
        this.#references.set(sessionId, this.#referenceTo(id, sessionId))
      return this.#references.get(sessionId)
    })
  }

  #referenceTo(id: string, session: string): Reference {
    return new Reference(id, session, this, () =>
      this.#export(
        this.#committed().find(session)?.getSnapshot() ?? ({ status: 'stopped' } as Snapshot),
      ),
    )
  }
}

/** Replaces the references in the event of an invocation by the actors of this turn. */
export function imported(tree: Tree, { event, fields }: Sent): Event {
  return replaced(fields ? { type: CHANGED, fields } : event, isActor, (actor) =>
    (actor as Child).system instanceof Outside ? tree.find(actor.sessionId) : actor,
  )
}
