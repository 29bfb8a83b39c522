/**
 * The types that callers of entities work with. A *set* stands for all entities of one type, and
 * `set.get(id)` returns the *handle* of one entity. client.ts implements both.
 *
 * The *path* of a state names the state with its parents, as in `open.unpaid`.
 */

import type { EntityHistory } from '../../../protocol/entities/history.ts'
import type { EntityPage } from '../../../protocol/entities/index.ts'
import type { Message, Payload, Reply } from '../../../protocol/schemas/message.ts'
import type { CallError } from '../../../src/runtime/index.ts'
import type { EntityRequestOptions, EntityType } from '../define/definition.ts'
import type {
  AnswerTo,
  AnyEvent,
  InputArguments,
  MachineType,
  Signature,
} from '../define/plain-types.ts'
import type { Inspection } from '../host/inspection/inspection.ts'

export interface RemoveOptions extends EntityRequestOptions {
  /**
   * Also deletes the answers that the entity keeps for repeated requests, and the messages that
   * were sent to the entity. `remove` then resolves with true if the entity, such an answer or such
   * a message existed.
   */
  readonly erase?: boolean | undefined
}

/** The handle of the entity with one id. A request that fails rejects with a CallError. */
export interface EntityHandle<Ms extends readonly Message[], State> {
  /** Sends a message. Resolves with the entity's answer, once the turn is stored. */
  ask<M extends Ms[number]>(
    message: M,
    body: Payload<M>,
    options?: EntityRequestOptions,
  ): Promise<Reply<M>>
  /** The entity's current state. Undefined if the entity does not exist. */
  state(options?: EntityRequestOptions): Promise<State | undefined>
  /** The entity's current state, with its timers, its promises and its node. */
  inspect(options?: EntityRequestOptions): Promise<Inspection>
  /** Deletes the entity. Resolves with whether the entity existed. */
  remove(options?: RemoveOptions): Promise<boolean>
}

/** The entities of one type. */
export interface Entities<Ms extends readonly Message[] = readonly Message[], State = unknown> {
  get(id: string): EntityHandle<Ms, State>
}

/**
 * A committed state of an entity. Several watchers may get the same object, so do not change it.
 */
export interface EntityUpdate<View = unknown, Emitted = AnyEvent> {
  /** The view. Undefined while the entity does not exist. */
  readonly state: View | undefined
  /** The paths of the active states, such as `['open', 'open.unpaid']`. */
  readonly active: readonly string[]
  /** What the machine has emitted since the previous update. */
  readonly emitted: readonly Emitted[]
  /** The watcher was so far behind that some emitted events are lost. */
  readonly hasMissed: boolean
  /** The machine has finished. */
  readonly isDone: boolean
  /** Pass this cursor as `after` to a later `watch`, to continue after this update. */
  readonly cursor: string
}

/**
 * A watcher waits through an outage of its entity without an error. So only these listeners tell
 * that the last update may be outdated. If a listener throws, the watch throws that error.
 */
export interface OutageListeners {
  /** Called once for each outage: the entity has not answered for 10 s, or cannot be loaded. */
  readonly onOutage?: ((error: CallError) => void) | undefined
  /**
   * Called when the entity first answers, and again after each outage, before the updates follow.
   */
  readonly onLive?: (() => void) | undefined
}

export interface WatchOptions extends OutageListeners {
  /** The cursor of the last update that an earlier watch has seen. */
  readonly after?: string | undefined
  /** Ends the watch, which throws the signal's reason. */
  readonly signal?: AbortSignal | undefined
}

export interface WaitOptions {
  /** How long to wait before rejecting. Default: no limit. */
  readonly timeoutMs?: number | undefined
  readonly signal?: AbortSignal | undefined
}

/** What `waitFor` waits for: the path of a state, or a test of the view and the emitted events. */
export type Condition<View = unknown, Emitted = AnyEvent, Path = string> =
  Path | ((view: View, emitted: readonly Emitted[]) => boolean)

