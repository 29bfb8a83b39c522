/** The runtime's timer for an entity in memory: for its next timer, or for the end of a promise's pause. */
import type { Context } from '../../../src/runtime/index.ts'
import type { Timer } from '../store/record.ts'

/** Timers further ahead are found again by a sweep. */
export const HORIZON_MS = 5_000

export class Alarm {
  /** What it is set for. */
  reason: 'timer' | 'pause' | undefined
  readonly #cx: Context
  readonly #id: string
  readonly #ring: () => void

  constructor(cx: Context, entity: string, ring: () => void) {
    this.#cx = cx
    this.#id = `due ${entity}`
    this.#ring = ring
  }

  /**
   * @param timers those within the horizon
   * @param isBusy a commit is under way, whose end takes care of what is overdue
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
