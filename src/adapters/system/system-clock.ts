/** The real clock: Node's timers, and a monotonic time that continues while the machine sleeps. */
import { uptime } from 'node:os'
// The global of the same name is a getter, which takes as long as reading the time.
import { performance } from 'node:perf_hooks'
import type { Clock, TimerHandle } from '../../runtime/ports.ts'

/** Node turns longer delays into 1 ms. */
const nodeDelayMsMax = 2 ** 31 - 1

/** A timer that is set again until its time has come. */
class LongTimeout {
  #timer: NodeJS.Timeout | undefined

  constructor(run: () => void, delayMs: number) {
    this.#arm(run, delayMs)
  }

  #arm(run: () => void, remainingMs: number): void {
    if (remainingMs === Number.POSITIVE_INFINITY) return
    this.#timer =
      remainingMs > nodeDelayMsMax
        ? setTimeout(() => this.#arm(run, remainingMs - nodeDelayMsMax), nodeDelayMsMax)
        : setTimeout(run, remainingMs)
  }

  clear(): void {
    clearTimeout(this.#timer)
  }
}

/** A timer without a delay: it waits for pending input only, while Node's shortest waits 1 ms. */
class NextTurn {
  readonly #immediate: NodeJS.Immediate

  constructor(run: () => void) {
    this.#immediate = setImmediate(run)
  }

  clear(): void {
    clearImmediate(this.#immediate)
  }
}

/** The longest time for which a short-lived timer goes without one of Node's. */
const UNARMED_MS = 10

/**
 * A timer that gets one of Node's only if it is still set a moment later. It counts from the time when it was set.
 * Setting and clearing one of Node's takes a sixth of a local request.
 */
class ShortLived {
  /** Those without a timer of Node's, oldest first. A linked list forgets a cleared one at once. */
  static #first: ShortLived | undefined
  static #last: ShortLived | undefined
  static #isPlanned = false
  #previous: ShortLived | undefined
  #next: ShortLived | undefined
  readonly #setMs = performance.now()
  readonly #delayMs: number
  /** Only while it is in the list. */
  #run: (() => void) | undefined
  #timer: TimerHandle

  constructor(run: () => void, delayMs: number) {
    this.#run = run
    this.#delayMs = delayMs
    const last = ShortLived.#last
    this.#previous = last
    if (last === undefined) ShortLived.#first = this
    else last.#next = this
    ShortLived.#last = this
    if (ShortLived.#isPlanned) return
    ShortLived.#isPlanned = true
    queueMicrotask(ShortLived.#plan)
  }

  /** If all were cleared before the running code returned, the process need not wake up for them. */
  static #plan(): void {
    if (ShortLived.#first === undefined) ShortLived.#isPlanned = false
    else
      setTimeout(
        ShortLived.#arm,
        Math.max(1, ShortLived.#first.#setMs + UNARMED_MS - performance.now()),
      )
  }

  static #arm(): void {
    ShortLived.#isPlanned = false
    ShortLived.armAll()
  }

  static armAll(): void {
    if (ShortLived.#first === undefined) return
    const nowMs = performance.now()
    for (let each: ShortLived | undefined = ShortLived.#first; each; each = ShortLived.#first) {
      each.#timer = start(each.#run!, each.#delayMs - Math.floor(nowMs - each.#setMs))
      each.#unlist()
    }
  }

  clear(): void {
    if (this.#run === undefined) systemClock.clearTimeout(this.#timer)
    else this.#unlist()
  }

  #unlist(): void {
    const previous = this.#previous
    const next = this.#next
    if (previous === undefined) ShortLived.#first = next
    else previous.#next = next
    if (next === undefined) ShortLived.#last = previous
    else next.#previous = previous
    this.#run = this.#previous = this.#next = undefined
  }
}

function start(run: () => void, delayMs: number): TimerHandle {
  if (delayMs <= 0) return new NextTurn(run)
  // Node counts whole milliseconds from a rounded-down start, and may fire up to one early. A
  // deadline would then not seem due to its own timer.
  const wholeMs = Math.ceil(delayMs) + 1
  return wholeMs > nodeDelayMsMax ? new LongTimeout(run, wholeMs) : setTimeout(run, wholeMs)
}

/** A difference between the two clocks that is larger than a correction of the time, ms. */
const PARTED_MS = 200

/**
 * A monotonic clock that includes the time for which the machine was suspended, which Node's own
 * leaves out, because a lease expires meanwhile. Reading the time since boot needs a system call.
 * So this happens only when the wall clock and the monotonic one have moved differently. Both may
 * also differ because the wall clock was set, which the time since boot reveals.
 * @param sources all in ms: a clock that stops during a suspension, one that does not, and the wall
 * clock
 */
export function suspendAware(sources: {
  readonly awake: () => number
  readonly sinceBoot: () => number
  readonly wall: () => number
}): () => number {
  const { awake, sinceBoot, wall } = sources
  const bootOffset = sinceBoot() - awake()
  let wallOffset = wall() - awake()
  let suspendedMs = 0
  return () => {
    const now = awake()
    const offset = wall() - now
    if (Math.abs(offset - wallOffset) > PARTED_MS) {
      wallOffset = offset
      suspendedMs = Math.max(suspendedMs, sinceBoot() - now - bootOffset)
    }
    return now + suspendedMs
  }
}

/**
 * Node's timers behind the clock port. Delays may be of any length, and an infinite one never
 * fires.
 */
export const systemClock: Clock = {
  now: () => Date.now(),
  monotonic: suspendAware({
    awake: () => performance.now(),
    sinceBoot: () => uptime() * 1000,
    wall: Date.now,
  }),
  setTimeout(run, delayMs, options) {
    if (Number.isNaN(delayMs)) throw new RangeError('the delay of a timer is not a number')
    // A delay of another type must fail here, not later in a microtask.
    if (options?.shortLived && Number.isFinite(delayMs) && delayMs > UNARMED_MS)
      return new ShortLived(run, delayMs)
    // Timers with the same delay fire in the order in which they were set.
    ShortLived.armAll()
    return start(run, delayMs)
  },
  clearTimeout(handle) {
    if (handle instanceof ShortLived || handle instanceof LongTimeout || handle instanceof NextTurn)
      handle.clear()
    else clearTimeout(handle as NodeJS.Timeout | undefined)
  },
  defer(run) {
    setImmediate(run)
  },
}
