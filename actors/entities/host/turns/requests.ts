/**
 * Tracks the unanswered requests of one entity on this node, and answers or refuses each exactly
 * once.
 *
 * An answer leaves only after the commit that stores the request's turn. A request without an
 * answer is *parked* here, for one of two reasons:
 * - It is *deferred*: the machine's present state does not take it, so it has had no effect yet.
 * - It is *held*: the entity has taken it, and will answer in a later turn.
 *
 * A refusal with `ENTITY_UNAVAILABLE` makes the caller try again. Any other refusal is *final*, and
 * tells the caller that the request has had no effect. So a refusal may be final only if no attempt
 * can have taken effect.
 */
import { failure } from '../../../../protocol/errors.ts'
import type {
  AskError,
  Context,
  Pid,
  ReplyTo,
  TraceContext,
} from '../../../../src/runtime/index.ts'
import { ITEMS_MAX } from '../../define/turn.ts'
import type { Change } from '../../store/change.ts'
import { encodeData } from '../../store/data.ts'
import type { Attempt, Identity } from '../../store/receipts.ts'
import { type AnswerBudget, turnedAway } from './back-pressure.ts'
import type { Served } from './instance.ts'

export interface Request {
  readonly kind: 'request'
  attempt: Attempt
  /** The runtime's handle for the reply. Every request has this field, whether "held" or not. */
  held: ReplyTo | undefined
  readonly from: Pid
  /** The context of the request's span, if the node is traced. */
  readonly trace?: TraceContext | undefined
  /** The size of the request's answer, while that answer waits for a commit. */
  answerBytes?: number
  /** When the caller stops waiting for this attempt, by the monotonic clock. */
  readonly untilMs: number
  /** The request's last turn has deferred it. */
  isDeferred?: boolean
  /** The turn that has held the request is stored, so the request has taken effect. */
  wasHeld?: boolean
}

/** What `admit` has found before a request's turn. The turn may answer parked requests. */
export interface Admission {
  /** An earlier attempt of the request that is parked, or this very attempt if it was deferred. */
  readonly former: Request | undefined
  /** Whether the request may be parked. */
  readonly hasRoom: boolean
}

interface RequestsHost {
  readonly cx: Context
  /** Limits the bytes of the answers that callers have not received yet (back-pressure.ts). */
  readonly answers: AnswerBudget
  /** The estimated memory of the unanswered requests of all entities on this node. */
  readonly bytes: { requests: number }
}

export class Requests {
  readonly #name: string
  readonly #host: RequestsHost
  readonly #unanswered = new Set<Request>()
  /** The requests that are held or deferred, oldest first. All are in `#unanswered` too. */
  #parked: Request[] = []

  constructor(name: string, host: RequestsHost) {
    this.#name = name
    this.#host = host
  }

  get size(): number {
    return this.#unanswered.size
  }

  get parked(): readonly Request[] {
    return this.#parked
  }

  /** Starts to track a request that has just arrived. */
  add(request: Request): void {
    this.#unanswered.add(request)
    this.#host.bytes.requests += sizeOfRequest(request)
  }

