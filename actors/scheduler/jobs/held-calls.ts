/** Calls whose answers wait for news. They are not stored: a caller asks the next leader again. */
import type { Context } from '../../../src/runtime/index.ts'

/** A further call ends the wait of the oldest. */
const HELD_MAX = 10_000

interface HeldCall {
  readonly hasNews: () => boolean
  readonly answer: () => void
}

export class HeldCalls {
  readonly #cx: Context
  /** By topic, and then by the id of their timer. */
  readonly #calls = new Map<string, Map<string, HeldCall>>()
  /** The topic of each id, the oldest first. */
  readonly #topics = new Map<string, string>()
  #serial = 0

  constructor(cx: Context) {
    this.#cx = cx
  }

  /** Answers now if there is news, or else at a `wake` with news, or after `waitMs`. */
  hold(topic: string, waitMs: number, call: HeldCall): void {
    if (waitMs === 0 || call.hasNews()) return void call.answer()
    const id = `held call ${++this.#serial}`
    this.#calls.getOrInsertComputed(topic, () => new Map()).set(id, call)
    this.#cx.after(id, waitMs, () => this.#answer(topic, id))
    this.#topics.set(id, topic)
    const [[oldest, itsTopic] = [id, topic]] = this.#topics
    if (this.#topics.size > HELD_MAX) this.#answer(itsTopic, oldest)
  }

  has(topic: string): boolean {
    return this.#calls.has(topic)
  }

  wake(topic: string): void {
    for (const [id, { hasNews }] of this.#calls.get(topic) ?? [])
      if (hasNews()) this.#answer(topic, id)
  }

  #answer(topic: string, id: string): void {
    const calls = this.#calls.get(topic)
    const call = calls?.get(id)
    calls?.delete(id)
    this.#topics.delete(id)
    if (calls?.size === 0) this.#calls.delete(topic)
    this.#cx.cancel(id)
    call?.answer()
  }
}
