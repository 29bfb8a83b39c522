/**
 * All that entities know of XState beyond its manual. XState has no way to replace the system of an actor, so this
 * file implements the calls that actors make on theirs, and gives them names that the other files use.
 * test/actors/entities-xstate.test.ts runs it with the oldest and the newest XState that a project may bring.
 */
import type { AnyActor, AnyMachineSnapshot, AnyStateMachine, AnyTransitionDefinition } from 'xstate'

export type Event = { readonly type: string }
export type State = AnyStateMachine['root']
/** Of any actor. Only the snapshot of a machine has all of these fields. */
export type Snapshot = AnyMachineSnapshot & { readonly run?: string; readonly input?: unknown }

export interface Actor {
  readonly id: string
  /** Unique in its entity, and the same in every turn. */
  readonly sessionId: string
  getSnapshot(): Snapshot
  send(event: Event): void
}

/** An actor that XState has created. */
export type Child = AnyActor

export const INIT = 'xstate.init'
export const STOP = 'xstate.stop'
/** The timer of an `after` has the id `xstate.after.DELAY.STATE_ID`. */
export const AFTER = 'xstate.after.'

/** Whether this tells a parent that its child has ended. */
export function isEnd({ type }: Event): boolean {
  return type.startsWith('xstate.done.actor.') || type.startsWith('xstate.error.actor.')
}

/** Whether XState has made up this `src`, for logic that an `invoke` has inline. */
export function isInline(src: unknown): boolean {
  return String(src).startsWith('xstate.invoke.')
}

/** The types of the events that an action emits. `undefined` stands for those that a function chooses. */
export function emittedBy(action: unknown): Array<string | undefined> {
  const { type, event } = Object(action) as { type?: string; event?: Partial<Event> }
  return type === 'xstate.emit' || type === 'xstate.enqueueActions' ? [event?.type] : []
}

/** Whether it comes from `assign`, `emit` or the like. Such a function has an empty body, and XState does its work. */
export function isBuiltIn(action: object): boolean {
  return 'resolve' in action
}

/** The transitions whose guards allow an event, also in a machine that has finished. */
export function transitionsFor(
  snapshot: AnyMachineSnapshot,
  event: Event,
): AnyTransitionDefinition[] {
  return snapshot.machine.getTransitionData(snapshot, event)
}

/** The snapshot's own list, in the order in which XState tries their `always`. Empty unless it is a machine's. */
export function activeStates(snapshot: AnyMachineSnapshot): State[] {
  return snapshot._nodes ?? []
}

/** Whether its parent gets each of its snapshots, as for `onSnapshot`. */
export function syncsSnapshots({ options }: Child): boolean {
  return Boolean((options as { syncSnapshot?: boolean }).syncSnapshot)
}

/** `send` would lead back to the system. */
export function deliver(child: Actor, event: Event): void {
  ;(child as unknown as { _send(event: Event): void })._send(event)
}

/** `stop` refuses an actor that has a parent. */
export function stopChild(child: Actor): void {
  ;(child as unknown as { _stop(): void })._stop()
}

interface Inspected {
  readonly type: string
  readonly actorRef: Child
  readonly _transitions: ReadonlyArray<{ readonly target?: unknown; readonly actions: unknown[] }>
}

export abstract class System {
  abstract get(systemId: string): Actor | undefined
  abstract getAll(): Record<string, Actor>
  /** For an actor that is spawned without one. */
  protected abstract newId(): string
  abstract relay(target: Actor, event: Event, source?: Actor): void

  /** The child has no snapshot yet, so its logic can still be replaced. */
  protected created(_child: Child): void {}
  protected started(_child: Child): void {}
  protected named(_systemId: string, _child: Child): void {}
  protected unnamed(_child: Child): void {}
  /** @param isTaken what `snapshot.can` says of the event of this microstep */
  protected stepped(_actor: Actor, _isTaken: boolean): void {}

  /** An observer would not outlast its turn, so it gets no events. */
  inspect(): { unsubscribe(): void } {
    return { unsubscribe() {} }
  }

  _bookId(): string {
    return this.newId()
  }

  _relay(source: Actor | undefined, target: Actor, event: Event): void {
    this.relay(target, event, source)
  }

  _register(_sessionId: string, child: Child): void {
    this.started(child)
  }

  _set(systemId: string, child: Child): void {
    this.named(systemId, child)
  }

  _unregister(child: Child): void {
    this.unnamed(child)
  }

  _sendInspectionEvent({ type, actorRef, _transitions }: Inspected): void {
    if (type === '@xstate.actor') this.created(actorRef)
    if (type !== '@xstate.microstep') return
    const isTaken = _transitions.some(({ target, actions }) => target || actions.length > 0)
    this.stepped(actorRef, isTaken)
  }
}