  /**
   * Admits a request to its turn, after which `conclude` must follow. A new request whose caller has
   * too many answers under way is turned away instead, and the result is undefined.
   *
   * At most 1,000 requests (`ITEMS_MAX`) are parked. Request 1,001 still gets its turn, since it may
   * end the others' wait. It is refused only if it would have to be parked too.
   */
  admit(request: Request): Admission | undefined {
    const former = this.#parked.find((each) => isSameRequest(each.attempt, request.attempt))
    if (former !== undefined) return { former, hasRoom: true }
    if (this.#host.answers.hasRoomFor(request.from))
      return { former, hasRoom: this.#parked.length < ITEMS_MAX }
    this.refuse(request, turnedAway(this.#name, 'too many answers are under way'))
    return undefined
  }

  /** After a request's turn: answers the request once `change` is committed, parks it, or refuses it. */
  conclude(request: Request, { former, hasRoom }: Admission, served: Served, change: Change): void {
    request.isDeferred = served === 'deferred'
    const waits = request.isDeferred || served === 'held'
    if (former !== undefined) {
      // The new attempt takes the earlier attempt's place in the order, if it must wait too.
      this.#parked = this.#parked.flatMap((each) => (each !== former ? each : waits ? request : []))
      if (former !== request) this.supersede(former)
    }
    if (served === 'held') change.effects.push(() => (request.wasHeld = true))
    if (served instanceof Uint8Array) {
      request.answerBytes = served.length
      this.#host.answers.reserve(request.from, served.length)
      change.effects.push(() => this.#answer(request, served))
    } else if (typeof served === 'object')
      this.refuse(request, turnedAway(this.#name, served.unavailable))
    else if (!hasRoom) {
      const reason = `${ITEMS_MAX} requests wait for it`
      const error = failure('ENTITY_LIMIT', { entity: this.#name, reason })
      // A held request has taken effect, and an earlier attempt of a repeated request may have, so
      // their callers must ask again. Only a deferred first attempt is refused for good.
      const isFinal = request.isDeferred && !request.attempt.is_repeated
      change.effects.push(() => this.refuse(request, isFinal ? error : this.#unavailable(reason)))
    } else if (former === undefined) this.#park(request)
  }

  /**
   * Answers a held request after the commit of the turn that has given the answer. Parked requests
   * with the same key get the same answer: if two callers wait with the key `pay-42`, both get it.
   */
  answerHeld(held: Identity, answer: Uint8Array, { effects }: Change): void {
    const isFor = ({ attempt, isDeferred }: Request) =>
      !isDeferred && (isSameRequest(attempt, held) || (!!held.key && attempt.key === held.key))
    for (const request of this.#parked.filter(isFor))
      effects.push(() => this.#answer(request, answer))
    this.#parked = this.#parked.filter((request) => !isFor(request))
  }

  /** Refuses the parked requests whose callers no longer wait. `nowMs` is monotonic. */
  expire(nowMs: number): void {
    this.timeOut(this.#parked.filter(({ untilMs }) => untilMs <= nowMs))
  }

  /** Refuses requests that have waited too long. A caller that still wants an answer asks again. */
  timeOut(requests: readonly Request[]): void {
    for (const request of requests)
      this.refuse(request, this.#unavailable('it has not answered in time'))
  }

  /** Refuses an attempt because a later attempt of the same request has arrived. */
  supersede(earlier: Request): void {
    this.refuse(earlier, this.#unavailable('it was sent again'))
  }

  /**
   * Refuses every unanswered request, as when a commit has failed or the entity leaves this node.
   * @param why a text makes all callers try again. An error, such as `STATE_FULL`, is final for the
   *   requests that cannot have taken effect
   */
  refuseAll(why: string | AskError): void {
    const unavailable = this.#unavailable(typeof why === 'string' ? why : why.message)
    for (const request of this.#unanswered) {
      // An earlier attempt of a repeated request may have taken effect, and a held request has.
      const isFinal = typeof why !== 'string' && !request.attempt.is_repeated && !request.wasHeld
      this.refuse(request, isFinal ? why : unavailable)
    }
  }

  /**
   * Parks a first attempt at the end, and a repeated attempt in its former place. After the entity
   * has moved to another node, callers send their waiting requests again in any order.
   *
   * The requests of one caller are ordered by their numbers, and those of different callers by the
   * time of sending. If one caller's requests 7 and 9 are parked and its request 8 is repeated, the
   * order is 7, 8, 9.
   */
  #park(request: Request): void {
    const { attempt } = request
    const isLater = ({ attempt: other }: Request) =>
      other.caller === attempt.caller
        ? other.number > attempt.number
        : other.sent_ms > attempt.sent_ms
    const index = attempt.is_repeated ? this.#parked.findIndex(isLater) : -1
    this.#parked.splice(index < 0 ? this.#parked.length : index, 0, request)
  }

  #answer(request: Request, answer: Uint8Array): void {
    if (this.release(request)) this.#host.cx.answer(request.held, answer)
  }

  /**
   * Refuses a request now. A final error is sent as an encoded answer. `ENTITY_UNAVAILABLE` is sent
   * as a failure of the attempt, which makes the caller try again.
   */
  refuse(request: Request, error: AskError): void {
    if (this.#parked.includes(request))
      this.#parked = this.#parked.filter((each) => each !== request)
    if (error.code !== 'ENTITY_UNAVAILABLE') this.#answer(request, encodeData({ ok: false, error }))
    else if (this.release(request)) this.#host.cx.deny(request.held, error)
  }

  /** Stops tracking a request, and frees its bytes. Returns false if it was answered already. */
  release(request: Request): boolean {
    if (!this.#unanswered.delete(request)) return false
    this.#host.bytes.requests -= sizeOfRequest(request)
    this.#host.answers.release(request.from, request.answerBytes ?? 0)
    return true
  }

  #unavailable(reason: string): AskError {
    return failure('ENTITY_UNAVAILABLE', { entity: this.#name, reason })
  }
}

/** Estimates the memory of a request: its body, plus 1,000 bytes for the objects around it. */
export function sizeOfRequest({ attempt }: Request): number {
  return attempt.body.length + 1_000
}

/** Whether two attempts belong to one request. Each caller numbers its own requests. */
export function isSameRequest(a: Identity, b: Identity): boolean {
  return a.caller === b.caller && a.number === b.number
}
