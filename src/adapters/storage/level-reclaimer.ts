/**
 * Frees the space of a deleted range of keys. LevelDB drops deleted values only when a compaction passes over them.
 * With ascending keys, as in a log, that can take gigabytes of further writes (google/leveldb#603).
 * A small range is compacted too, only later, so that deleted data does not stay in the files.
 */
import type { ClassicLevel } from 'classic-level'
import { mebibyte } from '../../base/bytes.ts'

/** A range is compacted when it has this many bytes, and this share of the bytes after it. */
const bytesMin = 8 * mebibyte
const shareMin = 1 / 8
/** Any other waits for the first time, or for the second after the last of its kind. */
const quietMs = 1_000
const intervalMs = 60_000
const lastKey = '\u{10ffff}'

/** The stores of a process take turns, because a compaction occupies one of Node's four threads for files. */
let queue: Promise<unknown> = Promise.resolve()

type Range = readonly [from: string, to: string]

export class Reclaimer {
  readonly #level: ClassicLevel<string, Uint8Array>
  readonly #reads: ReadonlySet<Promise<unknown>>
  readonly #deleteKeys: (keys: readonly string[]) => Promise<void>
  /** The latest range that waits for its turn. */
  #wanted: Range | undefined
  /** The latest range that may still have values in the files. */
  #unpurged: Range | undefined
  #timer: NodeJS.Timeout | undefined
  #purgedMs = Number.NEGATIVE_INFINITY

  /**
   * @param reads the reads under way
   * @param deleteKeys commits in turn with the other writes
   */
  constructor(
    level: ClassicLevel<string, Uint8Array>,
    reads: ReadonlySet<Promise<unknown>>,
    deleteKeys: (keys: readonly string[]) => Promise<void>,
  ) {
    this.#level = level
    this.#reads = reads
    this.#deleteKeys = deleteKeys
  }

  request(from: string, to: string): void {
    if (this.#wanted === undefined) inTurn(() => this.#compactIfLarge())
    this.#wanted = this.#unpurged = [from, to]
    const delayMs = Math.max(quietMs, this.#purgedMs + intervalMs - performance.now())
    this.#timer ??= setTimeout(() => inTurn(() => this.#purge()), delayMs).unref()
  }

  close(): void {
    clearTimeout(this.#timer)
  }

  async #compactIfLarge(): Promise<void> {
    const [from, to] = this.#wanted!
    this.#wanted = undefined
    const deleted = await this.#level.approximateSize(from, to)
    if (deleted < bytesMin) return
    if (deleted < shareMin * (await this.#level.approximateSize(to, lastKey))) return
    await this.#compact(from, to)
  }

  /**
   * LevelDB writes its memory to a table with both the values and their deletions, and compacts a table of its deepest
   * level only together with one from above (DBImpl::CompactRange). Deleting both ends of the range makes such a one.
   */
  async #purge(): Promise<void> {
    const [from, to] = this.#unpurged!
    this.#timer = undefined
    this.#purgedMs = performance.now()
    await this.#compact(from, to)
    await this.#deleteKeys([from, keyBefore(to)].filter((key) => key >= from && key < to))
    await this.#compact(from, to)
  }

  async #compact(from: string, to: string): Promise<void> {
    // A compaction keeps the values that an earlier read can still see.
    await Promise.allSettled(this.#reads)
    await this.#level.compactRange(from, to)
  }
}

/** The work rejects if the store has closed. If the disk fails, the next write reports that. */
function inTurn(work: () => Promise<void>): void {
  queue = queue.then(work).catch(() => undefined)
}

/** For a key that ends in ASCII. No key in use lies between the two. */
function keyBefore(key: string): string {
  return key.slice(0, -1) + String.fromCharCode(key.charCodeAt(key.length - 1) - 1) + lastKey
}
