/**
 * Sends requests to entities, and repeats each request until its entity has answered, on whichever
 * node the entity runs by then.
 *
 * - A *call* is one request, from `ask` until its promise settles.
 * - An *attempt* is one sending of a call to a host.
 *
 * All attempts of a call carry the same caller id and number. By those two, the entity finds its
 * receipt, so the call takes effect once. Example: host A stores the turn of call 7, and crashes
 * before it answers. The caller sends call 7 to host B, which loads the entity, finds the receipt,
 * and answers from the receipt without a second turn.
 */
import {
  AskEntity,
  type EntityAddress,
  TIMEOUT_MS_MAX,
  WATCH,
  WATCH_HOLD_MS,
} from '../../../protocol/entities/index.ts'
import { advice, type Details } from '../../../protocol/errors.ts'
import type { Message } from '../../../protocol/schemas/message.ts'
import {
  type AskError,
  CallError,
  type Context,
  type Outcome,
  type Span,
} from '../../../src/runtime/index.ts'
import { endRpc } from '../../../src/runtime/tracing/spans.ts'
import type { EntityRequestOptions } from '../define/definition.ts'
import { type Declarations, encodeFor, type Stamp, stampOf } from '../define/messages.ts'
import { BODY_BYTES_MAX } from '../define/turn.ts'
import { decodeData, fitErrors } from '../store/data.ts'
import { idProblem, nameOf } from '../store/record.ts'
import type { Host, Placement } from './placement.ts'
import { SendWindow } from './send-window.ts'
import { sendIn, startRequest } from './spans.ts'
import { isMisfit, isUnreadable, versionNeeded } from './versions.ts'

/** The default time for a whole call, with all its attempts. */
const TIMEOUT_MS = 30_000
/**
 * The time-out of one attempt. So a request that waits at its entity is sent again this often, in
 * case it waits at an outdated copy of the entity, which would never answer.
 */
export const ATTEMPT_MS = 10_000
/** If an attempt takes longer than this, the caller checks whether the host is alive. */
export const PATIENCE_MS = 1_000
/** The longest pause between two attempts of a call. */
const PAUSE_MS_MAX = 400
/** Beyond this many calls that have not ended, `ask` rejects with MAILBOX_FULL. */
const PENDING_MAX = 100_000
/**
 * The most calls that are open to one entity. An entity lets at most 1,000 requests wait for a
 * later turn. So 24 places remain for other requests, such as the one that ends the waiting.
 */
const WINDOW = 1_024

interface Call {
  readonly to: EntityAddress
  readonly message: string
  readonly body: Uint8Array
  /** The user's idempotency key, with which a request takes effect once even across callers. */
  readonly key: string | undefined
  /**
   * The version of the type that the caller knows, and the last version that changed the message.
   */
  readonly stamp: Stamp
  readonly span: Span | undefined
  readonly callQueue: CallQueue
  /** Identifies the call among this caller's calls to the entity. */
  readonly number: number
  /** When the call times out, by the monotonic clock. */
  readonly untilMs: number
  /** Settles the promise and frees what the call holds. Only the first `end` of a call counts. */
  readonly end: (outcome: Outcome<unknown> | { readonly thrown: unknown }) => void
  /**
   * The wall-clock time of the call's first attempt that may have had an effect. While this is
   * undefined, the next attempt is sent as a new request, not as a repetition.
   */
  sentMs: number | undefined
  /** The call's latest attempt, while that attempt is under way. */
  attempt: { readonly host: Host; readonly sinceMs: number } | undefined
  /**
   * The lowest version of the type that can read both the message and the entity's stored state.
   */
  versionMin: number
  /**
   * A healthy host could not understand the call or read the entity. So the call goes to the host
   * on trial, if the entity will belong to that host once the host is healthy.
   */
  isRefused: boolean
  /** Some attempt has ended without an answer, so the call may have taken effect, or still may. */
  isInDoubt: boolean
  /** Doubles with each failed attempt (see `#repeat`). */
  pauseMs: number
  /** The latest reason for a delay, which the error of a time-out quotes. */
  why: string
}