export interface Watchable<View = unknown, Emitted = AnyEvent, Path = string> {
  /**
   * Yields the current state, and then each change until the machine has finished. A reader that
   * falls 16 or more changes behind skips to the newest state.
   */
  watch(options?: WatchOptions): AsyncIterableIterator<EntityUpdate<View, Emitted>>
  /**
   * Resolves with the first view that meets the condition. Rejects with ENTITY_ENDED if the machine
   * finishes or the entity is removed before that.
   */
  waitFor(
    condition: Condition<View, Emitted, Path>,
    options?: WaitOptions & OutageListeners,
  ): Promise<View>
}

export interface HistoryOptions extends WaitOptions {
  /** Only the entries after the one with this cursor. */
  readonly after?: string | undefined
  /** Default 30,000. */
  readonly timeoutMs?: number | undefined
}

export interface WithHistory {
  /**
   * The entity's last turns, if its type has the option `history`. Rejects with NOT_FOUND if the
   * entity does not exist.
   */
  history(options?: HistoryOptions): Promise<EntityHistory>
}

export interface ListOptions<Path = string> extends WaitOptions {
  /**
   * Only the entities in this state, in the order in which they entered the state. Default: all
   * entities, sorted by id.
   */
  readonly state?: Path | undefined
  /** Only the ids that begin with this text. `prefix` cannot be combined with `state`. */
  readonly prefix?: string | undefined
  /** The most entities on a page. Default 100, at most 1,000. */
  readonly limit?: number | undefined
  /** The `next` of the previous page. */
  readonly after?: string | undefined
  /** Default 30,000. */
  readonly timeoutMs?: number | undefined
}

/** The entities of one type. `list` and `counts` read what is stored, and start no entity. */
export interface EntitySet<Handle, Path extends string = string> {
  readonly type: EntityType
  /** The handle for an id. This sends no request, and the entity need not exist. */
  get(id: string): Handle
  /** One page of the ids of the entities that exist. */
  list(options?: ListOptions<Path>): Promise<EntityPage>
  /** The number of entities in each state. */
  counts(options?: EntityRequestOptions): Promise<Record<Path, number>>
}

/**
 * The handle of one entity of a plain machine. A request resolves once its turn is stored, or
 * rejects with a CallError.
 */
export interface MachineHandle<S extends Signature>
  extends Omit<EntityHandle<[], S['state']>, 'ask'>,
    Watchable<S['view'], S['emitted'], S['path']> {
  /**
   * Starts the machine. A second `create` rejects with ENTITY_EXISTS, unless it repeats the first
   * request with the same `key`.
   */
  create(...args: InputArguments<S['input'], [options?: EntityRequestOptions]>): Promise<S['view']>
  /** Sends an event. Resolves with the view, or with the event's own answer if it has one. */
  send<Type extends S['event']['type']>(
    event: S['event'] & { readonly type: Type },
    options?: EntityRequestOptions,
  ): Promise<AnswerTo<S, Type>>
}

/** The entities of a plain machine. */
export type MachineSet<S extends Signature> = EntitySet<MachineHandle<S>, S['path']>

/** The entities of a type that declares its messages, which callers send with `ask`. */
export type MessageSet<Ms extends readonly Message[], State, View = State> = EntitySet<
  EntityHandle<Ms, State> & Watchable<View>
>

/** A `MessageSet` whose handles have the members of `More` too. */
export type MessageSetWith<Ms extends readonly Message[], State, View, More> = EntitySet<
  EntityHandle<Ms, State> & Watchable<View> & More
>

/** The set for a type of entity. `entitiesOf` returns a `ClientOf<Type, WithHistory>`. */
export type ClientOf<Type extends EntityType, More = unknown> =
  Type extends MachineType<infer S>
    ? EntitySet<MachineHandle<S> & More, S['path']>
    : Type extends EntityType<infer Ms, infer State, infer View>
      ? MessageSetWith<Ms, State, View, More>
      : never
