/**
 * Wakes an entity in memory when its next timer is due, or when a failed invocation, such as a
 * promise, has paused long enough to start again. An entity may have many timers in its record, but
 * needs only one timer of the runtime: the alarm, which is set for the earliest deadline.
 */
import type { Context } from '../../../../src/runtime/index.ts'
import type { Timer } from '../../store/record.ts'

/**
 * The alarm is set only for deadlines within this time. A timer that is due in 3 s sets the alarm.
 * A timer that is due in an hour does not, so its entity may leave memory. A sweep over the stored
 * deadlines (sweeps.ts) wakes that entity in time.
 */
export const HORIZON_MS = 5_000

export class Alarm {
  /**
   * Why the alarm is set, or undefined if the alarm is not set. The reason is `timer` if any timer
   * is within the horizon, even if a pause ends sooner, because a near timer keeps its entity in
   * memory. A pause alone does not.
   */
  reason: 'timer' | 'pause' | undefined
  readonly #cx: Context
  readonly #id: string
  readonly #ring: () => void

  /** @param ring is called when the deadline has come */
  constructor(cx: Context, entity: string, ring: () => void) {
    this.#cx = cx
    this.#id = `due ${entity}`
    this.#ring = ring
  }

  /**
   * Sets the alarm for the earliest deadline, in place of any former alarm. Example: with a timer
   * in 4 s and a pause that ends in 1 s, the alarm rings in 1 s. If the earliest deadline is 6 s
   * away, the alarm is cancelled.
   * @param timers the entity's timers that are due within `HORIZON_MS`
   * @param pauseEndMs when the next failed invocation starts again
   * @param isBusy a commit is under way. The entity looks for overdue work after that commit
   *   anyway, so a deadline that has already passed sets no alarm
   */
  set(
    nowMs: number,
    timers: readonly Timer[],
    pauseEndMs: number | undefined,
    isBusy: boolean,
  ): void {
    const dueMs = Math.min(
      pauseEndMs ?? Number.POSITIVE_INFINITY,
      ...timers.map(({ at_ms }) => at_ms!),
    )
    if (dueMs > nowMs + HORIZON_MS || (isBusy && dueMs <= nowMs)) return void this.cancel()
    this.reason = timers.length > 0 ? 'timer' : 'pause'
    this.#cx.after(this.#id, Math.max(0, dueMs - nowMs), () => {
      this.reason = undefined
      this.#ring()
    })
  }

  cancel(): void {
    if (this.reason !== undefined) this.#cx.cancel(this.#id)
    this.reason = undefined
  }
}
