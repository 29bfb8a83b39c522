/**
 * Where in the log the value of each variable is. The catalog takes only chosen entries, in order, so it is
 * never wrong, only behind. A node that becomes the writer therefore reads only what it has not seen yet.
 */
import { LRUCache } from 'lru-cache'
import type { Failure } from '../../protocol/errors.ts'
import { RESTORING, type Unreadable } from '../../protocol/state/index.ts'
import { applySplice, type Entry, recordsOf, type Single } from '../../protocol/state/records.ts'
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
  /**
   * The log has a difference, at `position`, but no snapshot before it. The log begins at the oldest snapshot
   * that is still needed, which may lie between a former snapshot of this variable and its differences. Then a
   * later snapshot or the removal follows. If none does, the value is lost: see `Unreadable`.
   */
  readonly isIncomplete?: true
}

/**
 * How a variable counts for the room of its state (room.ts). A `spare` one does not count for `variablesMax`, because
 * its owner removes it when room is short. A `kept` one counts, but never stops a removal.
 */
export type VariableKind = 'ordinary' | 'spare' | 'kept'
export type KindOf = (name: string) => VariableKind

/** Maximum size of the values in memory. Others are read from the log on request. */
const CACHE_BYTES = 64 * mebibyte
/** What a value needs there besides its bytes. */
const CACHE_ENTRY_BYTES = 256
/** What a snapshot needs in the log besides its name and value. */
const RECORD_BYTES = 64
/** How exactly the size of a part of the log is known. */
const MARK_BYTES = 64 * 1024
/** How many unreadable variables a report names. */
const NAMED_MAX = 100

export class Catalog {
  /** In the order of their last snapshots, oldest first. */
  readonly variables = new Map<string, Variable>()
  readonly names = new SortedNames()
  readonly counts: Record<VariableKind, number> = { ordinary: 0, spare: 0, kept: 0 }
  readonly garbage = new Garbage()
  readonly values = new LRUCache<string, Uint8Array>({
    maxSize: CACHE_BYTES,
    sizeCalculation: ({ length }) => length + CACHE_ENTRY_BYTES,
  })
  /** The names of the variables that are incomplete, or whose entries have not given a value. */
  readonly unreadable = new Set<string>()
  /** Why the catalog cannot take the next entry. */
  fault: Failure | undefined
  /** The first position of the log, and the first one that the catalog has not taken. */
  begin: number
  next: number
  /** The size of the last snapshots of all variables. */
  liveBytes = 0
  /** The position at which the last restore has ended, if the catalog has taken that. */
  restored = 0
  /** The highest epoch so far: see protocol/state/records.ts. */
  #epoch = 0
  #takenBytes = 0
  /** Some positions, with the size of all entries that were taken before each. */
  readonly #marks: Array<readonly [position: number, offset: number]>
  readonly #kindOf: KindOf

  constructor(begin = 0, kindOf: KindOf = () => 'ordinary') {
    this.#kindOf = kindOf
    this.begin = begin
    this.next = begin
    this.#marks = [[begin, 0]]
  }

  /** Whether the log still has every variable. That holds at its end, unless something else has truncated it. */
  get isInLog(): boolean {
    const [oldest] = this.variables.values()
    return oldest === undefined || oldest.position >= this.begin
  }

  /** @param caches whether to keep the new values in memory */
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
    for (const single of recordsOf(record)) {
      const value = caches ? this.#valueAfter(single) : undefined
      // Without a value in memory, the next change is a snapshot.
      if (value instanceof Uint8Array) this.values.set(single.name, value)
      else if (!this.#isRewrite(single)) this.values.delete(single.name)
      if (this.#makesGarbage(single)) this.garbage.note(position, ms)
      this.#apply(position, single)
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

  /** Compaction writes a variable again with the same version. */
  #isRewrite(record: Single): boolean {
    return record.type !== 'EXPUNGE' && this.variables.get(record.name)?.version === record.version
  }

  #makesGarbage(record: Single): boolean {
    const isNew = record.type === 'SNAPSHOT' && !this.variables.has(record.name)
    return !isNew && !this.#isRewrite(record)
  }

  #apply(position: number, record: Single): void {
    const { name } = record
    const before = this.variables.get(name)
    if (record.type === 'DIFF' && before !== undefined && !before.isIncomplete) {
      const { positions = [], bytes = 0 } = before.diffs ?? {}
      const added = record.splice.insert.length
      const diffs = { positions: [...positions, position], bytes: bytes + added }
      this.variables.set(name, { ...before, version: record.version, diffs })
      return
    }
    if (before !== undefined) {
      this.variables.delete(name)
      this.unreadable.delete(name)
      this.liveBytes -= RECORD_BYTES + name.length + before.bytes
    }
    if (record.type === 'EXPUNGE') {
      if (name === RESTORING) this.restored = position
      if (before === undefined) return
      this.names.delete(name)
      this.counts[this.#kindOf(name)]--
      return
    }
    const { version } = record
    const variable: Variable =
      record.type === 'SNAPSHOT'
        ? { version, position, bytes: record.value.length }
        : { version, position, bytes: 0, isIncomplete: true }
    this.variables.set(name, variable)
    if (variable.isIncomplete) this.unreadable.add(name)
    this.liveBytes += RECORD_BYTES + name.length + variable.bytes
    if (before !== undefined) return
    this.names.add(name)
    this.counts[this.#kindOf(name)]++
  }
}

/** For a catalog that has reached the end of the log. Undefined if it can read all of its variables. */
export function unreadableIn({ unreadable }: Catalog): Unreadable | undefined {
  if (unreadable.size === 0) return undefined
  return { count: unreadable.size, names: [...unreadable].slice(0, NAMED_MAX) }
}
