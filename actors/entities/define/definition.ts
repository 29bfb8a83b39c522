/**
 * Types of entities, as their authors write them: the options of `entity()`, and the `cx` that an
 * entity's code gets. This file has only types. Guide: docs/develop/entities.md.
 */
import type { TSchema } from 'typebox'
import type { AnyStateMachine, SnapshotFrom } from 'xstate'
import type { EntityAddress } from '../../../protocol/entities/index.ts'
import type { Message, Payload, Received, Reply } from '../../../protocol/schemas/message.ts'
import type { NoPromise } from '../../../src/runtime/actor/behaviour.ts'
import type { AskError, LogLevel, Pid, Random } from '../../../src/runtime/index.ts'

/**
 * The right to answer one request in a later turn, from `cx.hold()`. It is plain data, so the
 * entity can keep it in its state, and it stays valid on any node.
 *
 * For example, a lock holds a second `ACQUIRE`, and answers that request in the turn of `RELEASE`.
 */
export interface HeldRequest<Answer = unknown> {
  readonly caller: string
  readonly number: number
  readonly key?: string
  readonly message: string
  /** Carries the type of the answer for the compiler, and never has a value. */
  readonly '~answer'?: Answer
}

export interface EntityRequestOptions {
  /**
   * Requests to one entity with the same key take effect once, and get the same answer. For
   * example, a web form that is submitted twice with the key `payment-17` pays once.
   */
  readonly key?: string | undefined
  /** How long the caller waits for the answer. Default 30,000, at most 300,000. */
  readonly timeoutMs?: number | undefined
  /** Rejects the request with the signal's reason. The request may still take effect. */
  readonly signal?: AbortSignal | undefined
}

/**
 * How an entity reaches the world. Answers, messages and reminders wait until the turn's state is
 * stored. If the turn throws, none of them happens.
 */
export interface EntityContext<Answer = unknown> {
  readonly id: string
  readonly self: EntityAddress
  /** The entity that has sent the current message, if any. */
  readonly from: EntityAddress | undefined
  readonly random: Random
  now(): number
  newId(): string
  log(level: LogLevel, message: string, fields?: Record<string, unknown>): void

  /** Answers the current request. Only the first answer of a turn counts. */
  reply(answer: Answer): void
  /** Answers the current request with an error. Unlike a throw, this keeps the turn's changes. */
  refuse(error: AskError): void
  /**
   * Leaves the current request open, for `answer` or `deny` in a later turn. Undefined if the
   * message is not a request.
   */
  hold(): HeldRequest<Answer> | undefined
  /** Answers a held request. Does nothing for `undefined`. */
  answer<Held>(held: HeldRequest<Held> | undefined, answer: NoInfer<Held>): void
  /** Answers a held request with an error. Does nothing for `undefined`. */
  deny(held: HeldRequest | undefined, error: AskError): void

  /**
   * Sends a message. An entity of the same service gets the message exactly once, and in the order
   * of sending. Any other actor gets it at most once.
   */
  send<M extends Message>(to: EntityAddress | Pid, message: M, body: Payload<M>): void
  /** Asks another entity. Call `ask` in an invoked promise, because a turn cannot wait. */
  ask<M extends Message>(
    to: EntityAddress,
    message: M,
    body: Payload<M>,
    options?: EntityRequestOptions,
  ): Promise<Reply<M>>
  /**
   * Gives this entity a message after a delay, even if the entity is idle or has moved by then. A
   * reminder replaces an earlier reminder with the same id: `remind('expire', 60_000, ...)` in
   * every turn fires one minute after the last turn.
   */
  remind<M extends Message>(id: string, delayMs: number, message: M, body: Payload<M>): void
  /** Cancels the reminder with this id, if there is one. */
  cancel(id: string): void
  /** Gives the machine an event after the current handler or transition, in the same turn. */
  raise(event: { readonly type: string } & Record<string, unknown>): void
  /** Deletes the state and the timers at the end of this turn. The next message starts the entity afresh. */
  remove(): void
}

/** The `input` of an entity's machine. */
export interface EntityInput {
  readonly id: string
  readonly cx: EntityContext
}

/** One handler for each message, by the name of the message. */
export type EntityHandlers<State, Ms extends readonly Message[]> = {
  // This maps over names. If it mapped over messages and renamed the keys with `as`, the compiler
  // would not infer the parameters of a handler.
  [Name in Ms[number]['name']]: EntityHandler<State, Extract<Ms[number], { name: Name }>>
}

type EntityHandler<State, M extends Message> = (
  state: State,
  body: Received<M>,
  cx: EntityContext<M['reply'] extends undefined ? unknown : Reply<M>>,
) => NoPromise

/**
 * By version, and then by the name of a message: a function from a body of the previous version to
 * a body of that version.
 */
export type MessageMigrations = Readonly<
  // biome-ignore lint/suspicious/noExplicitAny: the types of former versions no longer exist
  Record<number, Readonly<Record<string, (body: any) => unknown>>>
>

