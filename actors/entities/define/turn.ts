/**
 * One turn of an entity, for one message, timer or event of an invocation.
 *
 * A turn begins with the entity's stored record, and only collects what should happen: the new
 * state, timers, answers and messages. The host stores all that in one commit. So a turn that
 * throws is simply dropped: if a handler calls `cx.send` and then throws, nothing is sent.
 */
import type { TSchema } from 'typebox'
import type { AnyStateMachine } from 'xstate'
import type { EntityAddress } from '../../../protocol/entities/index.ts'
import { type Check, checker, type Message } from '../../../protocol/schemas/message.ts'
import { mebibyte } from '../../../src/base/bytes.ts'
import { defined } from '../../../src/base/defined.ts'
import type { Admission } from '../../../src/runtime/actor/accepted.ts'
import {
  type AskError,
  type Context,
  type LogLevel,
  type Outcome,
  type Pid,
  parsePid,
  type Random,
  type TraceContext,
} from '../../../src/runtime/index.ts'
import { encodeBody, encodeData, fitErrors, STANDS_FOR } from '../store/data.ts'
import { type Identity, sum } from '../store/receipts.ts'
import { type EntityRecord, idProblem, nameOf, type Timer } from '../store/record.ts'
import { untracedLength } from '../store/traces.ts'
import type { Command, Sent } from '../xstate/exchange.ts'
import type { EntityContext, HeldRequest, InvokeLimits } from './definition.ts'
import {
  type Declarations,
  encodeFor,
  type MessageEvent,
  type StampedMessage,
  stampOf,
} from './messages.ts'

/** The limit for the state of an entity, together with its timers and deferred messages. */
export const STATE_BYTES_MAX = mebibyte
/** The limit for one message, for one answer, and for all that one turn emits. */
export const BODY_BYTES_MAX = 256 * 1024
/**
 * The limit for each of: timers, invocations, deferred messages, waiting requests, one turn's mail.
 */
export const ITEMS_MAX = 1_000

/** Room for the version in a stored message (messages.ts), which does not count toward its size. */
const STAMP_BYTES = 32

/** What an invocation has sent. `run` is the invocation's id, and `trace` its trace context. */
export interface InvocationEvent extends Sent {
  readonly kind: 'event'
  readonly run: string
  /** The span of the invocation, and the `src` that names it in spans. */
  readonly trace?: TraceContext | undefined
  readonly src?: unknown
  /** For the result of a job: the key of its attempt, and the id of its run if it got one. */
  readonly job?: { readonly key: string; readonly id?: string }
}

/**
 * A machine (xstate/machine.ts) or a table of handlers (entity.ts). Each function reads the state
 * from `turn.snapshot`, and leaves the new state there.
 */
export interface Logic {
  /** @param first the message that has found no entity */
  create(turn: Turn, first: MessageEvent): void
  take(turn: Turn, message: MessageEvent): Admission
  /** Whether the current state would defer the message, which then waits for another state. */
  defers?(turn: Turn, message: MessageEvent): boolean
  /** The part of a state that callers see. Default: the whole state. */
  shown?(state: unknown): unknown
  /** What watchers see. */
  view(turn: Turn): unknown
  /**
   * Checks that a stored state fits this code, and sets the timers that the state now needs.
   * @param isOlder a lower `version` has stored the state
   * @param planned replace the state's `after` timers, unless this code has stored the state
   */
  adopt(turn: Turn, isOlder: boolean, planned?: readonly Timer[]): void
  /** The checksum of a machine's definition (xstate/outline.ts). */
  readonly checksum?: number
  /** Whether a machine with this checksum has stored a state. */
  hasStored?(snapshot: Uint8Array): boolean
  /**
   * The limits of each *pool*, which has the invocations that share the `runningMax` or the
   * `attemptsPerSecondMax` of one key of `invokes` (store/queue.ts).
   */
  readonly pools?: ReadonlyMap<string, InvokeLimits>
  /** Whether the machine has logic from `fromJob`. */
  readonly hasJobs?: boolean
  /** The kind of each running invocation of the turn's state, by the invocation's id. */
  kinds?(turn: Turn): ReadonlyMap<string, InvocationKind>
}

/** What a commit must know of an invocation. */
export interface InvocationKind {
  readonly pool: string | undefined
  readonly isJob: boolean
  readonly timeoutMs: number | undefined
}