/** The calls to one entity, in the order of their numbers. */
interface CallQueue {
  /** The calls that may be sent: at most `WINDOW`. */
  readonly open: Set<Call>
  /** The calls that wait for a place in `open`. */
  readonly queued: Set<Call>
  /** The number for the next call. */
  next: number
}

export class Caller {
  /** True at the start, while the caller finds out which hosts exist. No call is sent meanwhile. */
  isListening = false
  readonly #cx: Context
  readonly #placement: Placement
  readonly #id: string
  /** By the entity's name. A queue is deleted when its last call ends. */
  readonly #callQueues = new Map<string, CallQueue>()
  readonly #window = new SendWindow<Call>((call) => this.#send(call))
  /**
   * The calls that a busy host has turned away without an effect, oldest first. An answer to any
   * call suggests that there is room again, so the oldest is then sent before its pause is over.
   */
  readonly #turnedAway = new Set<Call>()
  #pending = 0
  /**
   * Counts calls and attempts. A new queue starts its numbers at this count, so a number is never
   * used twice for an entity. If a second queue began at 0 again, the entity would take its first
   * call for a repetition of the old call 0.
   */
  #serial = 0
  /** Whether the timer of `#watch` is set. */
  #isWatching = false
  #closed: AskError | undefined

  constructor(cx: Context, placement: Placement) {
    this.#cx = cx
    this.#placement = placement
    this.#id = cx.newId().replaceAll('-', '').slice(-16)
    // Pending calls must reject when the actor ends. The actor's `terminate` is not called after a
    // kill, but the signal of a job aborts in every case.
    cx.job((ended) => new Promise(() => ended.addEventListener('abort', () => this.close())))
  }

  get clock(): Context['ports']['clock'] {
    return this.#cx.ports.clock
  }

