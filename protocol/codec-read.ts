/**
 * Reads MessagePack from the network, and checks it in the same pass: the payload must be complete,
 * within its limits, and free of extension types. msgpackr has no such limits, and its strings are
 * slices of the payload, which keep all of it in memory and are slow as keys of maps. The format is
 * described at https://msgpack.org.
 *
 * Against a scan followed by msgpackr, this gains about a quarter in tasks per second (`launch --part
 * simulated`). msgpackr encodes, and tests compare the two, so its version is pinned.
 */
import type { DecodeLimits } from './codec.ts'
import { tooDeep, tooMany } from './codec-scan.ts'
import { TextCache } from './text-cache.ts'

/** What an integer beyond 2^53 becomes: the nearest number, or a BigInt. */
export type LargeIntegers = 'nearest' | 'exact'

/**
 * The value that fills `bytes`. It shares no memory with them.
 * @throws Error with a sentence about the first fault
 */
export function readMessagePack(
  bytes: Uint8Array,
  limits: DecodeLimits,
  largeIntegers: LargeIntegers,
): unknown {
  return new Reader(bytes, limits, largeIntegers).whole()
}

/** Numbers are read from a copy, because a DataView for each payload would cost more. */
const numberBytes = new Uint8Array(8)
const numberView = new DataView(numberBytes.buffer)

/** Separate, so that a stream of ids does not push out the keys. */
const keys = new TextCache()
const texts = new TextCache()

class Reader {
  readonly #bytes: Buffer
  readonly #limits: DecodeLimits
  readonly #largeIntegers: LargeIntegers
  /** The buffer behind the bytes, which is slow to ask for. */
  #memory: ArrayBufferLike | undefined
  #at = 0
  /** Number of values that were read or announced by a container. */
  #values = 1

  constructor(bytes: Uint8Array, limits: DecodeLimits, largeIntegers: LargeIntegers) {
    this.#bytes = Buffer.isBuffer(bytes)
      ? bytes
      : Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
    this.#limits = limits
    this.#largeIntegers = largeIntegers
  }

  whole(): unknown {
    const value = this.#value(0)
    const rest = this.#bytes.length - this.#at
    if (rest > 0) throw new Error(`${rest} bytes follow the value`)
    return value
  }

  #value(depth: number): unknown {
    const type = this.#bytes[this.#skip(1)]!
    if (type < 0x80) return type
    if (type < 0x90) return this.#map(type & 0x0f, depth + 1)
    if (type < 0xa0) return this.#array(type & 0x0f, depth + 1)
    if (type < 0xc0) return this.#text(type & 0x1f)
    return type < 0xe0 ? this.#tagged(type, depth) : type - 0x100
  }

  /** A value whose first byte is only its type. In each group of types, the size doubles. */
  #tagged(type: number, depth: number): unknown {
    switch (type) {
      case 0xc0:
        return null
      case 0xc1:
        throw new Error(`0xc1 at byte ${this.#at - 1} is not valid MessagePack`)
      case 0xc2:
        return false
      case 0xc3:
        return true
      case 0xc4:
      case 0xc5:
      case 0xc6:
        return this.#binary(this.#unsigned(1 << (type - 0xc4)))
      case 0xca:
        return this.#number(4).getFloat32(0)
      case 0xcb:
        return this.#number(8).getFloat64(0)
      case 0xcc:
      case 0xcd:
      case 0xce:
        return this.#unsigned(1 << (type - 0xcc))
      case 0xcf:
        return this.#large(this.#number(8).getBigUint64(0))
      case 0xd0:
        return this.#number(1).getInt8(0)
      case 0xd1:
        return this.#number(2).getInt16(0)
      case 0xd2:
        return this.#number(4).getInt32(0)
      case 0xd3:
        return this.#large(this.#number(8).getBigInt64(0))
      case 0xd9:
      case 0xda:
      case 0xdb:
        return this.#text(this.#unsigned(1 << (type - 0xd9)))
      case 0xdc:
      case 0xdd:
        return this.#array(this.#unsigned(2 << (type - 0xdc)), depth + 1)
      case 0xde:
      case 0xdf:
        return this.#map(this.#unsigned(2 << (type - 0xde)), depth + 1)
      default:
        throw new Error(
          `unsupported extension type at byte ${this.#at - 1}; only plain MessagePack is accepted`,
        )
    }
  }

  #map(count: number, depth: number): Record<string, unknown> {
    this.#admit(2 * count, depth)
    const map: Record<string, unknown> = {}
    for (let i = 0; i < count; i++) map[this.#key()] = this.#value(depth)
    return map
  }

  #key(): string {
    const at = this.#skip(1)
    const type = this.#bytes[at]!
    const isShort = type >= 0xa0 && type < 0xc0
    if (!isShort && (type < 0xd9 || type > 0xdb))
      throw new Error(`the map key at byte ${at} is not a string`)
    const length = isShort ? type & 0x1f : this.#unsigned(1 << (type - 0xd9))
    const key = keys.decode(this.#bytes, this.#skip(length), this.#at)
    // Assigning to it would change the prototype. msgpackr renames it in the same way.
    return key === '__proto__' ? '__proto_' : key
  }

  #array(count: number, depth: number): unknown[] {
    this.#admit(count, depth)
    const array = new Array<unknown>(count)
    for (let i = 0; i < count; i++) array[i] = this.#value(depth)
    return array
  }

  /** Checks a container before memory is allocated for it. Each value takes at least one byte. */
  #admit(values: number, depth: number): void {
    this.#values += values
    if (this.#values > this.#bytes.length) throw this.#cutOff()
    if (depth > this.#limits.depthMax) throw new Error(tooDeep(this.#limits))
    if (this.#values > this.#limits.valuesMax) throw new Error(tooMany(this.#limits))
  }

  #text(length: number): string {
    return texts.decode(this.#bytes, this.#skip(length), this.#at)
  }

  #binary(length: number): Uint8Array {
    const start = this.#skip(length)
    // V8 keeps short arrays on its heap, where a loop fills them faster than a view can be made.
    if (length <= 32) {
      const short = new Uint8Array(length)
      for (let i = 0; i < length; i++) short[i] = this.#bytes[start + i]!
      return short
    }
    this.#memory ??= this.#bytes.buffer
    return new Uint8Array(new Uint8Array(this.#memory, this.#bytes.byteOffset + start, length))
  }

  #unsigned(length: number): number {
    let value = 0
    for (let at = this.#skip(length); at < this.#at; at++) value = (value << 8) | this.#bytes[at]!
    return value >>> 0
  }

  #number(length: number): DataView {
    const at = this.#skip(length)
    for (let i = 0; i < length; i++) numberBytes[i] = this.#bytes[at + i]!
    return numberView
  }

  #large(value: bigint): number | bigint {
    const fits = value >= -(2n ** 53n) && value <= 2n ** 53n
    return fits || this.#largeIntegers === 'nearest' ? Number(value) : value
  }

  /** Passes over some bytes, and returns where they begin. */
  #skip(length: number): number {
    const at = this.#at
    if (at + length > this.#bytes.length) throw this.#cutOff()
    this.#at = at + length
    return at
  }

  #cutOff(): Error {
    return new Error(`it is cut off after ${this.#bytes.length} bytes`)
  }
}
