/**
 * A store that may fail, but never returns anything except the last value written.
 *
 * Each value begins with a checksum, the CRC-32 of its key and content. It reveals values that were changed,
 * truncated or moved to another key. (LevelDB does not check its own checksums when it reads.) Each commit
 * also records the number of values and the sum of their checksums. When all values have been read, these reveal
 * outdated and missing ones. From then on memory holds the checksums, at least four bytes each, and every read is
 * checked against them.
 */
import { crc32 } from 'node:zlib'
import { packAfter } from '../../../protocol/encoding/codec.ts'
import { DiskError, type Store, type StoreOperation } from '../../runtime/ports.ts'

/** Sorts after the keys of all values. */
const lastKey = '\u{10ffff}'
/** Key of the record of all checksums, outside all ranges of values. */
export const sumKey = `${lastKey}seals`

const checksumBytes = 4
/** Number of values read at a time while a store is opened. */
const scanChunk = 512
/** How often a value is read again because a write may have changed it. */
const readsMax = 10

/** The value to store for `content` under `key`. */
export function addChecksum(key: string, content: Uint8Array): Uint8Array {
  // From Node's pool, because allocating a small buffer takes longer than all the rest.
  const value = Buffer.allocUnsafe(checksumBytes + content.length)
  value.set(content, checksumBytes)
  return withChecksum(key, value)
}

/** Fills in the checksum at the start of a value. */
function withChecksum(key: string, { buffer, byteOffset, length }: Uint8Array): Uint8Array {
  // Not a Buffer, whose `slice` would not copy.
  const value = new Uint8Array(buffer, byteOffset, length)
  const checksum = computeChecksum(key, value.subarray(checksumBytes))
  for (let i = 0; i < checksumBytes; i++) value[i] = checksum >> (24 - 8 * i)
  return value
}

/** A put of content as MessagePack. It leaves room for the checksum, so that a commit need not copy the value. */
export class PackedPut {
  readonly type = 'put'
  readonly key: string
  readonly #withRoom: Uint8Array

  constructor(key: string, content: unknown) {
    this.key = key
    this.#withRoom = packAfter(checksumBytes, content)
  }

  get value(): Uint8Array {
    return this.#withRoom.subarray(checksumBytes)
  }

  checksummed(): Uint8Array {
    return withChecksum(this.key, this.#withRoom)
  }
}

/** The content without its checksum; undefined if the checksum does not match. */
export function stripChecksum(key: string, value: Uint8Array): Uint8Array | undefined {
  if (value.length < checksumBytes) return undefined
  const content = value.subarray(checksumBytes)
  return storedChecksum(value) === computeChecksum(key, content) ? content : undefined
}

/** The expected checksum of each value by key; never 0. */
export interface Checksums {
  get(key: string): number | undefined
  set(key: string, checksum: number): unknown
  delete(key: string): unknown
}

/**
 * A checksummed store whose values have all been read.
 * @throws DiskError CORRUPT if one of them is not the last one written; `store` is then closed
 */
export async function openChecksummed(store: Store, path: string): Promise<ChecksummedStore> {
  const checked = new ChecksummedStore(store, path)
  try {
    let from: string | undefined = ''
    while (from !== undefined) {
      const chunk = await checked.range(from, lastKey, scanChunk)
      const [last] = chunk.at(scanChunk - 1) ?? []
      // The first key after the last one.
      from = last && `${last}\0`
    }
    await checked.verify()
  } catch (error) {
    await store.close()
    throw error
  }
  return checked
}

/**
 * A read throws DiskError CORRUPT if the value differs from the one read or written before. After a failed
 * commit every call throws, because the content is unknown.
 */
export class ChecksummedStore implements Store {
  readonly #store: Store
  readonly #path: string
  readonly #checksums: Checksums
  /** Number of known checksums, and their combination by exclusive or. */
  #count = 0
  #sum = 0
  #underWay = 0
  #issued = 0
  #written: Promise<unknown> = Promise.resolve()
  #refusal: DiskError | undefined
  /** Every value is known. */
  #isVerified = false

  /** @param checksums an empty table; a map needs more memory than a table for one form of keys */
  constructor(store: Store, path: string, checksums: Checksums = new Map()) {
    this.#store = store
    this.#path = path
    this.#checksums = checksums
  }

  get(key: string): Promise<Uint8Array | undefined> {
    return this.#read(async () => {
      const value = await this.#store.get(key)
      if (value !== undefined) return this.#open(key, value)
      if (this.#checksums.get(key) !== undefined) throw this.#corrupt(`${key} is missing`)
      return undefined
    })
  }