/** A type of entity as its host sees it. Most fields are options of `entity` (definition.ts). */
export interface Hosted extends Declarations {
  readonly label: string
  readonly messageAttemptsMax: number
  readonly keepGivenUp: 'all' | 'to live entities' | 'none'
  readonly keysMs: number
  readonly keepAnswers: boolean
  readonly migrate: ((stored: unknown, version: number) => unknown) | undefined
  readonly logic: Logic
  /** Undefined for a table of handlers. */
  readonly machine: AnyStateMachine | undefined
  /** The names of the messages without a schema. */
  readonly unchecked: ReadonlySet<string>
  /** Without a view, watchers see what `Logic.shown` gives. */
  readonly view: ((state: never) => unknown) | undefined
  readonly viewSchema: TSchema | undefined
  /** The events that a plain machine does not answer with its view. */
  readonly ownAnswers: ReadonlySet<string>
  /** The first message to an id creates the entity. */
  readonly isAutoCreated: boolean
  readonly isIndexed: boolean
  readonly keepFinishedMs: number | undefined
  /** The number of turns that an entity's history keeps, and the events whose bodies it keeps. */
  readonly historyMax: number
  readonly historyBodies: true | ReadonlySet<string>
  /** Why the type keeps no history in spite of its options. The host logs this as a warning. */
  readonly historyProblem?: string | undefined
  /** The host warns of these options, because `entity` has no log. */
  readonly unknownOptions?: readonly string[]
}

/** The host's metrics and spans, which are told how each turn ends. */
export interface TurnObserver {
  /** The turn is within its limits, and is about to change the record. */
  finishing(turn: Turn, record: EntityRecord): void
  failed(code: string): void
}

/** What the host provides to the turns of its entities. */
export interface TurnEnvironment {
  readonly cx: Context
  readonly types: ReadonlyMap<string, Hosted>
  readonly ask: EntityContext['ask']
  readonly telemetry: TurnObserver
  /** Is called once a given-up message is stored. */
  readonly gaveUp: () => void
  /** The log for failures that have no caller. */
  readonly failures: {
    write(entity: string, message: string, fields?: Record<string, unknown>, level?: 'warn'): void
  }
}

export class LimitError extends Error {}

/** One synchronous run of an entity's code, and all that the run wants to happen. */
export class Turn {
  readonly self: EntityAddress
  readonly cx: EntityContext
  readonly nowMs: number
  /**
   * These four start as the record's fields. A turn replaces them, and never changes the record's
   * arrays. `snapshot` is the encoded state, and `running` has the ids of the invocations.
   */
  snapshot: Uint8Array | undefined
  timers: readonly Timer[]
  running: readonly string[]
  deferred: EntityRecord['deferred']

  /**
   * The stored message that this turn takes, and what an operator has asked the turn to discard.
   */
  taken: Uint8Array | undefined
  discarded: 'all' | Uint8Array | undefined

  from: EntityAddress | undefined
  request: HeldRequest | undefined
  /** The encoded outcome of `request`. Null if the request is held for a later turn. */
  answer: Uint8Array | null | undefined
  /** The code of the first error with which the turn has answered a request. */
  refusal: string | undefined
  /** The answers to requests that earlier turns have held. */
  readonly answers: Array<readonly [Identity, Uint8Array]> = []
  readonly mail: Array<readonly [to: EntityAddress, event: Uint8Array]> = []
  /** Messages to actors that are not entities. Unlike mail, these are not stored. */
  readonly sent: Array<readonly [to: Pid, message: Message, body: Uint8Array]> = []
  readonly toInvocations: Command[] = []
  readonly raised: Array<{ readonly type: string }> = []
  readonly emitted: Uint8Array[] = []
  emittedBytes = 0
  /**
   * The machine's state value, such as `'open'`, when the turn restored it and when it saved it.
   */
  stateBefore: unknown
  stateAfter: unknown
  isDeferred = false
  isRemoved = false
  isOver = false

  constructor(self: EntityAddress, record: EntityRecord, env: TurnEnvironment) {
    this.self = self
    this.cx = new TurnContext(this, env)
    this.nowMs = env.cx.now()
    this.snapshot = record.snapshot
    this.timers = record.timers
    this.running = record.running
    this.deferred = record.deferred
  }

  /** @throws LimitError or UnstorableError */
  emit(event: object): void {
    const bytes = fitErrors(encodeData(event), BODY_BYTES_MAX - this.emittedBytes)
    requireSize('what one turn emits', this.emittedBytes + bytes.length, BODY_BYTES_MAX)
    this.emitted.push(bytes)
    this.emittedBytes += bytes.length
  }

  /**
   * Cuts down the errors in a state that is too large. An HTTP library may attach a response of 2
   * MiB to an error, and a machine that keeps the error must not get stuck over that.
   */
  fitErrors(): void {
    const { snapshot } = this
    const excess = bytesOf(this) - STATE_BYTES_MAX
    if (snapshot === undefined || excess <= 0) return
    this.snapshot = fitErrors(snapshot, snapshot.length - excess)
    if (this.snapshot !== snapshot)
      this.cx.log('warn', 'its state is full, so the largest fields of its errors are not stored')
  }

