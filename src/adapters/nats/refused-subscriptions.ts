/**
 * Retries subscriptions that the broker refused, or removed when its configuration changed. It does not
 * report when it grants a permission.
 */
import type { NatsClient } from './nats-client.ts'

export class RefusedSubscriptions {
  readonly #client: NatsClient
  readonly #intervalMs: number
  /** By pattern: whether the broker refused it since the last attempt. */
  readonly #patterns = new Map<string, boolean>()
  #timer: NodeJS.Timeout | undefined

  constructor(client: NatsClient, intervalMs: number) {
    this.#client = client
    this.#intervalMs = intervalMs
  }

  /** Returns false if it is known. */
  add(pattern: string): boolean {
    const isNew = !this.#patterns.has(pattern)
    this.#patterns.set(pattern, true)
    this.#timer ??= setTimeout(() => void this.#tryAgain(), this.#intervalMs)
    return isNew
  }

  /** Lets `add` report the next refusal to a new subscriber. */
  forget(pattern: string): void {
    this.#patterns.delete(pattern)
  }

  end(): void {
    clearTimeout(this.#timer)
    this.#patterns.clear()
  }

  async #tryAgain(): Promise<void> {
    for (const pattern of this.#patterns.keys()) this.#patterns.set(pattern, false)
    try {
      await this.#client.repeatSubscriptions()
      for (const [pattern, refused] of this.#patterns) if (!refused) this.#patterns.delete(pattern)
    } catch {
      // The broker is away. The client repeats all subscriptions when it returns.
    }
    this.#timer = undefined
    if (this.#patterns.size === 0 || this.#client.isClosed()) return
    this.#timer = setTimeout(() => void this.#tryAgain(), this.#intervalMs)
  }
}
