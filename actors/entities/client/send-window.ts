/** Bounds the bytes of a caller's requests that are on their way, so that a burst does not overflow its connection. */
import { mebibyte } from '../../../src/base/bytes.ts'

const BYTES_MAX = 8 * mebibyte
/** What a request needs besides its body. */
const REQUEST_BYTES = 256

export class SendWindow<Call extends { readonly body: Uint8Array }> {
  readonly #send: (call: Call) => void
  readonly #inside = new Set<Call>()
  /** Oldest first. It is empty while there is room. */
  readonly #waiting = new Set<Call>()
  #bytes = 0

  /** @param send is called for a request that has waited, when it can enter */
  constructor(send: (call: Call) => void) {
    this.#send = send
  }

  has(call: Call): boolean {
    return this.#inside.has(call)
  }

  /** Returns false if the request has to wait. */
  enter(call: Call): boolean {
    if (this.#inside.has(call)) return true
    if (this.#bytes >= BYTES_MAX) {
      this.#waiting.add(call)
      return false
    }
    this.#inside.add(call)
    this.#bytes += REQUEST_BYTES + call.body.length
    return true
  }

  leave(call: Call): void {
    this.#waiting.delete(call)
    if (!this.#inside.delete(call)) return
    this.#bytes -= REQUEST_BYTES + call.body.length
    for (const next of this.#waiting) {
      if (this.#bytes >= BYTES_MAX) break
      this.#waiting.delete(next)
      this.#send(next)
    }
  }
}