  /**
   * A migration or a retry may have put the entity over a limit. The entity can then do anything
   * but grow: with 1,200 timers, a turn may leave 1,200 or 1,199, but not 1,201.
   * @throws LimitError
   */
  requireLimits(before: Contents): void {
    const { timers, running, deferred, mail } = this
    if (timers.length > before.timers.length) requireCount('timers', timers)
    if (running.length > before.running.length) requireCount('invocations', running)
    requireCount('deferred messages', deferred)
    requireCount('messages from one turn', mail)
    const bytes = bytesOf(this)
    if (bytes > bytesOf(before)) requireSize('its state', bytes, STATE_BYTES_MAX)
    requireSize(
      'what one turn sends',
      sum(mail, ([, event]) => sizeOfEvent(event)),
      mebibyte,
    )
  }
}

/** The parts of a record or a turn that have limits. */
type Contents = Pick<Turn, 'timers' | 'running' | 'deferred'> & Pick<EntityRecord, 'snapshot'>

export function bytesOf({ snapshot, timers, deferred }: Contents): number {
  const timed = sum(timers, ({ id, event }) => id.length + sizeOfEvent(event))
  return (snapshot?.length ?? 0) + timed + sum(deferred, ({ event }) => sizeOfEvent(event))
}

/**
 * The share of its limits that an entity uses: 0.6 for 600 timers and 256 KiB, as the larger
 * counts.
 */
export function fullnessOf(contents: Contents): number {
  return Math.max(bytesOf(contents) / STATE_BYTES_MAX, contents.timers.length / ITEMS_MAX)
}

function sizeOfEvent(event: Uint8Array): number {
  return Math.max(1, untracedLength(event) - STAMP_BYTES)
}

/**
 * Refuses the result of async code, whose work after an `await` would come after the turn. The
 * promise's rejection is caught, because an unhandled rejection would end the node.
 */
export function requireNoPromise<T>(result: T): T {
  if (!(result instanceof Promise)) return result
  result.catch(() => undefined)
  throw new TypeError('a handler cannot be async: invoke a promise in a state of a machine')
}

export function requireDelay(delayMs: number): number {
  // Timers are found by names that hold their deadline in 16 digits, so a deadline must not need
  // more. A negative delay means now.
  if (typeof delayMs === 'number' && delayMs < 1e15) return Math.max(0, delayMs)
  throw new RangeError(
    `the delay of a timer must be a finite number of milliseconds below 1e15, not ${delayMs}`,
  )
}

function requireCount(what: string, { length }: readonly unknown[]): void {
  if (length > ITEMS_MAX) throw new LimitError(`${length} ${what}, of at most ${ITEMS_MAX}`)
}

function requireSize(what: string, bytes: number, limit: number, advice = ''): void {
  if (bytes > limit)
    throw new LimitError(`${what} has ${bytes} bytes, of at most ${limit}${advice}`)
}

/** Encodes an answer or an error. Errors that are too large first lose their largest fields. */
export function encodeOutcome(outcome: Outcome<unknown>): Uint8Array {
  const bytes = fitErrors(encodeData(defined(outcome)), BODY_BYTES_MAX)
  requireSize(
    'an answer',
    bytes.length,
    BODY_BYTES_MAX,
    '. Answer with less, as a smaller view does',
  )
  return bytes
}

const replyChecks = new WeakMap<Message, Check>()

/**
 * The `cx` of an entity's code (definition.ts). It has no public fields, because XState walks
 * through the machine's context, which may hold `cx`.
 */
class TurnContext implements EntityContext {
  readonly #turn: Turn
  readonly #env: TurnEnvironment

  constructor(turn: Turn, env: TurnEnvironment) {
    this.#turn = turn
    this.#env = env
  }

  /** The encoder stores only a mark for `cx`, and the next turn puts its own `cx` in that place. */
  get [STANDS_FOR](): string {
    return 'cx'
  }

  get id(): string {
    return this.#turn.self.id
  }