  /**
   * Starts a call, and resolves with the entity's answer. This method may be called outside the
   * actor's turns.
   * @param message a declaration, whose schema checks the body here, or only a name. With a name,
   *   only the entity checks the body
   * @param receiver what the caller knows of the entity's type, for encoding and versions
   */
  ask(
    to: EntityAddress,
    message: Message | string,
    body: unknown,
    { key, timeoutMs = TIMEOUT_MS, signal }: EntityRequestOptions = {},
    receiver?: Partial<Declarations>,
  ): Promise<never> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted()
      const encoded = fitErrors(encodeFor(receiver, body), BODY_BYTES_MAX)
      const refusal = this.#closed ?? problemOf(to, message, body, encoded, key, timeoutMs)
      if (refusal !== undefined) throw errorOf(refusal)
      if (this.#pending >= PENDING_MAX)
        throw errorOf({ code: 'MAILBOX_FULL', message: `${PENDING_MAX} requests are pending` })
      const name = nameOf(to)
      const callQueue = this.#callQueues.get(name) ?? {
        open: new Set(),
        queued: new Set(),
        next: this.#serial,
      }
      const { clock } = this.#cx.ports
      const abort = () => call.end({ thrown: signal?.reason })
      const timer = clock.setTimeout(
        () => call.end({ ok: false, error: timeoutOf(call) }),
        timeoutMs,
      )
      const stamp = typeof message === 'string' ? {} : stampOf(receiver, message.name)
      const type = typeof message === 'string' ? message : message.name
      const span = startRequest(this.#cx, to, type, body)
      const call: Call = {
        to: { entity: to.entity, id: to.id },
        message: type,
        body: encoded,
        key,
        stamp,
        span,
        callQueue,
        number: callQueue.next++,
        untilMs: clock.monotonic() + timeoutMs,
        sentMs: undefined,
        attempt: undefined,
        versionMin: stamp.version_min ?? 0,
        isRefused: false,
        isInDoubt: false,
        pauseMs: 2,
        why: '',
        end: (outcome) => {
          if (!callQueue.open.delete(call) && !callQueue.queued.delete(call)) return
          this.#pending--
          this.#turnedAway.delete(call)
          this.#window.leave(call)
          clock.clearTimeout(timer)
          signal?.removeEventListener('abort', abort)
          if (span !== undefined) endRpc(span, codeOf(outcome))
          if ('thrown' in outcome) reject(outcome.thrown)
          else if (outcome.ok) resolve(outcome.value as never)
          else reject(errorOf(outcome.error))
          this.#advance(name, callQueue)
        },
      }
      this.#serial++
      this.#pending++
      this.#callQueues.set(name, callQueue)
      callQueue.queued.add(call)
      signal?.addEventListener('abort', abort)
      this.#advance(name, callQueue)
    })
  }

  /**
   * Sends each open call that has no attempt under way, or whose host has stopped answering. A call
   * that waits at a live host stays there.
   */
  hostsChanged(): void {
    for (const call of this.#calls()) if (call.attempt?.host.isSilent !== false) this.#send(call)
  }

  /** Rejects all pending calls, and all later ones. */
  close(why: AskError = { code: 'CONNECTION_CLOSED', message: 'the connection is closed' }): void {
    this.#closed ??= why
    for (const { open, queued } of this.#callQueues.values())
      for (const call of [...queued, ...open]) call.end({ ok: false, error: why })
  }

  #calls(): Call[] {
    return [...this.#callQueues.values()].flatMap(({ open }) => [...open])
  }

  /** Opens and sends an entity's queued calls, oldest first, as far as `WINDOW` allows. */
  #advance(name: string, callQueue: CallQueue): void {
    for (const call of callQueue.queued) {
      if (callQueue.open.size >= WINDOW || this.#closed) break
      callQueue.queued.delete(call)
      callQueue.open.add(call)
      this.#send(call)
    }
    if (callQueue.open.size + callQueue.queued.size === 0) this.#callQueues.delete(name)
  }

  /**
   * The host for the call's next attempt. Undefined if there is none now. If two services host the
   * type and the user has named neither, this method ends the call with AMBIGUOUS: each service has
   * its own replicated state, so a guess could reach the wrong entity.
   */
  #hostOf(call: Call): Host | undefined {
    const hosts = this.#placement.hostsOf(call.to.entity)
    if (hosts.some(({ service }) => service !== hosts[0]?.service)) {
      const services = [...new Set(hosts.map(({ service }) => service))].sort().join(', ')
      const message = `several services have the entity ${call.to.entity}: ${services}. Name one as the service`
      call.end({ ok: false, error: { code: 'AMBIGUOUS', message } })
      return undefined
    }
    const onTrial = call.isRefused ? this.#trialHostOf(call) : undefined
    const able = this.#placement.hostsFor(call.to.entity, call.versionMin)
    return onTrial ?? this.#placement.bestOf(call.to, able)
  }

  /** The host on trial that will get the call's entity, if that host answers and is new enough. */
  #trialHostOf({ to, versionMin }: Call): Host | undefined {
    const host = this.#placement.laterHostOf(to)
    const isAble = host !== undefined && (host.withheld.get(to.entity) ?? -1) >= versionMin
    return isAble && !host.isSilent ? host : undefined
  }

  /**
   * Makes an attempt, unless the call has no host or is under way to the right host already. A call
   * without a host waits for `hostsChanged`.
   */
  #send(call: Call): void {
    const cx = this.#cx
    this.#turnedAway.delete(call)
    if (this.isListening || this.#closed || !call.callQueue.open.has(call)) return
    const host = this.#hostOf(call)
    if (host === undefined || host === call.attempt?.host) return
    if (!this.#window.enter(call)) {
      call.why ||= 'too many other requests are under way'
      return
    }
    const { to, message, body, key, number, callQueue } = call
    const attempt = { host, sinceMs: cx.monotonic() }
    // The runtime copies a message within a node unless the message is frozen.
    const request = Object.freeze({
      to,
      message,
      body,
      ...(key !== undefined && { key }),
      ...call.stamp,
      caller: this.#id,
      number,
      serial: ++this.#serial,
      // The entity may forget its answers to all calls that are not listed here.
      open: rangesOf(callQueue.open),
      is_repeated: call.sentMs !== undefined,
      sent_ms: call.sentMs ?? cx.now(),
      timeout_ms: call.untilMs - attempt.sinceMs,
    })
    // An attempt that is still under way to another host may take effect there.
    call.isInDoubt ||= call.attempt !== undefined
    Object.assign(call, { attempt, sentMs: request.sent_ms })
    const then = (outcome: Outcome<Uint8Array>) => {
      if (outcome.ok) host.heardMs = cx.monotonic()
      // Only the answer to the latest attempt counts. If attempt 1 is refused while attempt 2 is
      // under way, attempt 2 may still take effect, so reporting the refusal would be wrong.
      if (call.attempt !== attempt) return
      call.attempt = undefined
      this.#window.leave(call)
      // An error here comes from the host or the network. The entity's own refusals are encoded in
      // `outcome.value`.
      if (!outcome.ok) return this.#repeat(call, outcome.error, !request.is_repeated)
      this.#answered(call, decodeData(outcome.value) as Outcome<unknown>)
      const [next] = this.#turnedAway
      if (next !== undefined) this.#send(next)
    }
    sendIn(call.span?.context, cx, () =>
      cx.ask(host.pid, AskEntity, request, { timeoutMs: ATTEMPT_MS }, then),
    )
    this.#watch()
  }

  /**
   * Handles the entity's answer. The answer ends the call, unless a host with other code may give a
   * better answer, as happens during an update.
   *
   * Example: a host of version 1 answers that the stored state has version 2. `versionMin` becomes
   * 2, and the call goes to a host of version 2. If there is no such host, the call ends with the
   * refusal, provided that no earlier attempt is in doubt.
   */
  #answered(call: Call, outcome: Outcome<unknown>): void {
    const version = versionNeeded(call.message, outcome)
    const isRefused = isMisfit(outcome) || isUnreadable(call.message, outcome)
    const mayTryTrial = isRefused && !call.isRefused && this.#trialHostOf(call) !== undefined
    if (version > call.versionMin || mayTryTrial) {
      call.versionMin = Math.max(call.versionMin, version)
      call.isRefused ||= mayTryTrial
      // No attempt has had an effect, so the next attempt counts as a new request.
      if (!call.isInDoubt) call.sentMs = undefined
      if (this.#hostOf(call) !== undefined) return void this.#send(call)
    }
    // A refusal would tell the user that the call has had no effect. But a newer host may have
    // taken the attempt that is in doubt, so the call is repeated until such a host answers or time
    // is up.
    if (!outcome.ok && version > 0 && call.isInDoubt && this.#hostOf(call) === undefined)
      this.#repeat(call, outcome.error)
    else call.end(outcome)
  }

  /**
   * Plans the next attempt after a failed one. The pauses double: 4, 8, 16 ms and so on, up to
   * 400 ms. Each is shortened by up to half at random, so that calls which failed together do not
   * return together. After a TIMEOUT there is no pause, because the attempt has waited already.
   * @param wasOnlyAttempt no attempt before the failed one can have had an effect
   */
  #repeat(call: Call, { code, message, details }: AskError, wasOnlyAttempt = false): void {
    if (!call.callQueue.open.has(call)) return
    const isTurnedAway = (details as Details | undefined)?.has_no_effect === true
    if (isTurnedAway) this.#turnedAway.add(call)
    // Nothing has had an effect, so the call starts again as a new request. A repetition would be
    // refused by an entity that has dropped the receipts of that time.
    if (isTurnedAway && wasOnlyAttempt) call.sentMs = undefined
    else call.isInDoubt = true
    if (code !== 'TIMEOUT') call.why = String((details as Details | undefined)?.reason ?? message)
    call.pauseMs = Math.min(2 * call.pauseMs, PAUSE_MS_MAX)
    const pauseMs = code === 'TIMEOUT' ? 0 : call.pauseMs * (1 - this.#cx.random.next() / 2)
    this.#cx.after(`repeat ${++this.#serial}`, pauseMs, () => call.attempt ?? this.#send(call))
  }

  /**
   * Looks every 500 ms for attempts that have taken `PATIENCE_MS` or longer, and checks their
   * hosts. Without this check, calls to a frozen or unreachable node would wait for the 10 s that
   * the group of hosts needs to notice the loss.
   */
  #watch(): void {
    if (this.#isWatching) return
    this.#isWatching = true
    this.#cx.after('watch', PATIENCE_MS / 2, () => {
      this.#isWatching = false
      const lateMs = this.#cx.monotonic() - PATIENCE_MS
      for (const call of this.#calls()) {
        if (call.attempt === undefined || call.attempt.sinceMs > lateMs) continue
        // An entity without news holds a watcher's poll for 5 s, so a poll is late only after 6 s.
        const holdMs = call.message === WATCH ? WATCH_HOLD_MS : 0
        if (call.attempt.sinceMs + holdMs <= lateMs) this.#placement.check(call.attempt.host.pid)
        // A slow call gives up its room in the send window, which limits the bytes under way. The
        // entity may be holding this call until another call arrives, which needs that room.
        if (this.#window.has(call)) this.#window.leave(call)
      }
      if (this.#pending > 0) this.#watch()
    })
  }
}

