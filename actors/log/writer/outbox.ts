/**
 * Lets the writer's messages to a replica wait briefly if no answer depends on them, so that several share one
 * trip through the broker and one write to disk. Their order stays the same. A replica cannot tell this from a slow
 * network, so safety does not depend on it.
 */
import type { Context } from '../../../src/runtime/index.ts'
import type { LogArgs } from '../replica/state.ts'

export class Outbox {
  readonly #args: LogArgs
  /** By node. */
  readonly #waiting = new Map<string, Array<() => void>>()
  #isArmed = false

  constructor(args: LogArgs) {
    this.#args = args
  }

  /** Whether messages wait for this node already. */
  has(node: string): boolean {
    return this.#waiting.has(node)
  }

  /** Sends at once, after the messages that wait for this node. */
  now(node: string, send: () => void): void {
    this.#flush(node)
    send()
  }

  /** Sends with the next urgent message to this node, or else within `lingerMs`. */
  soon(node: string, cx: Context, send: () => void): void {
    const { lingerMs } = this.#args
    if (lingerMs === 0 || node === this.#args.node) return void send()
    this.#waiting.set(node, [...(this.#waiting.get(node) ?? []), send])
    if (this.#isArmed) return
    this.#isArmed = true
    cx.after('linger', lingerMs, () => {
      this.#isArmed = false
      for (const each of this.#waiting.keys()) this.#flush(each)
    })
  }

  #flush(node: string): void {
    for (const send of this.#waiting.get(node) ?? []) send()
    this.#waiting.delete(node)
  }
}
