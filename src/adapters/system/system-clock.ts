/** The real clock: Node's timers, and a monotonic time that continues while the machine sleeps. */
import { uptime } from 'node:os'
// The global of the same name is a getter, which takes as long as reading the time.
import { performance } from 'node:perf_hooks'
import type { Clock } from '../../runtime/ports.ts'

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
  setTimeout(run, delayMs) {
    if (Number.isNaN(delayMs)) throw new RangeError('the delay of a timer is not a number')
    if (delayMs <= 0) return new NextTurn(run)
    // Node counts whole milliseconds from a rounded-down start, and may fire up to one early. A
    // deadline would then not seem due to its own timer.
    const wholeMs = Math.ceil(delayMs) + 1
    return wholeMs > nodeDelayMsMax ? new LongTimeout(run, wholeMs) : setTimeout(run, wholeMs)
  },
  clearTimeout(handle) {
    if (handle instanceof LongTimeout || handle instanceof NextTurn) handle.clear()
    else clearTimeout(handle as NodeJS.Timeout | undefined)
  },
  defer(run) {
    setImmediate(run)
  },
}
