/**
 * The two kinds of actors. A `table` is for volume: one handler for each message, over state that
 * is changed in place. A `statechart` is for life cycles: an XState machine whose states say which
 * messages they accept, with the same kind of handler table for the conversations. Both are XState
 * actor logic underneath.
 */
import type { ActorLogic, Snapshot } from 'xstate'
import type { Message, ParsingMessage, Received, Reply } from '../../../protocol/schemas/message.ts'
import type { Behaviour, ChildSpec, Context, RequestContext } from './context.ts'
import { CALL, DOWN, type Envelope, EXIT, isEnvelope, STOPPING } from './envelope.ts'
import type { DownNotice, ExitNotice, ExitReason } from './exit.ts'
import { wasValid } from './remote-check.ts'
import { requireOwnNode } from './versions.ts'

/** What a handler or hook may return. It must not wait, because its turn ends when it returns. */
export type NoPromise =
  // biome-ignore lint/suspicious/noConfusingVoidType: on its own, `void` would accept a promise
  void | null | string | number | boolean | bigint | (object & { readonly then?: never })

/** One function for each message name; `body` and the argument of `cx.reply` have the declared types. */
export type Handlers<S, Ms extends readonly Message[], Cx = Context> = {
  [K in Ms[number]['name']]: (
    state: S,
    body: Received<Extract<Ms[number], { name: K }>>,
    cx: Context extends Cx ? RequestContext<Answer<Extract<Ms[number], { name: K }>>> : Cx,
  ) => NoPromise
}

/** Without a declaration, an answer may be anything. */
type Answer<M extends Message> = M['reply'] extends undefined ? unknown : Reply<M>

/** A message before its handler. */
interface Admissible {
  readonly name: string
  readonly body: unknown
}

/** Hooks that both kinds may have in addition to messages. */
export interface Hooks<S> {
  /**
   * Whether a message may reach its handler. Called after its body was checked. It must answer
   * requests that it rejects. For rules that many messages share, such as that their sender is
   * still the leader.
   */
  readonly admits?: (state: S, message: Admissible, cx: Context) => boolean
  /**
   * Last step of each turn except the first, after all raised events. It derives the consequences
   * of the new state, so that handlers need not. Its effects belong to the turn. If it raises
   * events, it is called again after them.
   */
  readonly settled?: (state: S, cx: Context) => NoPromise
  /**
   * A linked actor is gone, or messages to or from it were lost. Without this hook the actor dies with
   * it, unless the reason was orderly.
   */
  readonly exited?: (state: S, notice: ExitNotice, cx: Context) => NoPromise
  readonly down?: (state: S, notice: DownNotice, cx: Context) => NoPromise
  /**
   * Called when the actor must stop. It then has `shutdownMs` to finish, and calls `cx.stop()` when ready.
   * Without this hook it stops immediately.
   */
  readonly stopping?: (state: S, cx: Context) => NoPromise
  /** Last turn of an orderly end: may send, answer and publish. Not called after a crash or a kill. */
  readonly terminate?: (state: S, reason: ExitReason, cx: Context) => NoPromise
}

/** Hides a child's argument type, for lists of children. */
export function child<A>(spec: ChildSpec<A>): ChildSpec {
  return spec as unknown as ChildSpec
}

export interface TableOptions<S, Ms extends readonly Message[], A> extends Hooks<S> {
  /** Shown in trees and traces. */
  readonly label: string
  /** Bodies from other nodes are checked against these declarations before a handler sees them. */
  readonly messages: Ms
  readonly init: (args: A, cx: Context) => S
  readonly handlers: Handlers<S, Ms>
}

/** An event other than a message: XState's own, or a raised one. */
interface XStateEvent {
  readonly type: string
}

type TableSnapshot<S> = Snapshot<undefined> & { readonly context: { readonly state: S } }

/** An actor that is a handler table. About a million messages a second. */
export function table<S, const Ms extends readonly Message[], A = undefined>(
  options: TableOptions<S, Ms, A>,
): Behaviour<A> {
  const dispatch = dispatcher<S>(options)
  const logic: ActorLogic<TableSnapshot<S>, Envelope | XStateEvent, { cx: Context; args: A }> = {
    getInitialSnapshot: (_scope, { cx: context, args }) => {
      const cx = context as RuntimeContext
      requireOwnNode(options.label, cx.version)
      const state = options.init(args, cx)
      cx.watch(state)
      return {
        status: 'active',
        output: undefined,
        error: undefined,
        context: { state, cx },
      } as TableSnapshot<S>
    },
    transition(snapshot, event) {
      const { state, cx } = snapshot.context as { state: S; cx: RuntimeContext }
      if (isEnvelope(event)) {
        if (!dispatch(state, event, cx)) cx.unhandled(event, 'NOT_UNDERSTOOD')
      } else if (!event.type.startsWith('xstate.')) {
        throw new Error(`${event.type} was raised, but ${options.label} is not a statechart`)
      }
      return snapshot
    },
    getPersistedSnapshot: (snapshot) => snapshot,
  }
  return behaviourOf(options, logic, (snapshot) => (snapshot as TableSnapshot<S>).context.state)
}

