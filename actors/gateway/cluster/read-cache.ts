/**
 * Read calls. Equal ones share an answer for a moment, so that many readers do not burden the
 * master.
 */

import type { MasterCall } from '../../../protocol/operator/index.ts'
import type { Message, Reply } from '../../../protocol/schemas/message.ts'

const ttlMs = 1000

type Ask = (call: MasterCall) => Promise<Record<string, unknown>>

/** The last call, and its monotonic time. */
interface Reading {
  readonly atMs: number
  readonly answer: Promise<Record<string, unknown>>
}

/** A call that is under way, and the one that will follow it. */
interface Batch {
  readonly atMs: number
  readonly body: Promise<Uint8Array>
  next?: Promise<Uint8Array>
}

export class ReadCache {
  readonly #ask: Ask
  readonly #nowMs: () => number
  readonly #readings = new Map<string, Reading>()
  readonly #batches = new Map<string, Batch>()

  /** @param nowMs monotonic */
  constructor(ask: Ask, nowMs: () => number) {
    this.#ask = ask
    this.#nowMs = nowMs
  }

  /** The answer to a call without fields, at most a second old. Rejects with CallRefused. */
  read<M extends Message>({ name }: M): Promise<Reply<M>> {
    const nowMs = this.#nowMs()
    const known = this.#readings.get(name)
    if (known !== undefined && nowMs - known.atMs < ttlMs) return known.answer as Promise<Reply<M>>
    const reading = { atMs: nowMs, answer: this.#ask({ type: name } as MasterCall) }
    this.#readings.set(name, reading)
    // Only waiting callers get a refusal; later ones ask again.
    reading.answer.catch(() => {
      if (this.#readings.get(name) === reading) this.#readings.delete(name)
    })
    return reading.answer as Promise<Reply<M>>
  }

  /**
   * For readers that must see all earlier changes. Those that arrive while an equal call is under
   * way share the next one, so a crowd costs the master two calls.
   */
  current(key: string, read: () => Promise<Uint8Array>): Promise<Uint8Array> {
    const running = this.#batches.get(key)
    // An older call may be lost.
    if (running === undefined || this.#nowMs() - running.atMs >= ttlMs)
      return this.#begin(key, read)
    const begin = () => this.#begin(key, read)
    running.next ??= running.body.then(begin, begin)
    return running.next
  }

  #begin(key: string, read: () => Promise<Uint8Array>): Promise<Uint8Array> {
    const batch: Batch = { atMs: this.#nowMs(), body: read() }
    const end = () => this.#batches.get(key) === batch && this.#batches.delete(key)
    this.#batches.set(key, batch)
    batch.body.then(end, end)
    return batch.body
  }

  /** Something was changed through this gateway, whose client will look at the result. */
  outdated(): void {
    this.#readings.clear()
  }
}
