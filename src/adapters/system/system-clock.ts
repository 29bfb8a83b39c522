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

/**
 * A timer that gets one of Node's only if it is still set when the running code has returned. No timer can fire before
 * that, and setting and clearing one of Node's takes a sixth of a local request.
 */
class ShortLived {
  static #waiting: ShortLived[] = []
  readonly #setMs = performance.now()
  readonly #delayMs: number
  #run: (() => void) | undefined
  #timer: TimerHandle

  constructor(run: () => void, delayMs: number) {
    this.#run = run
    this.#delayMs = delayMs
    if (ShortLived.#waiting.push(this) === 1) queueMicrotask(ShortLived.startAll)
  }

  static startAll(): void {
    if (ShortLived.#waiting.length === 0) return
    const nowMs = performance.now()
    for (const each of ShortLived.#waiting.splice(0))
      if (each.#run !== undefined)
        each.#timer = start(each.#run, each.#delayMs - Math.floor(nowMs - each.#setMs))
  }

  clear(): void {
    this.#run = undefined
    if (this.#timer !== undefined) systemClock.clearTimeout(this.#timer)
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
    if (options?.shortLived && Number.isFinite(delayMs) && delayMs > 0)
      return new ShortLived(run, delayMs)
    // Timers with the same delay fire in the order in which they were set.
    ShortLived.startAll()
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
