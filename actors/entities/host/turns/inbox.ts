/**
 * The work that waits for the turns of one entity, in the order of its arrival. Each kind of item
 * has a lane in the host's queue of turns (turn-queue.ts), and the lanes get time in rotation.
 *
 * On a node that is behind, which means that work has to wait for time, the order changes in two
 * ways:
 * - The kind whose lane has the time passes the other kinds, so that 5,000 pieces of mail do not
 *   hold up 1 request.
 * - Late requests, which are about to time out, go last. Otherwise each request would get its turn
 *   just in time, and its answer too late, so that an overloaded node would serve nobody.
 *   This begins only when a request has timed out. Until then requests keep their order, so that a
 *   burst of 4 s with a time-out of 5 s is answered in full, whatever arrives after it.
 */
import { ERASE } from '../../../../protocol/entities/index.ts'
import type { InvocationEvent } from '../../define/turn.ts'
import type { Attempt } from '../../store/receipts.ts'
import type { Mail } from '../mail/mailbox.ts'
import { isSameRequest, type Request } from './requests.ts'
import type { Lane } from './turn-queue.ts'

/** With this many items the inbox is full, and the entity turns further requests away. */
const LENGTH_MAX = 10_000
/**
 * On an overloaded node, a request is late when it has at most this time left, and also at most
 * half of its time-out. A request with a time-out of 10 s is late after 8 s. A request with a
 * time-out of 1 s is late after 0.5 s, and so is not late from the start.
 */
const ANSWER_MS = 2_000

export type Item = Request | Mail | InvocationEvent

export class Inbox {
  #items: Item[] = []
  /** The late requests. `shift` returns none of them until `admitLate` has moved it to `#items`. */
  #late: Request[] = []

  get size(): number {
    return this.#items.length + this.#late.length
  }

  get isFull(): boolean {
    return this.size >= LENGTH_MAX
  }

  /**
   * Whether the order must not change. A request to erase the entity may take several commits, and
   * stays first until it is done, so that no other turn adds data in between.
   */
  get #isFixed(): boolean {
    return this.nextAttempt?.message === ERASE
  }

  get hasOnlyLate(): boolean {
    return this.#items.length === 0 && this.#late.length > 0
  }

  /**
   * The attempt (one try of a request) that is next. Undefined unless the next item is a request.
   */
  get nextAttempt(): Attempt | undefined {
    const [next] = this.#items
    return next?.kind === 'request' ? next.attempt : undefined
  }

  /** The lanes in which this inbox has work. */
  get lanes(): Set<Lane> {
    const lanes = new Set<Lane>()
    for (const item of this.#items) lanes.add(laneOf(item))
    return this.#late.length > 0 ? lanes.add('late') : lanes
  }

  push(item: Item): void {
    this.#items.push(item)
  }

  shift(): Item | undefined {
    return this.#items.shift()
  }

  /**
   * Gives a repeated request the place of its earlier attempt, whose answer the caller would
   * ignore. So a caller that repeats a request neither loses its place nor fills the inbox.
   * Example: attempt 1 is third of 100 items. Attempt 2 becomes third, and the inbox still has 100
   * items.
   *
   * Returns the earlier attempt. If no earlier attempt waits, returns undefined and adds nothing.
   */
  replace(request: Request): Request | undefined {
    const { attempt } = request
    if (!attempt.is_repeated) return undefined
    const isEarlier = (item: Item) =>
      item.kind === 'request' &&
      isSameRequest(item.attempt, attempt) &&
      item.attempt.serial < attempt.serial
    for (const items of [this.#items, this.#late]) {
      const index = items.findIndex(isEarlier)
      if (index >= 0) return items.splice(index, 1, request)[0] as Request
    }
    return undefined
  }

  /**
   * Moves the late requests to the end, and the oldest item of `lane` to the front. Example: for
   * the lane `requests`, the order mail 1, mail 2, request 1 becomes request 1, mail 1, mail 2.
   * @param nowMs monotonic
   * @param isOverloaded if false, only a request that has timed out is late
   */
  prefer(lane: Lane, nowMs: number, isOverloaded: boolean): void {
    if (this.#isFixed) return
    const answerMs = isOverloaded ? ANSWER_MS : 0
    const isLate = (item: Item): item is Request =>
      item.kind === 'request' &&
      item.untilMs - nowMs <= Math.min(answerMs, item.attempt.timeout_ms / 2)
    if (this.#items.some(isLate)) {
      this.#late.push(...this.#items.filter(isLate))
      this.#items = this.#items.filter((item) => !isLate(item))
    }
    const index = this.#items.findIndex((item) => laneOf(item) === lane)
    if (index > 0) this.#items.unshift(...this.#items.splice(index, 1))
  }

  /**
   * Puts the oldest late request first. The lane `late` calls this when the node has time to spare.
   */
  admitLate(): void {
    if (!this.#isFixed) this.#items.unshift(...this.#late.splice(0, 1))
  }

  /** Removes and returns the late requests whose callers no longer wait. `nowMs` is monotonic. */
  takeExpired(nowMs: number): Request[] {
    const expired = this.#late.filter(({ untilMs }) => untilMs <= nowMs)
    if (expired.length > 0) this.#late = this.#late.filter(({ untilMs }) => untilMs > nowMs)
    return expired
  }

  /** Removes and returns all mail, for an entity that cannot take any. */
  takeMail(): Mail[] {
    const mail = this.#items.filter((item) => item.kind === 'mail')
    this.#items = this.#items.filter((item) => item.kind !== 'mail')
    return mail
  }
}

/** The lane `promises` has the events of all kinds of invocation. */
const LANES = { request: 'requests', mail: 'mail', event: 'promises' } as const

export function laneOf({ kind }: Item): Lane {
  return LANES[kind]
}
