/**
 * Knows which changes still wait for their answer. A large one can take long to store on a busy disk,
 * and its sender then asks whether to keep waiting (src/cluster/scheduler-calls.ts).
 */
import type { Respond } from '../core/requests.ts'

export class UnansweredChanges {
  /** The number of unanswered attempts, by `request_id`. */
  readonly #attempts = new Map<string, number>()

  has(id: string): boolean {
    return this.#attempts.has(id)
  }

  /** The change counts as unanswered until the returned function is called. */
  add(id: string, respond: Respond): Respond {
    this.#attempts.set(id, (this.#attempts.get(id) ?? 0) + 1)
    return (outcome) => {
      const left = (this.#attempts.get(id) ?? 0) - 1
      if (left > 0) this.#attempts.set(id, left)
      else this.#attempts.delete(id)
      respond(outcome)
    }
  }
}
