/**
 * The interface of the runtime for handlers. Every effect outside the actor is *recorded* and carried out
 * after the handler has returned. If the handler throws, none of its effects happen.
 */

import type { ActorLogic } from 'xstate'
import type { Message, Payload, Reply } from '../../../protocol/schemas/message.ts'
import type { Pid } from '../pid.ts'
import type { Delivery, Host, LogLevel, Ports, Random, TimerOptions } from '../ports.ts'
import type { AskError, Outcome } from './envelope.ts'
import type { ExitReason } from './exit.ts'

export interface RawSubscribe {
  /** Of all subscribers with the same group, one gets each message. */
  readonly queue?: string | undefined
  /** One of the node's `lanes`. */
  readonly lane?: string | undefined
  /** Gives its turns priority. For a few short messages. */
  readonly urgent?: boolean | undefined
}

export interface RawPublish {
  /** Subject for answers. The broker reports missing responders to its subscribers on the same lane. */
  readonly reply?: string | undefined
  /** One of the node's `lanes`. */
  readonly lane?: string | undefined
}

/** The right to answer one request later. Plain data; it dies with the actor. */
export interface ReplyTo<Answer = unknown> {
  readonly to: Pid
  readonly ask: number
  /** As the request was. */
  readonly urgent?: boolean
  /** Only for the compiler. */
  readonly '~answer'?: Answer
}

export interface AskOptions {
  /** Default 5000. After it the outcome is TIMEOUT and a late answer is dropped. */
  readonly timeoutMs?: number
  /** Gives the request and its answer priority on this node. */
  readonly urgent?: boolean | undefined
}

export interface Context {
  /** This actor, exactly. */
  readonly self: Pid
  /** Its id on its node. */
  readonly id: string
  readonly node: string
  /** The cluster's name, the first token of all subjects. */
  readonly cluster: string
  /**
   * Maximum size of a publication on a raw subject, bytes. Messages between actors are split
   * instead.
   */
  readonly maxPayload: number
  /** Sender of the current message. Empty if there is none (timers, subscriptions). */
  readonly from: Pid
  readonly random: Random
  readonly host: Host
  /** Ports for jobs. Handlers themselves must not call them. */
  readonly ports: Ports

  /** Wall clock, ms. For documents and people only, unless the actor has a `steadyClock`. */
  now(): number
  /** Monotonic clock, ms. For deadlines. */
  monotonic(): number
  newId(): string
  log(level: LogLevel, message: string, fields?: Record<string, unknown>): void

  /** Ordered per pair of actors, at most once; loss breaks links. The body is copied at the call. */
  send<M extends Message>(to: Pid, message: M, body: Payload<M>): void
  /** Answers the current request. Does nothing if the message was not a request. */
  reply(body: unknown): void
  /** Answers the current request with an error. */
  refuse(error: AskError): void
  /**
   * Takes the current request out of this turn, to answer it later; undefined if the message was
   * not a request.
   */
  hold(): ReplyTo | undefined
  answer<Answer = unknown>(held: ReplyTo<Answer> | undefined, body: NoInfer<Sent<Answer>>): void
  deny(held: ReplyTo | undefined, error: AskError): void
  /** A request. `then` runs as a turn of this actor, once, unless the actor dies before. */
  ask<M extends Message>(
    to: Pid,
    message: M,
    body: Payload<M>,
    options: AskOptions,
    then: (outcome: Outcome<Reply<M>>) => void,
  ): void

  /** Runs `run` as a turn of this actor after `delayMs`. Replaces a timer with the same id. */
  after(id: string, delayMs: number, run: () => void, options?: TimerOptions): void
  /** After it returns the timer does not fire, even if it was already due. */
  cancel(id: string): void

  /**
   * Starts a child that is linked to this actor and dies with it. The pid is valid immediately.
   * @throws TypeError for an invalid id, unless this actor handles `exited`, which then reports the child
   */
  spawn<A>(spec: ChildSpec<A>): Pid
  /**
   * Stops this actor, after all other effects of the turn, or a child: children first, last started first.
   * In JavaScript, the reason may also be its kind alone, or an Error.
   */
  stop(target?: Pid, reason?: ExitReason): void

  /**
   * Limits actors to the time of a lease. All actors of this node whose spec names the fence die at their
   * first turn after `untilMs` of the monotonic clock, before any of its effects, however late the process
   * gets to it. A later call moves the time; Infinity opens the fence.
   * With `pauses` they wait instead, and keep their messages and the effects of an interrupted turn. They
   * continue when a later call opens the fence. An actor that is stopped while it waits ends immediately.
   */
  fence(name: string, untilMs: number, options?: { readonly pauses?: boolean }): void

  /** Both actors get `exited` once, when the other dies or messages between them may be lost. */
  link(to: Pid): void
  unlink(to: Pid): void
  /** This actor gets `down` with the returned ref, once. */
  monitor(target: Pid): number
  demonitor(ref: number): void

