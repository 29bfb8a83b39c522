/**
 * The directories that wait for their removal, oldest first. They wait for days, and V8 lets a heap
 * grow to four times its live data. So all but the newest are compressed, outside the heap.
 */
import { deflateRawSync, inflateRawSync } from 'node:zlib'

/** A directory, the monotonic time since which it is unused, and what is known once it is measured. */
export type Garbage = readonly [path: string, sinceMs: number, bytes?: number, isJob?: boolean]

const blockSize = 256

export class GarbageQueue {
  readonly #blocks: Uint8Array[] = []
  readonly #newest: Garbage[] = []
  #size = 0
  #bytes = 0

  get size(): number {
    return this.#size
  }

  get bytes(): number {
    return this.#bytes
  }

  /** Adds one that is newer than all others. */
  push(garbage: Garbage): void {
    this.#size++
    this.#bytes += garbage[2] ?? 0
    if (this.#newest.push(garbage) === blockSize) this.#blocks.push(pack(this.#newest.splice(0)))
  }

  /** Adds directories of any age. */
  merge(more: readonly Garbage[]): void {
    const all = [...this.shift(this.#size), ...more]
    for (const each of all.sort(([, a], [, b]) => a - b)) this.push(each)
  }

  /** Takes out up to this many of the oldest. */
  shift(count: number): Garbage[] {
    const taken: Garbage[] = []
    while (taken.length < count) {
      const block = this.#blocks.shift()
      const oldest = block === undefined ? this.#newest : unpack(block)
      taken.push(...oldest.splice(0, count - taken.length))
      if (block === undefined) break
      if (oldest.length > 0) this.#blocks.unshift(pack(oldest))
    }
    this.#size -= taken.length
    for (const [, , bytes = 0] of taken) this.#bytes -= bytes
    return taken
  }

  delete(paths: ReadonlySet<string>): void {
    const without = (all: readonly Garbage[]) => {
      for (const [, , bytes = 0] of all.filter(([path]) => paths.has(path))) {
        this.#size--
        this.#bytes -= bytes
      }
      return all.filter(([path]) => !paths.has(path))
    }
    for (const block of this.#blocks.splice(0)) {
      const all = unpack(block)
      const rest = without(all)
      if (rest.length > 0) this.#blocks.push(rest.length === all.length ? block : pack(rest))
    }
    this.#newest.push(...without(this.#newest.splice(0)))
  }

  *[Symbol.iterator](): Iterator<Garbage> {
    for (const block of this.#blocks) yield* unpack(block)
    yield* this.#newest
  }
}

function pack(block: readonly Garbage[]): Uint8Array {
  // A copy, because zlib returns a part of a larger buffer.
  return new Uint8Array(deflateRawSync(JSON.stringify(block)))
}

function unpack(block: Uint8Array): Garbage[] {
  return JSON.parse(inflateRawSync(block).toString()) as Garbage[]
}
