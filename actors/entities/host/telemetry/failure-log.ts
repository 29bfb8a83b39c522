/**
 * Logs the failures of entities that no caller would see, such as those of timers and promises.
 * When a payment provider is down, thousands of entities fail in the same way, so equal failures
 * share a line. Two failures are equal if their texts are equal once the entity's name (`order/42`)
 * is replaced by its label (`order`).
 *
 * Example: 3,000 orders fail with one error within 10 s. The first failure is logged in full. At
 * the end of the period, one more line counts the other 2,999.
 */
import { counted } from '../../../../src/base/counted.ts'
import type { Context } from '../../../../src/runtime/index.ts'
import { addressOf } from '../../store/record.ts'

/** How often the counts of repeated failures are logged. */
const PERIOD_MS = 10_000
/**
 * The log remembers at most this many different texts, to bound its memory. The repetitions of a
 * 1,001st text are not counted: each gets a line, within the limit of `TEXTS_OF_PLACE_MAX`.
 */
const KINDS_MAX = 1_000
/**
 * A text may contain the id of a request, and then no two failures are equal. So in a period, only
 * this many texts from one place in the code are logged in full. Of 500 different texts that one
 * line of code throws, 10 are logged, and one more line counts the other 490.
 */
const TEXTS_OF_PLACE_MAX = 10

type Level = 'warn' | 'error'

export class FailureLog {
  readonly #cx: Context
  /**
   * The texts that were logged in full, with the label in place of the entity. `count` is the
   * number of repetitions that are not logged yet, and `entity` had the last repetition.
   */
  readonly #repeats = new Map<string, { count: number; entity: string; readonly level: Level }>()
  /**
   * The places in the code that have thrown in this period, by the first frame of the stack.
   * `texts` counts the failures that repeated no logged text. `entity` and `message` are of the
   * last one.
   */
  readonly #places = new Map<string, { texts: number; entity: string; message: string }>()

  constructor(cx: Context) {
    this.#cx = cx
  }

  /**
   * Logs a failure, or only counts it.
   * @param message must contain the name of the entity, which is replaced to find equal failures
   * @param fields are logged too. Without a `stack` among them, the limit for one place does not
   *   apply
   */
  write(
    entity: string,
    message: string,
    fields: Record<string, unknown> = {},
    level: Level = 'error',
  ): void {
    const text = message.replace(entity, addressOf(entity).entity)
    const repeats = this.#repeats.get(text)
    if (repeats !== undefined) {
      repeats.count++
      repeats.entity = entity
      return
    }
    // A period runs only while some text is remembered, so the first text starts the period.
    if (this.#repeats.size === 0) this.#plan()
    const [place] = /^\s+at .*/m.exec(String(fields.stack)) ?? []
    if (place !== undefined) {
      const texts = (this.#places.get(place)?.texts ?? 0) + 1
      this.#places.set(place, { texts, entity, message })
      if (texts > TEXTS_OF_PLACE_MAX) return
    }
    this.#cx.log(level, message, { entity, ...fields })
    if (this.#repeats.size < KINDS_MAX) this.#repeats.set(text, { count: 0, entity, level })
  }

  /**
   * Ends the period, and logs the counts. A text that has not recurred in the period is forgotten,
   * so its next failure is logged in full again.
   */
  flush(): void {
    for (const [text, repeats] of this.#repeats) {
      const { count, entity, level } = repeats
      if (count === 0) this.#repeats.delete(text)
      else this.#cx.log(level, `${counted(count, 'more time')}: ${text}`, { entity, count })
      repeats.count = 0
    }
    for (const { texts, entity, message } of this.#places.values()) {
      const count = texts - TEXTS_OF_PLACE_MAX
      const line = `${counted(count, 'more failure')} from the same code. The last: ${message}`
      if (count > 0) this.#cx.log('error', line, { entity, count })
    }
    this.#places.clear()
  }

  /** Plans the end of the period. Further periods follow until no text is remembered. */
  #plan(): void {
    const end = () => {
      this.flush()
      if (this.#repeats.size > 0) this.#plan()
    }
    this.#cx.after('failures', PERIOD_MS, end, { upkeep: true })
  }
}