/** The error code for the call's span. Undefined after a success. */
function codeOf(outcome: Parameters<Call['end']>[0]): string | undefined {
  if ('thrown' in outcome) return 'ABORTED'
  return outcome.ok ? undefined : outcome.error.code
}

/** The numbers of calls as ranges with both ends: 3, 4, 5 and 9 become `[[3, 5], [9, 9]]`. */
function rangesOf(calls: Iterable<Call>): Array<[number, number]> {
  const ranges: Array<[number, number]> = []
  for (const { number } of calls) {
    const last = ranges.at(-1)
    if (last?.[1] === number - 1) last[1] = number
    else ranges.push([number, number])
  }
  return ranges
}

/**
 * Why a request cannot be sent, if there is a reason. Bad data is returned as an error with a code,
 * while a mistake in the program, such as a negative `timeoutMs`, throws.
 */
function problemOf(
  to: EntityAddress,
  message: Message | string,
  body: unknown,
  { length }: Uint8Array,
  key: unknown,
  timeoutMs: number,
): AskError | undefined {
  if (!(timeoutMs >= 0 && timeoutMs <= TIMEOUT_MS_MAX))
    throw new RangeError(`timeoutMs must be between 0 and ${TIMEOUT_MS_MAX}, not ${timeoutMs}`)
  if (typeof message !== 'string' && typeof message?.check !== 'function')
    throw new TypeError('a request needs a declaration from message()')
  if (length > BODY_BYTES_MAX)
    return {
      code: 'TOO_LARGE',
      message: `the body has ${length} bytes, of at most ${BODY_BYTES_MAX}`,
    }
  const isKey =
    key === undefined || (typeof key === 'string' && /^\P{Surrogate}{1,256}$/u.test(key))
  const problem =
    idProblem(to.id) ??
    (isKey ? undefined : 'a key must be a string of 1 to 256 characters') ??
    (typeof message === 'string' ? undefined : message.check(body))
  return problem === undefined ? undefined : { code: 'INVALID_MESSAGE', message: problem }
}

/**
 * The error of a call whose time is up. NO_ACTOR says that the call found no host, and so had no
 * effect. TIMEOUT says that the call may have taken effect.
 */
function timeoutOf({ to, message, sentMs, why, callQueue, versionMin }: Call): AskError {
  const version = versionMin > 0 ? `version ${versionMin} of ` : ''
  if (sentMs === undefined && why === '' && callQueue.open.size < WINDOW)
    return {
      code: 'NO_ACTOR',
      message: `no node hosts ${version}the entity ${to.entity}, or their state has no quorum`,
    }
  const last = why === '' ? '' : ` (${why})`
  const text = `${nameOf(to)} has not answered ${message} in time${last}. It may or may not take effect`
  return { code: 'TIMEOUT', message: text }
}

/** The error that the user gets. The codes of entities, and STATE_FULL, come with advice. */
export function errorOf({ code, message, details }: AskError): CallError {
  const isOwn = code.startsWith('ENTITY_') || code === 'STATE_FULL'
  return new CallError(code, message, isOwn ? advice(code, details as Details) : '', details)
}
