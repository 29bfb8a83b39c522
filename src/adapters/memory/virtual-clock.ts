/**
 * The clock of tests and simulations: time moves only on request, and events happen in a fixed
 * order. It is XState-compatible: pass it to `createActor(…, {clock})`.
 *
 * After each timer and each deferred turn all microtasks run, however long a chain of promises is,
 * and Node checks for unhandled rejections. Real I/O and real timers are awaited only with the
 * option `realWork`.
 */

import { inOrder } from '../../base/in-order.ts'
import { Ring } from '../../runtime/actor/ring.ts'
import type { Clock } from '../../runtime/ports.ts'
import { EventHeap, type TimedEvent } from './event-heap.ts'
import type { RealWork } from './real-work.ts'

export interface VirtualClock extends Clock {
  /**
   * Advances time by `ms`. Timers fire in the order of their due times, then of their creation,
   * each at its own due time, and everything settles in between. An exception in a timer rejects
   * the call, and the clock stays usable. Simultaneous calls are carried out one after the other.
   */
  advance(ms: number): Promise<void>
  /**
   * Fires timers one by one until `condition` holds after settling.
   * @throws Error if it does not hold within `limitMs` of virtual time
   * @param maySkip whether idle time may be skipped, because the condition does not read the clock
   */
  advanceUntil(condition: () => boolean, limitMs: number, maySkip?: boolean): Promise<void>
  /**
   * Runs deferred turns until none is left, without advancing time. Rejects after a million turns.
   */
  settle(): Promise<void>
  /** Sets the wall clock, like an administrator or NTP. Timers are unaffected. */
  jump(ms: number): void
  /** Pending timers and turns, for tests that check for leaks. */
  pending(): { readonly timers: number; readonly deferred: number }
  /** Number of timers and deferred turns so far. */
  readonly turns: number
}

export interface VirtualClockOptions {
  /** Wall clock at the start, in ms since the Unix epoch. Default: 2026-01-01T00:00:00Z. */
  readonly startMs?: number
  /** Skips long spans in which only timers with `upkeep` would fire. Default false. */
  readonly skipsIdleTime?: boolean
  /** Time stands still while real work is pending that began while the clock ran. */
  readonly realWork?: RealWork
}

const turnsMax = 1_000_000
/** Upkeep first runs alone for this long, so that it finds dead nodes and whatever else leads to work. */
const QUIET_MS = 20_000
/** A skip ends this long before the next work, so that every check has run again by then. */
const LEAD_MS = 10_000
const SKIP_MS_MIN = 300_000

