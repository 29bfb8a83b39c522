/**
 * What waits for the turns of one entity, in the order of its arrival. On a node that is behind, each kind may pass
 * the others, and requests that are about to time out go last. Otherwise each request would get its turn just in
 * time, and its answer too late.
 */
import { ERASE } from '../../../protocol/entities.ts'
import type { InvocationEvent } from '../define/turn.ts'
import type { Attempt } from '../store/receipts.ts'
import type { Mail } from './mailbox.ts'
import { isSameRequest, type Request } from './requests.ts'
import type { Lane } from './turn-queue.ts'

const LENGTH_MAX = 10_000
/** A request is late when it has less than this left, and less than half of its time-out. */
const ANSWER_MS = 2_000

export type Item = Request | Mail | InvocationEvent

export class Inbox {
  #items: Item[] = []
  #late: Request[] = []

  get size(): number {
    return this.#items.length + this.#late.length
  }

  get isFull(): boolean {
    return this.size >= LENGTH_MAX
  }

  /** An erasure stays first until it is done. */
  get #isFixed(): boolean {
    return this.nextAttempt?.message === ERASE
  }

  get hasOnlyLate(): boolean {
    return this.#items.length === 0 && this.#late.length > 0
  }

  /** Undefined unless the next item is a request. */
  get nextAttempt(): Attempt | undefined {
    const [next] = this.#items
    return next !== undefined && 'attempt' in next ? next.attempt : undefined
  }

  /** Those in which it has work. */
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

  /** Gives a repeated request the place of its earlier attempt, whose answer its caller would ignore. Returns that one. */
  replace(request: Request): Request | undefined {
    const { attempt } = request
    if (!attempt.is_repeated) return undefined
    const isEarlier = (item: Item) =>
      'attempt' in item &&
      isSameRequest(item.attempt, attempt) &&
      item.attempt.serial < attempt.serial
    for (const items of [this.#items, this.#late]) {
      const index = items.findIndex(isEarlier)
      if (index >= 0) return items.splice(index, 1, request)[0] as Request
    }
    return undefined
  }

  /** Puts the late requests last, and the oldest item of a lane first. @param nowMs monotonic */
  prefer(lane: Lane, nowMs: number): void {
    if (this.#isFixed) return
    const isLate = (item: Item): item is Request =>
      'attempt' in item && item.untilMs - nowMs < Math.min(ANSWER_MS, item.attempt.timeout_ms / 2)
    if (this.#items.some(isLate)) {
      this.#late.push(...this.#items.filter(isLate))
      this.#items = this.#items.filter((item) => !isLate(item))
    }
    const index = this.#items.findIndex((item) => laneOf(item) === lane)
    if (index > 0) this.#items.unshift(...this.#items.splice(index, 1))
  }

  /** Puts the oldest late request first. */
  admitLate(): void {
    if (!this.#isFixed) this.#items.unshift(...this.#late.splice(0, 1))
  }

  /** Removes the late requests whose callers no longer wait. */
  takeExpired(nowMs: number): Request[] {
    const expired = this.#late.filter(({ untilMs }) => untilMs <= nowMs)
    if (expired.length > 0) this.#late = this.#late.filter(({ untilMs }) => untilMs > nowMs)
    return expired
  }

  takeMail(): Mail[] {
    const mail = this.#items.filter((item) => 'value' in item)
    this.#items = this.#items.filter((item) => !('value' in item))
    return mail
  }
}

export function laneOf(item: Item): Lane {
  return 'attempt' in item ? 'requests' : 'run' in item ? 'promises' : 'mail'
}