/** The options of every type. */
export interface TypeOptions {
  /**
   * Names the type in everything that is stored, so the label must never change. Up to 48 letters,
   * digits, `-` and `_`.
   */
  readonly label: string
  /**
   * Raise the version when the form of the state or of a message changes. A node with version 2
   * refuses to load a state that version 3 has stored. Default 1.
   */
  readonly version?: number
  /** Returns a stored state of a lower version in the form of this one. Without it, the state is used as it is. */
  // biome-ignore lint/suspicious/noExplicitAny: the types of former versions no longer exist
  readonly migrate?: (stored: any, version: number) => unknown
  /** The messages that each version has changed, as in `{ 2: { CLOSE: (body) => ({ ...body, reason: 'time' }) } }`. */
  readonly migrateMessages?: MessageMigrations
  /**
   * A message from another entity, or a reminder, is *given up* when its turn has thrown this
   * often. It is then kept for an operator to retry or discard. Default: never.
   */
  readonly messageAttemptsMax?: number
  /**
   * Whether given-up messages stay when the state is nearly full, so that it refuses new work instead.
   * Default: those to live entities stay, and those to finished or removed ones yield.
   */
  readonly keepGivenUp?: boolean
  /**
   * How long the keys of requests are kept. A request that is repeated later takes effect again. A
   * lower value also applies to the keys that are already stored. Default: 24 hours.
   */
  readonly keysMs?: number
  /**
   * With `false`, a key is stored without its answer, and needs less room. The repeat of a request
   * that has succeeded then gets `ANSWER_NOT_KEPT`.
   */
  readonly keepAnswers?: boolean
  /** Keeps this many of the last turns of each entity, up to 1,000. Default 0. */
  readonly history?: number
  /**
   * The events whose bodies the history keeps, or `true` for all. Default: none, because bodies may
   * hold personal data.
   */
  readonly historyBodies?: boolean | readonly string[]
  /** Checks what `view` returns, and gives the view a type in the OpenAPI document. */
  readonly viewSchema?: TSchema
}

export interface TableEntityOptions<State, Ms extends readonly Message[], View = State>
  extends TypeOptions {
  readonly messages: Ms
  /** Returns the state of a new entity, which must be an object. */
  readonly init: (id: string, cx: EntityContext) => State
  /** Each handler changes the state in place, and cannot be async. */
  readonly handlers: EntityHandlers<State, Ms>
  /** What watchers see. Default: the state. */
  readonly view?: (state: State) => View
}

/**
 * The shape of an XState machine. XState's types are classes, so a machine from a project's own
 * copy of XState is not an `AnyStateMachine`.
 */
export interface MachineLike {
  readonly root: object
  readonly getInitialSnapshot: (...args: never[]) => unknown
}

export type SnapshotOf<Machine extends MachineLike> = Machine extends AnyStateMachine
  ? SnapshotFrom<Machine>
  : ReturnType<Machine['getInitialSnapshot']>

type ContextOf<Machine extends MachineLike> =
  SnapshotOf<Machine> extends { readonly context: infer Context } ? Context : never

/** The limits of one promise, job, callback or observable of a machine. Each is unlimited by default. */
export interface InvokeLimits {
  /**
   * After this many failures, `onError` gets the last one. Without `onError`, the promise is given
   * up. An `onError` with a guard takes the errors that it selects at once. For a job, the
   * default is 1, and each attempt is a new run.
   */
  readonly attemptsMax?: number
  /**
   * An attempt that has not ended after this time is aborted, and fails with the code `TIMEOUT`. For
   * a job, the time in the queue counts too.
   */
  readonly timeoutMs?: number
  /** Whether an error is worth another attempt. If not, it counts as the last one. */
  retryIf?(error: Error & { readonly code?: unknown }): boolean
  /**
   * Each node runs at most this many at once, for all entities of the type. With 20 on three nodes,
   * a provider sees at most 60 calls at once.
   */
  readonly runningMax?: number
  /**
   * Each node starts at most this many attempts a second, first attempts included. 0.5 means one
   * attempt every two seconds.
   */
  readonly attemptsPerSecondMax?: number
}

/** The options of every machine. */
export interface MachineOptions {
  /** The limits of promises, by a name from `setup({ actors })` or by the `id` of an `invoke`. */
  readonly invokes?: Readonly<Record<string, InvokeLimits>>
  /** Whether entities can be listed and counted by state. Default: true, but false for a type with `messages`. */
  readonly index?: boolean
  /** An entity is removed this long after its machine has finished. Default: never. */
  readonly keepFinishedMs?: number
}

export interface MachineEntityOptions<
  Machine extends MachineLike,
  Ms extends readonly Message[],
  View = MachineState<Machine>,
> extends TypeOptions,
    MachineOptions {
  readonly messages: Ms
  /** The machine's input is an `EntityInput`. A message is the event `{ type, body, from }`. */
  readonly machine: Machine
  /** The answer to a request that the turn has neither answered nor held. */
  readonly answer?: (snapshot: SnapshotOf<Machine>, message: Ms[number]['name']) => unknown
  /** What watchers see. Default: `{ status, value, context, output }`. */
  readonly view?: (snapshot: SnapshotOf<Machine>) => View
  /**
   * For messages that the machine does not see. A handler gets `context.state`, or the whole
   * context if that has no field `state`.
   */
  readonly handlers?: Partial<
    EntityHandlers<
      ContextOf<Machine> extends { readonly state: infer State } ? State : ContextOf<Machine>,
      Ms
    >
  >
}

/** What `state()` tells of a machine. */
export interface MachineState<Machine extends MachineLike> {
  readonly status: 'active' | 'done'
  readonly value: SnapshotOf<Machine> extends { readonly value: infer Value } ? Value : unknown
  readonly context: Omit<ContextOf<Machine>, 'cx'>
  readonly output?: unknown
}

/** The result of `entity`. */
export interface EntityType<
  Ms extends readonly Message[] = readonly Message[],
  State = unknown,
  View = State,
> {
  readonly label: string
  readonly messages: Ms
  /** These two carry types for the compiler, and never have values. */
  readonly '~state'?: State
  readonly '~view'?: View
}
