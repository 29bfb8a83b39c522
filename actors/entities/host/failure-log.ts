/** Logs the failures that have no caller. When a provider is down, thousands are equal, so those share a line. */
import { counted } from '../../../src/base/counted.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { addressOf } from '../store/record.ts'

const PERIOD_MS = 10_000
/** Beyond this number of different failures in a period, each gets a line of its own. */
const KINDS_MAX = 1_000

export class FailureLog {
  readonly #cx: Context
  /** By their text, with the label in place of the entity: those that are not logged yet. */
  readonly #repeats = new Map<string, { count: number; entity: string }>()

  constructor(cx: Context) {
    this.#cx = cx
  }

  /** @param message begins with the name of the entity */
  write(entity: string, message: string, fields: Record<string, unknown> = {}): void {
    const text = addressOf(entity).entity + message.slice(entity.length)
    const repeats = this.#repeats.get(text)
    if (repeats !== undefined) {
      repeats.count++
      repeats.entity = entity
      return
    }
    this.#cx.log('error', message, { entity, ...fields })
    if (this.#repeats.size === 0) this.#plan()
    if (this.#repeats.size < KINDS_MAX) this.#repeats.set(text, { count: 0, entity })
  }

  /** Logs the counts. A failure that has not recurred is logged in full again. */
  flush(): void {
    for (const [text, repeats] of this.#repeats) {
      const { count, entity } = repeats
      if (count === 0) this.#repeats.delete(text)
      else this.#cx.log('error', `${counted(count, 'more time')}: ${text}`, { entity, count })
      repeats.count = 0
    }
  }

  #plan(): void {
    const end = () => {
      this.flush()
      if (this.#repeats.size > 0) this.#plan()
    }
    this.#cx.after('failures', PERIOD_MS, end, { upkeep: true })
  }
}
