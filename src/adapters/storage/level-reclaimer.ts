/**
 * Frees the space of a deleted range of keys. LevelDB drops deleted values only when a compaction passes over them.
 * With ascending keys, as in a log, that can take gigabytes of further writes (google/leveldb#603).
 */
import type { ClassicLevel } from 'classic-level'
import { mebibyte } from '../../base/bytes.ts'

/** A range is compacted when it has this many bytes, and this share of the bytes after it. */
const bytesMin = 8 * mebibyte
const shareMin = 1 / 8
const lastKey = '\u{10ffff}'

/** The stores of a process take turns, because a compaction occupies one of Node's four threads for files. */
let queue: Promise<unknown> = Promise.resolve()

export class Reclaimer {
  readonly #level: ClassicLevel<string, Uint8Array>
  readonly #reads: ReadonlySet<Promise<unknown>>
  /** The latest range that waits for its turn. */
  #wanted: readonly [from: string, to: string] | undefined

  /** @param reads the reads under way */
  constructor(level: ClassicLevel<string, Uint8Array>, reads: ReadonlySet<Promise<unknown>>) {
    this.#level = level
    this.#reads = reads
  }

  request(from: string, to: string): void {
    // It rejects if the store has closed. If the disk fails, the next write reports that.
    if (this.#wanted === undefined) queue = queue.then(() => this.#compact()).catch(() => undefined)
    this.#wanted = [from, to]
  }

  async #compact(): Promise<void> {
    const [from, to] = this.#wanted!
    this.#wanted = undefined
    const deleted = await this.#level.approximateSize(from, to)
    if (deleted < bytesMin) return
    if (deleted < shareMin * (await this.#level.approximateSize(to, lastKey))) return
    // A compaction keeps the values that an earlier read can still see.
    await Promise.allSettled(this.#reads)
    await this.#level.compactRange(from, to)
  }
}