  get self(): EntityAddress {
    return { ...this.#turn.self }
  }

  get from(): EntityAddress | undefined {
    return this.#turn.from
  }

  get random(): Random {
    return this.#env.cx.random
  }

  now(): number {
    return this.#env.cx.now()
  }

  newId(): string {
    return this.#env.cx.newId()
  }

  log(level: LogLevel, message: string, fields?: Record<string, unknown>): void {
    this.#env.cx.log(level, message, { entity: nameOf(this.#turn.self), ...fields })
  }

  reply(answer: unknown): void {
    this.answer(this.#open('reply').request, answer)
  }

  refuse(error: AskError): void {
    this.deny(this.#open('refuse').request, error)
  }

  hold(): HeldRequest | undefined {
    const turn = this.#open('hold')
    if (turn.request !== undefined) turn.answer ??= null
    return turn.request && { ...turn.request }
  }

  answer(held: HeldRequest | undefined, value: unknown): void {
    const message = held && this.#env.types.get(this.#turn.self.entity)?.declared.get(held.message)
    if (message?.reply !== undefined) {
      const check = replyChecks.get(message) ?? checker(`${message.name}.reply`, message.reply)
      replyChecks.set(message, check)
      requireValid(check(value))
    }
    this.#respond(held, { ok: true, value })
  }

  deny(held: HeldRequest | undefined, error: AskError): void {
    if (typeof error?.code !== 'string' || typeof error.message !== 'string')
      throw new TypeError('a refusal must be { code, message }, both strings')
    const { code, message, details } = error
    this.#respond(held, { ok: false, error: defined({ code, message, details }) })
  }

  send(to: EntityAddress | Pid, message: Message, body: unknown): void {
    const turn = this.#open('send')
    if (typeof to === 'string') {
      parsePid(to)
      requireValid(message.check(body))
      turn.sent.push([to, message, encodeBody(body)])
    } else {
      const event = this.#eventOf(to, message, body, turn.self)
      turn.mail.push([{ entity: to.entity, id: to.id }, event])
    }
  }

  /** Only code that runs after the turn, such as an invoked promise, may wait for an answer. */
  get ask(): EntityContext['ask'] {
    if (this.#turn.isOver) return this.#env.ask
    throw new TypeError('a turn cannot wait: call cx.ask in an invoked promise, or use cx.send')
  }

  remind(id: string, delayMs: number, message: Message, body: unknown): void {
    const turn = this.#open('remind')
    if (typeof id !== 'string')
      throw new TypeError('a reminder needs an id: cx.remind(id, ms, ...)')
    const event = this.#eventOf(turn.self, message, body)
    const set_ms = turn.nowMs
    const at_ms = turn.nowMs + requireDelay(delayMs)
    this.cancel(id)
    turn.timers = [...turn.timers, { id, at_ms, set_ms, event }]
  }

  cancel(id: string): void {
    const turn = this.#open('cancel')
    // A timer with a `source` belongs to the machine, and is not a reminder, whatever its id.
    const isOther = (timer: Timer) => timer.id !== id || timer.source !== undefined
    if (!turn.timers.every(isOther)) turn.timers = turn.timers.filter(isOther)
  }

  raise(event: { readonly type: string }): void {
    this.#open('raise').raised.push(event)
  }

  remove(): void {
    this.#open('remove').isRemoved = true
  }

  after(): never {
    throw new TypeError('a function cannot be stored: use cx.remind, or `after` of a state')
  }

  job(): never {
    throw new TypeError('a function cannot be stored: invoke a promise in a state of a machine')
  }

  /**
   * Returns the turn, unless it is over: nothing would store a `cx.send` that a promise calls
   * later.
   */
  #open(call: string): Turn {
    if (!this.#turn.isOver) return this.#turn
    throw new TypeError(
      `cx.${call} works only during a turn: call it in an action, such as onDone's`,
    )
  }

  /**
   * Notes the answer to the current request or to a held one. The current one keeps its first
   * answer.
   */
  #respond(held: HeldRequest | undefined, outcome: Outcome<unknown>): void {
    const turn = this.#open('answer')
    if (!held) return
    const bytes = encodeOutcome(outcome)
    const { request } = turn
    if (!outcome.ok) turn.refusal ??= outcome.error.code
    if (held.caller === request?.caller && held.number === request.number) turn.answer ??= bytes
    else turn.answers.push([held, bytes])
  }

  /**
   * Encodes mail or a reminder. A mistake fails the sender's turn here, and does not leave a
   * message that its receiver could never take.
   */
  #eventOf(to: EntityAddress, message: Message, body: unknown, from?: EntityAddress): Uint8Array {
    const type = this.#env.types.get(to?.entity)
    if (type === undefined)
      throw new TypeError(
        `this node has no entity ${to?.entity}: add its type to entities([...]), and send to { entity: LABEL, id }`,
      )
    if (!type.declared.has(message?.name))
      throw new TypeError(`${message?.name} is not in the messages or events of ${to.entity}`)
    requireValid(idProblem(to.id) ?? message.check(body))
    const stamp = stampOf(type, message.name)
    const encoded = encodeFor(type, {
      type: message.name,
      body,
      from,
      ...stamp,
    } satisfies StampedMessage)
    const event = fitErrors(encoded, BODY_BYTES_MAX + STAMP_BYTES)
    requireSize('a message', sizeOfEvent(event), BODY_BYTES_MAX)
    return event
  }
}

function requireValid(problem: string | undefined): void {
  if (problem !== undefined) throw new TypeError(problem)
}
