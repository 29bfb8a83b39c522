/**
 * A question to the master whose answer only explains a wait. So the scheduler asks only when a
 * user wants to know why work waits.
 */
import type { Context } from '../../../../src/runtime/index.ts'

export interface Topic<Found> {
  /** An answer is reused for `freshMs`, and explains nothing after `outdatedMs`. */
  readonly freshMs: number
  readonly outdatedMs: number
  /** Finds nothing if the master fails to answer. `ownId` is the scheduler's framework id. */
  ask(cx: Context, ownId: string, then: (found: readonly Found[]) => void): void
}

export class Inquiry<Found> {
  readonly #cx: Context
  readonly #topic: Topic<Found>
  readonly #readers: Array<() => void> = []
  #found: readonly Found[] = []
  #readMs = Number.NEGATIVE_INFINITY

  constructor(cx: Context, topic: Topic<Found>) {
    this.#cx = cx
    this.#topic = topic
  }

  get found(): readonly Found[] {
    return this.#cx.monotonic() - this.#readMs > this.#topic.outdatedMs ? [] : this.#found
  }

  /** Calls `then` once the master has answered or failed to. Concurrent callers share one request. */
  whenFresh(ownId: string, then: () => void): void {
    if (this.#cx.monotonic() - this.#readMs < this.#topic.freshMs) return void then()
    if (this.#readers.push(then) > 1) return
    this.#topic.ask(this.#cx, ownId, (found) => {
      this.#found = found
      this.#readMs = this.#cx.monotonic()
      for (const reader of this.#readers.splice(0)) reader()
    })
  }
}
