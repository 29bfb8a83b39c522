/**
 * The time of day without its jumps, for deadlines that are stored, and so cannot use the monotonic
 * clock. When the host's clock is set, this one runs a little faster or slower until both agree.
 */
import type { Clock } from './ports.ts'

/** How much faster or slower it runs meanwhile. */
const SLEW = 0.1
/** Smaller differences are not steps: the two clocks are not read at the same instant. */
const STEP_MS_MIN = 200
/** A larger difference means that the clock was plainly wrong. It applies at once, as in cron. */
const DIFFERENCE_MS_MAX = 3 * 3_600_000

export class SteadyClock {
  readonly #clock: Pick<Clock, 'now' | 'monotonic'>
  #wallMs: number
  #monotonicMs: number
  /** How far it is ahead of the host's clock. */
  #aheadMs = 0

  constructor(clock: Pick<Clock, 'now' | 'monotonic'>) {
    this.#clock = clock
    this.#wallMs = clock.now()
    this.#monotonicMs = clock.monotonic()
  }

  /** Milliseconds since the Unix epoch. Call it every few seconds, so that it notices steps. */
  now(): number {
    const wallMs = this.#clock.now()
    const monotonicMs = this.#clock.monotonic()
    const passedMs = monotonicMs - this.#monotonicMs
    const stepMs = wallMs - this.#wallMs - passedMs
    this.#wallMs = wallMs
    this.#monotonicMs = monotonicMs
    this.#aheadMs -= Math.sign(this.#aheadMs) * Math.min(Math.abs(this.#aheadMs), passedMs * SLEW)
    if (Math.abs(stepMs) > STEP_MS_MIN) this.#aheadMs -= stepMs
    if (Math.abs(this.#aheadMs) > DIFFERENCE_MS_MAX) this.#aheadMs = 0
    return wallMs + Math.round(this.#aheadMs)
  }

  /** Continues from a time that another host has reached, if that is later. */
  advanceTo(timeMs: number): void {
    if (timeMs <= this.now()) return
    const aheadMs = timeMs - this.#wallMs
    if (aheadMs <= DIFFERENCE_MS_MAX) this.#aheadMs = aheadMs
  }
}
