/** Rate-limits guesses of secrets: five wrong attempts at once, then one a second. */
import { LRUCache } from 'lru-cache'

const wrongMax = 5
const refillMs = 1000
const clientsMax = 10_000

export class LoginAttempts {
  readonly #nowMs: () => number
  /** When a client's last wrong attempt expires. */
  readonly #until = new LRUCache<string, number>({ max: clientsMax })

  /** @param nowMs monotonic */
  constructor(nowMs: () => number) {
    this.#nowMs = nowMs
  }

  /** Whether the client must wait before its next attempt is checked. */
  mustWait(client: string): boolean {
    const until = this.#until.get(keyOf(client)) ?? 0
    return until - this.#nowMs() > (wrongMax - 1) * refillMs
  }

  wrong(client: string): void {
    const key = keyOf(client)
    this.#until.set(key, Math.max(this.#until.get(key) ?? 0, this.#nowMs()) + refillMs)
  }
}

/** A client with one IPv6 address usually controls all addresses with the same prefix. */
function keyOf(client: string): string {
  return client.split(':').slice(0, 4).join(':')
}
