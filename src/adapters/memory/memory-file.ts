/**
 * The content of one file on the in-memory disk: what programs read, what would survive a crash,
 * and which sectors differ.
 */
import type { Random } from '../../runtime/ports.ts'

/** The unit that a disk writes atomically. */
const sectorBytes = 512

export class FileContent {
  /** The content that programs read. */
  readonly #live = new Bytes()
  /** The content that survives a crash. */
  readonly #durable = new Bytes()
  /** Sectors to be written by the next sync. */
  readonly #dirty = new Set<number>()
  /** Sectors whose sync failed: marked clean by the kernel, and perhaps never written. */
  readonly #maybeLost = new Set<number>()

  get size(): number {
    return this.#live.size
  }

  /** A copy; shorter at the end of the file. */
  read(position: number, length: number): Uint8Array {
    return this.#live.view.slice(position, position + length)
  }

  write(position: number, data: Uint8Array): void {
    if (data.length === 0) return
    const before = this.size
    this.#live.resize(Math.max(before, position + data.length))
    this.#live.view.set(data, position)
    this.#markDirty(Math.min(before, position), position + data.length)
  }

  truncate(size: number): void {
    const before = this.size
    this.#live.resize(size)
    this.#markDirty(Math.min(before, size), Math.max(before, size))
  }

  sync(): void {
    this.#durable.resize(this.size)
    for (const sector of this.#dirty) this.#durable.copySector(this.#live, sector)
    this.#dirty.clear()
  }

  /** The kernel forgets that these pages are dirty: no later sync writes them. */
  failSync(): void {
    for (const sector of this.#dirty) this.#maybeLost.add(sector)
    this.#dirty.clear()
  }

  /** The host dies: each unsynced sector, and the size, is the old or the new one. */
  crash(random: Random): void {
    const unsynced = [...new Set([...this.#dirty, ...this.#maybeLost])].sort((a, b) => a - b)
    if (unsynced.length > 0 || this.size !== this.#durable.size) {
      const survives = chooseSurvivors(random, unsynced)
      this.#durable.resize(crashedSize(random, this.#durable.size, this.size))
      for (const sector of unsynced)
        if (survives(sector)) this.#durable.copySector(this.#live, sector)
    }
    this.#live.become(this.#durable)
    this.#dirty.clear()
    this.#maybeLost.clear()
  }

  /** Silent corruption: the bit is wrong on disk and in memory, without an error. */
  flipBit(position: number, bit: number): void {
    for (const { view } of [this.#live, this.#durable])
      if (position < view.length) view[position]! ^= 1 << bit
  }

  #markDirty(from: number, to: number): void {
    for (let sector = Math.floor(from / sectorBytes); sector * sectorBytes < to; sector += 1)
      this.#dirty.add(sector)
  }
}

/** A byte array that grows efficiently. */
class Bytes {
  #buffer = new Uint8Array(0)
  size = 0

  get view(): Uint8Array {
    return this.#buffer.subarray(0, this.size)
  }

  /** New bytes are zero. */
  resize(size: number): void {
    if (size > this.#buffer.length) {
      const grown = new Uint8Array(Math.max(size, 2 * this.#buffer.length))
      grown.set(this.view)
      this.#buffer = grown
    } else if (size > this.size) {
      this.#buffer.fill(0, this.size, size)
    }
    this.size = size
  }

  /** Copies one sector from `source`, as far as both reach. */
  copySector(source: Bytes, sector: number): void {
    const start = sector * sectorBytes
    const end = Math.min(start + sectorBytes, this.size, source.size)
    if (start < end) this.#buffer.set(source.#buffer.subarray(start, end), start)
  }

  become(source: Bytes): void {
    this.#buffer = source.view.slice()
    this.size = source.size
  }
}

/** The old size, the new size or, if it grew, any sector boundary in between. */
function crashedSize(random: Random, before: number, after: number): number {
  const choice = random.int(3)
  if (choice === 0) return before
  if (choice === 1 || after <= before) return after
  const sectors = Math.ceil((after - before) / sectorBytes)
  return Math.min(after, before + random.int(sectors + 1) * sectorBytes)
}

/**
 * Chooses which of the unsynced items survive: all, none, a prefix, or each independently.
 * Independent choices alone would almost never produce the first three, which are the common cases.
 */
export function chooseSurvivors<T>(random: Random, items: readonly T[]): (item: T) => boolean {
  const choice = random.int(4)
  if (choice === 0) return () => true
  if (choice === 1) return () => false
  const kept =
    choice === 2
      ? new Set(items.slice(0, random.int(items.length + 1)))
      : new Set(items.filter(() => random.int(2) === 1))
  return (item) => kept.has(item)
}