export function virtualClock(options: VirtualClockOptions = {}): VirtualClock {
  const timers = new EventHeap()
  let wallAtZero = options.startMs ?? Date.UTC(2026, 0, 1)
  let time = 0
  let sequence = 0
  const deferred = new Ring<() => void>()
  const inTurn = inOrder()
  let turns = 0
  /** After this many turns it is considered endless. */
  let turnsLimit = 0
  const { realWork } = options
  const untilDone = drainer(realWork)
  const skipping = { isPlanned: false, totalMs: 0 }
  let quietSince = 0

  /** Returns whether there was one. */
  function runDeferred(): boolean {
    const run = deferred.shift()
    if (run === undefined) return false
    if (++turns > turnsLimit) throw new Error(`does not settle: ${turnsMax} turns were deferred`)
    run()
    return true
  }

  function fire(): void {
    const isUpkeep = timers.peek()?.isUpkeep
    const event = timers.pop()
    if (event === undefined) return
    time = event.time
    if (!isUpkeep) quietSince = time
    turnsLimit = ++turns + turnsMax
    event.run()
  }

  /** What is due now still runs, because the real work may depend on it. */
  function mustWait(): boolean {
    return realWork !== undefined && timers.peek()?.time !== time && realWork.isPending()
  }

  function skipIdleTime(target: number): void {
    skipping.isPlanned = options.skipsIdleTime === true && target - time > SKIP_MS_MIN
    if (!skipping.isPlanned || time - quietSince < QUIET_MS) return
    const end = Math.min(target, timers.nextWork()) - LEAD_MS
    if (end - time >= SKIP_MS_MIN && Number.isFinite(end)) {
      timers.reschedule((due) => (due >= end ? due : end + Math.min(due - time, LEAD_MS / 2)))
      skipping.totalMs += end - time
      time = end
    }
    quietSince = time
  }

  function settleNow(): Promise<void> {
    // The test may have changed anything since the clock last moved.
    quietSince = time
    skipping.isPlanned = false
    turnsLimit = turns + turnsMax
    return untilDone(() => !runDeferred())
  }

  async function advanceNow(ms: number): Promise<void> {
    await settleNow()
    const target = time + ms
    await untilDone(() => {
      if (runDeferred()) return false
      if (target > time && mustWait()) return 'later'
      skipIdleTime(target)
      const next = timers.peek()
      if (next === undefined || next.time > target) return true
      fire()
      return false
    })
    time = target
  }

  async function advanceUntilNow(
    condition: () => boolean,
    limitMs: number,
    maySkip = false,
  ): Promise<void> {
    await settleNow()
    const limit = time + limitMs
    await untilDone(() => {
      if (runDeferred()) return false
      if (condition()) return true
      if (mustWait()) return 'later'
      if (maySkip) skipIdleTime(limit)
      const next = timers.peek()
      if (next === undefined || next.time > limit) {
        time = limit
        const left =
          next === undefined ? 'no timer is left' : `next timer in ${next.time - limit} ms`
        throw new Error(`condition does not hold after ${limitMs} ms of virtual time (${left})`)
      }
      fire()
      return false
    })
  }

  return {
    now: () => wallAtZero + time,
    monotonic: () => time,
    skipping,
    setTimeout(run, delayMs, timerOptions) {
      if (Number.isNaN(delayMs)) throw new RangeError('the delay of a timer is not a number')
      const event: TimedEvent = {
        time: time + Math.max(0, delayMs),
        sequence: sequence++,
        isUpkeep: timerOptions?.upkeep === true,
        run,
      }
      // An infinite delay is a timer that never fires, so nothing is stored.
      if (event.time < Number.POSITIVE_INFINITY) timers.push(event)
      else event.run = undefined
      return event
    },
    clearTimeout(handle) {
      if (handle !== undefined) timers.cancel(handle as TimedEvent)
    },
    defer(run) {
      deferred.push(run)
    },
    advance: (ms) => inTurn(() => advanceNow(ms)),
    advanceUntil: (...args) => inTurn(() => advanceUntilNow(...args)),
    settle: () => inTurn(settleNow),
    jump(ms) {
      wallAtZero += ms
    },
    pending: () => ({ timers: timers.size, deferred: deferred.size }),
    get turns() {
      return turns
    },
  }
}

/** Returns whether it was the last one, or `later` if it waits for real work. */
type Step = () => boolean | 'later'

/** Number of immediates that are requested at a time. */
const batchSize = 64

/**
 * Returns a function that repeats a step until it reports the last one. All microtasks run before
 * each step: between two immediates of a batch Node runs them just as between two turns of its
 * event loop, whose own overhead then occurs only once a batch. There is no promise for each step,
 * because there are millions.
 */
function drainer(realWork?: RealWork): (step: Step) => Promise<void> {
  let left = 0
  let proceed: (() => void) | undefined
  const next = () => {
    left--
    realWork?.enter()
    proceed?.()
  }
  const request = () => {
    if (left > 0) return
    left = batchSize
    for (let i = 0; i < batchSize; i++) setImmediate(next)
    if (realWork !== undefined) setImmediate(realWork.leave)
  }
  const drain = (step: Step) =>
    new Promise<void>((resolve, reject) => {
      const run = () => {
        try {
          const outcome = step()
          if (outcome === false) return request()
          proceed = undefined
          if (outcome === 'later') realWork?.pause(begin)
          else resolve()
        } catch (error) {
          proceed = undefined
          reject(error)
        }
      }
      const begin = () => {
        proceed = run
        request()
      }
      begin()
    })
  return realWork === undefined ? drain : (step) => realWork.watch(() => drain(step))
}
