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
    this.#bytes -= bytesOf(taken)
    return taken
  }

  delete(paths: ReadonlySet<string>): void {
    this.#replace(paths, () => [])
  }

  /** Notes that some directories have become smaller. */
  shrink(freed: ReadonlyMap<string, number>): void {
    this.#replace(freed, ([path, sinceMs, bytes = 0, isJob = false]) => [
      [path, sinceMs, Math.max(0, bytes - (freed.get(path) ?? 0)), isJob],
    ])
  }

  #replace(paths: Pick<ReadonlySet<string>, 'has'>, by: (garbage: Garbage) => Garbage[]): void {
    const changed = (all: readonly Garbage[]) => {
      const next = all.flatMap((each) => (paths.has(each[0]) ? by(each) : [each]))
      this.#size += next.length - all.length
      this.#bytes += bytesOf(next) - bytesOf(all)
      return next
    }
    for (const block of this.#blocks.splice(0)) {
      const all = unpack(block)
      if (!all.some(([path]) => paths.has(path))) this.#blocks.push(block)
      else {
        const next = changed(all)
        if (next.length > 0) this.#blocks.push(pack(next))
      }
    }
    this.#newest.push(...changed(this.#newest.splice(0)))
  }

  *[Symbol.iterator](): Iterator<Garbage> {
    for (const block of this.#blocks) yield* unpack(block)
    yield* this.#newest
  }
}

function bytesOf(all: readonly Garbage[]): number {
  return all.reduce((sum, [, , bytes = 0]) => sum + bytes, 0)
}

function pack(block: readonly Garbage[]): Uint8Array {
  // A copy, because zlib returns a part of a larger buffer.
  return new Uint8Array(deflateRawSync(JSON.stringify(block)))
}

function unpack(block: Uint8Array): Garbage[] {
  return JSON.parse(inflateRawSync(block).toString()) as Garbage[]
}