  /**
   * Waits for disk or network: `start` is called after the handler, `then` runs as a turn of this actor.
   * The signal aborts when the actor dies. Without `then` a rejection crashes the actor.
   */
  job<T>(start: (signal: AbortSignal) => Promise<T>, then?: (outcome: JobOutcome<T>) => void): void

  /** Raw broker subjects, for communication with programs other than nodes. The subscription ends with the actor. */
  subscribe(subject: string, handle: (delivery: Delivery) => void, options?: RawSubscribe): void
  unsubscribe(subject: string): void
  /**
   * `then` runs as a turn of this actor if the broker denies this node a subscription to the
   * subject, or a publication on it.
   */
  whenRefused(subject: string, then: (error: AskError) => void): void
  /**
   * `then` runs as a turn of this actor each time the connection for raw subjects returns after an
   * interruption. Messages in both directions may be lost.
   */
  whenReconnected(then: () => void): void
  /** The caller must not use the buffer afterwards. */
  publish(subject: string, data: Uint8Array, options?: RawPublish): void

  /**
   * A request on a raw subject. `then` runs as a turn of this actor, once: with the answer's bytes, or
   * with an error NO_RESPONDERS, TIMEOUT, SEND_FAILED, CONNECTION_CLOSED or, from the broker, DENIED.
   */
  request(
    subject: string,
    data: Uint8Array,
    options: AskOptions,
    then: (outcome: Outcome<Uint8Array>) => void,
  ): void

  /** Sends an event to the actor's own statechart, after this turn's handler; still part of the turn. */
  raise(event: { readonly type: string } & Record<string, unknown>): void
}

/** The context of a handler, whose answers have the type that its message declares. */
export interface RequestContext<Answer> extends Context {
  reply(body: Sent<Answer>): void
  hold(): ReplyTo<Answer> | undefined
}

/** An answer is copied, so it may be read-only. */
type Sent<T> = T | DeepReadonly<T>

type DeepReadonly<T> = T extends string | number | Uint8Array
  ? T
  : T extends object
    ? { readonly [K in keyof T]: DeepReadonly<T[K]> }
    : T

export type JobOutcome<T> =
  { readonly ok: true; readonly value: T } | { readonly ok: false; readonly error: Error }

/** What a node needs to run an actor. Made by `table` and `statechart`. */
export interface Behaviour<A> {
  readonly label: string
  /** Handles `exited` itself instead of dying with linked actors. */
  readonly traps: boolean
  readonly graceful: boolean
  // The event and snapshot types differ by actor; the node only passes them on.
  // biome-ignore lint/suspicious/noExplicitAny: see above
  readonly logic: ActorLogic<any, any, { cx: Context; args: A }, any>
  readonly terminate: ((snapshot: unknown, reason: ExitReason, cx: Context) => void) | undefined
  readonly settled?: ((snapshot: unknown, cx: Context) => void) | undefined
}

export type RestartKind = 'permanent' | 'transient' | 'temporary'

/** How to start, restart and stop an actor. A component's `index.ts` exports a function that makes one. */
export interface ChildSpec<A = unknown> {
  /** Unique on the node. Letters, digits and `_-:,()+=`. */
  readonly id: string
  readonly behaviour: Behaviour<A>
  readonly args: A
  /**
   * permanent: always restarted; transient: after a crash only; temporary: never. Default: after a crash, with a
   * back-off, and outside the supervisor's limit. A significant child is temporary by default.
   */
  readonly restart?: RestartKind
  /**
   * When it ends normally, its supervisor ends too (OTP's significant children). If it is temporary
   * and fails, its supervisor fails. Not for permanent children.
   */
  readonly significant?: boolean
  /** How long it may take to stop before it is killed. Default 5000. */
  readonly shutdownMs?: number
  /** Waits before a restart, doubling from `minMs` to `maxMs`, back to `minMs` after `maxMs` of life. */
  readonly backoff?: { readonly minMs: number; readonly maxMs: number }
  /**
   * Maximum number of waiting user messages; the next is refused (see docs/reference/runtime.md). Default
   * 100,000.
   */
  readonly mailboxMax?: number
  /**
   * A fixed limit in bytes for the mailboxes of this actor and all below it, of which one can take half. Default: they
   * share their parent's.
   */
  readonly mailboxMemory?: number
  /** The actor does nothing after the time that `cx.fence` sets for this name; see there. */
  readonly fence?: string
  /**
   * Its `cx.now()` does not jump when the host's clock is set, and begins no earlier than
   * `notBeforeMs`. For actors that store deadlines.
   */
  readonly steadyClock?: { readonly notBeforeMs: number }
  /** With false, it and the actors below it make no spans, and pass no trace on. Default: as its parent. */
  readonly traced?: boolean
  /** Facts for tools, which get them with the list of the node's actors. */
  readonly annotations?: Readonly<Record<string, string>>
}