  range(from: string, to: string, limit?: number): Promise<Array<readonly [string, Uint8Array]>> {
    return this.#read(async () => {
      const found = await this.#store.range(from, to, limit)
      return found.map(([key, value]) => [key, this.#open(key, value)] as const)
    })
  }

  /** The keys of a range, without a check of their values. */
  async keys(from: string, to: string, limit: number): Promise<string[]> {
    const found = await this.#store.range(from, to, limit)
    return found.map(([key]) => key)
  }

  /**
   * Call this when every value has been read.
   * @throws DiskError CORRUPT if they are not the last ones written
   */
  verify(): Promise<void> {
    return this.#read(async () => {
      const value = await this.#store.get(sumKey)
      // A store that was never written to has no such record.
      if (value !== undefined || this.#count > 0) {
        const content = value && stripChecksum(sumKey, value)
        if (content === undefined || Buffer.compare(content, this.#summary()) !== 0)
          throw this.#corrupt('its values are not those that were written last')
      }
      this.#isVerified = true
    })
  }

  async commit(operations: readonly StoreOperation[]): Promise<void> {
    if (this.#refusal !== undefined) throw this.#refusal
    const checked = operations.map((operation) => this.#take(operation))
    checked.push({ type: 'put', key: sumKey, value: addChecksum(sumKey, this.#summary()) })
    this.#issued++
    this.#underWay++
    const written = this.#store.commit(checked)
    this.#written = written.catch(() => undefined)
    try {
      await written
    } catch (error) {
      this.#refusal ??= error as DiskError
      throw error
    } finally {
      this.#underWay--
    }
  }

  reclaim(from: string, to: string): void {
    this.#store.reclaim?.(from, to)
  }

  close(): Promise<void> {
    return this.#store.close()
  }

  /** Reads again after a mismatch during a write, because either version may have been found. */
  async #read<T>(read: () => Promise<T>): Promise<T> {
    if (this.#refusal !== undefined) throw this.#refusal
    for (let reads = 1; ; reads += 1) {
      const issued = this.#issued
      const isQuiet = this.#underWay === 0
      try {
        return await read()
      } catch (error) {
        const isLast = (isQuiet && issued === this.#issued) || reads === readsMax
        if (!isCorrupt(error) || isLast) throw error
        await this.#written
      }
    }
  }

  #open(key: string, value: Uint8Array): Uint8Array {
    const content = stripChecksum(key, value)
    if (content === undefined) throw this.#corrupt(`${key} does not match its checksum`)
    const known = this.#checksums.get(key)
    if (known === storedChecksum(value)) return content
    if (known !== undefined || this.#isVerified)
      throw this.#corrupt(`${key} is not what was written last`)
    this.#put(key, storedChecksum(value))
    return content
  }

  #take(operation: StoreOperation): StoreOperation {
    this.#drop(operation.key)
    if (operation.type === 'delete') return operation
    const value =
      operation instanceof PackedPut
        ? operation.checksummed()
        : addChecksum(operation.key, operation.value)
    this.#put(operation.key, storedChecksum(value))
    return { type: 'put', key: operation.key, value }
  }

  #put(key: string, checksum: number): void {
    this.#checksums.set(key, checksum)
    this.#count++
    this.#sum ^= checksum
  }

  #drop(key: string): void {
    const checksum = this.#checksums.get(key)
    if (checksum === undefined) return
    this.#checksums.delete(key)
    this.#count--
    this.#sum ^= checksum
  }

  #summary(): Uint8Array {
    const summary = Buffer.allocUnsafe(8)
    summary.writeUInt32BE(this.#count, 0)
    summary.writeInt32BE(this.#sum, 4)
    return summary
  }

  #corrupt(what: string): DiskError {
    return new DiskError('CORRUPT', this.#path, `store ${this.#path} is corrupt: ${what}`)
  }
}

export function isCorrupt(error: unknown): error is DiskError {
  return error instanceof DiskError && error.code === 'CORRUPT'
}

/** Never 0, which tables use for missing entries. */
function computeChecksum(key: string, content: Uint8Array): number {
  const start = crc32(key)
  // For an empty buffer zlib may return 0, depending on its address.
  return (content.length === 0 ? start : crc32(content, start)) | 0 || 1
}

function storedChecksum(value: Uint8Array): number {
  return (value[0]! << 24) | (value[1]! << 16) | (value[2]! << 8) | value[3]!
}
