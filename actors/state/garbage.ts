/** Since when a log has held values that were overwritten or removed. */

/** The changes of this long a time count as one. */
const SPAN_MS = 3_600_000
/** Stands for the time of a stored entry that has none. */
export const UNKNOWN_MS = 0

export class Garbage {
  /** Oldest first. Each has the time of its first change, and the position of its last. */
  readonly #spans: Array<{ sinceMs: number; position: number }> = []
  #isSealed = false

  /** The entry at this position has made earlier ones obsolete. */
  note(position: number, ms: number): void {
    const last = this.#spans.at(-1)
    if (last !== undefined && !this.#isSealed && ms < last.sinceMs + SPAN_MS)
      last.position = position
    else this.#spans.push({ sinceMs: ms, position })
    this.#isSealed = false
  }

  /** Later changes get a time of their own, so that a truncation at this point removes all earlier ones. */
  seal(): void {
    this.#isSealed = true
  }

  truncated(begin: number): void {
    while (this.#spans[0] !== undefined && this.#spans[0].position < begin) this.#spans.shift()
  }

  get hasUnknownAge(): boolean {
    return this.#spans[0]?.sinceMs === UNKNOWN_MS
  }

  /** Of the oldest change with a time. Infinite if there is none. A writer whose clock was ahead does not put it off. */
  sinceMs(nowMs: number): number {
    const first = this.#spans.find(({ sinceMs }) => sinceMs !== UNKNOWN_MS)
    if (first === undefined) return Number.POSITIVE_INFINITY
    first.sinceMs = Math.min(first.sinceMs, nowMs)
    return first.sinceMs
  }
}