/** What the runtime's own context has besides the public one. */
export interface RuntimeContext extends Context {
  /** Of the package that runs the node. */
  readonly version: string
  /** Number of steps that statecharts have taken in this turn. */
  steps: number
  /** Takes what the actor's code has returned. If that is a promise, its rejection crashes the actor. */
  watch(result: unknown): void
  /** Counts a message that no handler took and answers it, if it was a request. */
  unhandled(envelope: Envelope, code: Unhandled, why?: string): void
  /** Keeps a message until the statechart no longer defers it, or refuses it if `max` are kept. */
  defer(envelope: Envelope, max: number): void
}

export type Unhandled = 'NOT_UNDERSTOOD' | 'NOT_ACCEPTED' | 'INVALID_MESSAGE' | 'MAILBOX_FULL'

/** What the options of both kinds have in common. */
interface Common<S> extends Hooks<S> {
  readonly label: string
  readonly messages: readonly Message[]
  readonly handlers: object
}

export function behaviourOf<S, A>(
  options: Common<S>,
  logic: Behaviour<A>['logic'],
  stateOf: (snapshot: unknown) => S,
): Behaviour<A> {
  const { terminate, settled } = options
  return {
    label: options.label,
    logic,
    traps: options.exited !== undefined,
    graceful: options.stopping !== undefined,
    terminate: terminate && ((snapshot, reason, cx) => terminate(stateOf(snapshot), reason, cx)),
    settled: settled && ((snapshot, cx) => settled(stateOf(snapshot), cx)),
  }
}

type AnyHandler<S> = (state: S, body: unknown, cx: Context) => unknown

/** The function returns whether the envelope was taken. */
export function dispatcher<S>(options: Common<S>) {
  // Without prototype, so that a message called `constructor` finds nothing.
  const handlers: Record<string, AnyHandler<S>> = Object.assign(
    Object.create(null),
    options.handlers,
  )
  const declared = new Map(options.messages.map((message) => [message.name, message]))
  const parses = options.messages.some((message) => 'parse' in message)
  return (state: S, envelope: Envelope, cx: RuntimeContext): boolean => {
    const { type: name } = envelope
    const handler = handlers[name]
    if (handler !== undefined) {
      const message = envelope.remote || parses ? declared.get(name) : undefined
      const body = message === undefined ? envelope.body : bodyOf(envelope, message, cx)
      if (body === REFUSED) return true
      const admitted = options.admits?.(state, { name, body }, cx)
      cx.watch(admitted)
      if (admitted !== false) cx.watch(handler(state, body, cx))
      return true
    }
    switch (name) {
      case CALL:
        cx.watch((envelope.body as () => unknown)())
        return true
      case EXIT:
        cx.watch(options.exited?.(state, envelope.body as ExitNotice, cx))
        return options.exited !== undefined
      case DOWN:
        cx.watch(options.down?.(state, envelope.body as DownNotice, cx))
        return options.down !== undefined
      case STOPPING:
        cx.watch(options.stopping?.(state, cx))
        return true
      default:
        return false
    }
  }
}

export const REFUSED: unique symbol = Symbol('refused')

/** The body as the actor gets it. A Standard Schema also runs on a body from this node, because it may transform it. */
export function bodyOf(
  envelope: Envelope,
  message: Message | ParsingMessage,
  cx: RuntimeContext,
): unknown {
  if (!('parse' in message)) return isValid(envelope, message, cx) ? envelope.body : REFUSED
  let parsed = message.parse(envelope.body)
  if (!parsed.ok && envelope.remote && envelope.body === null) parsed = message.parse(undefined)
  if (parsed.ok) return parsed.value
  cx.unhandled(envelope, 'INVALID_MESSAGE', parsed.error)
  return REFUSED
}

/** Checks a body from another node, and refuses it if it is not as declared. */
export function isValid(
  envelope: Envelope,
  message: Message | undefined,
  cx: RuntimeContext,
): boolean {
  const wrong = envelope.remote ? message?.check(envelope.body) : undefined
  if (wrong === undefined) return true
  // MessagePack has only nil for both.
  if (envelope.body === null && message?.check(undefined) === undefined) {
    Object.assign(envelope, { body: undefined })
    return true
  }
  if (message !== undefined && wasValid(message.body, envelope.body)) return true
  cx.unhandled(envelope, 'INVALID_MESSAGE', wrong)
  return false
}
