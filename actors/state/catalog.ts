/**
 * Where in the log the value of each variable is. The catalog takes only chosen entries, in order, so it is
 * never wrong, only behind. A node that becomes the writer therefore reads only what it has not seen yet.
 */
import { LRUCache } from 'lru-cache'
import { RESTORING } from '../../protocol/state.ts'
import { applySplice, type Entry, recordsOf, type Single } from '../../protocol/state-records.ts'
import { mebibyte } from '../../src/base/bytes.ts'
import { Garbage, UNKNOWN_MS } from './garbage.ts'
import { SortedNames } from './sorted-names.ts'

export interface Variable {
  readonly version: string
  /** The position of its last snapshot, and the size of that value. */
  readonly position: number
  readonly bytes: number
  /** The differences to that snapshot, in order. */
  readonly diffs?: { readonly positions: readonly number[]; readonly bytes: number }
}

/** Maximum size of the values in memory. Others are read from the log on request. */
const CACHE_BYTES = 64 * mebibyte
/** What a snapshot needs in the log besides its name and value. */
const RECORD_BYTES = 64
/** How exactly the size of a part of the log is known. */
const MARK_BYTES = 64 * 1024

export class Catalog {
  /** In the order of their last snapshots, oldest first. */
  readonly variables = new Map<string, Variable>()
  readonly names = new SortedNames()
  readonly garbage = new Garbage()
  readonly values = new LRUCache<string, Uint8Array>({
    maxSize: CACHE_BYTES,
    sizeCalculation: ({ length }) => length + 1,
  })
  /**
   * Positions of differences whose snapshot is truncated, by variable. The log begins at the oldest
   * snapshot that is still needed, which may lie between a former snapshot of another variable and its
   * differences. A later snapshot of that variable, or its removal, must follow.
   */
  readonly incomplete = new Map<string, number>()
  /** The first position of the log, and the first one that the catalog has not taken. */
  begin: number
  next: number
  /** The size of the last snapshots of all variables. */
  liveBytes = 0
  /** Nodes of releases before 0.5 cannot read a log with batches, so compaction never writes the first one. */
  hasBatches = false
  /** The position at which the last restore has ended, if the catalog has taken that. */
  restored = 0
  /** The highest epoch so far: see protocol/state-records.ts. */
  #epoch = 0
  #takenBytes = 0
  /** Some positions, with the size of all entries that were taken before each. */
  readonly #marks: Array<readonly [position: number, offset: number]>

  constructor(begin = 0) {
    this.begin = begin
    this.next = begin
    this.#marks = [[begin, 0]]
  }

  /** @param caches whether to keep the values in memory. Never for batch values: their authors keep them */
  take(
    position: number,
    bytes: number,
    { epoch, record, ms = UNKNOWN_MS }: Entry,
    caches: boolean,
  ): void {
    if (this.#takenBytes - this.#marks.at(-1)![1] >= MARK_BYTES)
      this.#marks.push([position, this.#takenBytes])
    this.#takenBytes += bytes
    this.next = position + 1
    if (epoch < this.#epoch) this.garbage.note(position, ms)
    if (epoch < this.#epoch) return
    this.#epoch = epoch
    const isBatch = record.type === 'BATCH'
    this.hasBatches ||= isBatch
    for (const single of recordsOf(record)) {
      const value = caches && !isBatch ? this.#valueAfter(single) : undefined
      // Without a value in memory, the next change is a snapshot.
      if (value instanceof Uint8Array) this.values.set(single.name, value)
      else this.values.delete(single.name)
      if (this.#apply(position, single)) this.garbage.note(position, ms)
    }
  }

  /** The size of the entries from the beginning of the log up to a position, without it. */
  bytesBefore(position: number): number {
    const offset =
      position >= this.next ? this.#takenBytes : this.#marks[this.#markOf(position)]![1]
    return offset - this.#marks[0]![1]
  }

  truncated(begin: number): void {
    this.#marks.splice(0, this.#markOf(begin))
    this.begin = Math.max(this.begin, begin)
    this.garbage.truncated(begin)
  }

  #markOf(position: number): number {
    const later = this.#marks.findIndex(([marked]) => marked > position)
    return Math.max(0, (later < 0 ? this.#marks.length : later) - 1)
  }

  #valueAfter(record: Single): unknown {
    if (record.type === 'SNAPSHOT') return record.value
    const before = this.values.get(record.name)
    return record.type === 'DIFF' && before && applySplice(before, record.splice)
  }

  /** Returns whether a value is gone. Compaction writes a variable again with the same version. */
  #apply(position: number, record: Single): boolean {
    const { name } = record
    const before = this.variables.get(name)
    if (record.type === 'DIFF') {
      if (before === undefined) this.incomplete.set(name, position)
      else {
        const { positions = [], bytes = 0 } = before.diffs ?? {}
        const added = record.splice.insert.length
        const diffs = { positions: [...positions, position], bytes: bytes + added }
        this.variables.set(name, { ...before, version: record.version, diffs })
      }
      return true
    }
    this.incomplete.delete(name)
    if (record.type === 'EXPUNGE' && name === RESTORING) this.restored = position
    if (before !== undefined) {
      this.variables.delete(name)
      this.liveBytes -= RECORD_BYTES + name.length + before.bytes
    }
    if (record.type === 'SNAPSHOT') {
      const bytes = record.value.length
      this.variables.set(name, { version: record.version, position, bytes })
      this.liveBytes += RECORD_BYTES + name.length + bytes
      if (before === undefined) this.names.add(name)
    } else if (before !== undefined) this.names.delete(name)
    return record.type === 'EXPUNGE' || (before?.version ?? record.version) !== record.version
  }
}
