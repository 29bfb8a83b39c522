/**
 * MessagePack from ready-made pieces. Most of an offer is the same each time it is made; that part is
 * encoded once per agent and spliced with what differs.
 *
 * @example
 * const fixed = encodeFields({ agent_id, hostname, attributes })         // once
 * const offer = joinFields(fixed, encodeFields({ id, resources }))        // each time
 * const event = joinFields(
 *   encodeFields({ type: 'OFFERS' }),
 *   field('offers', joinFields(field('offers', joinItems([offer])))),
 * )
 */
import { encode } from './codec.ts'

/** Encoded entries of a map, without the header that contains their number. */
export interface Fields {
  readonly count: number
  readonly bytes: Uint8Array
}

/** Encodes the fields of an object for `joinFields`. Those set to undefined are left out. */
export function encodeFields(object: object): Fields {
  const whole = encode(object)
  const type = whole[0]!
  if (type === 0xde) return { count: (whole[1]! << 8) | whole[2]!, bytes: whole.subarray(3) }
  if (type >= 0x80 && type < 0x90) return { count: type & 0x0f, bytes: whole.subarray(1) }
  throw new RangeError('encodeFields takes a plain object of at most 65,535 fields')
}

/** One field whose value is encoded already. */
export function field(name: string, value: Uint8Array): Fields {
  return { count: 1, bytes: concat([encode(name), value]) }
}

/** Encodes a map of all these fields. Names must be distinct. */
export function joinFields(...parts: readonly Fields[]): Uint8Array {
  let count = 0
  for (const part of parts) count += part.count
  return concat([header(count, 0x80, 0xde), ...parts.map((part) => part.bytes)])
}

/** An array of encoded values. */
export function joinItems(items: readonly Uint8Array[]): Uint8Array {
  return concat([header(items.length, 0x90, 0xdc), ...items])
}

/** Joins byte strings into a new one. */
export function concat(parts: readonly Uint8Array[]): Uint8Array {
  let length = 0
  for (const part of parts) length += part.length
  const whole = new Uint8Array(length)
  let position = 0
  for (const part of parts) {
    whole.set(part, position)
    position += part.length
  }
  return whole
}

/** Memory that the next `Splicer` reuses, and its maximum size. */
let spare: Uint8Array | undefined
const SPARE_BYTES_MAX = 1024 * 1024

/**
 * Writes one long value from many pieces. Each byte is copied into place once, while `joinFields` and `joinItems` copy
 * it at each level of nesting.
 *
 * @example
 * const splicer = new Splicer()
 * splicer.array(offers.length)
 * for (const { own, agent } of offers) {
 *   splicer.map(own.count + agent.count)
 *   splicer.put(own.bytes)
 *   splicer.put(agent.bytes)
 * }
 * const encoded = splicer.end()
 */
export class Splicer {
  #memory = spare ?? new Uint8Array(64 * 1024)
  #length = 0

  constructor() {
    spare = undefined
  }

  /** Begins a map with this number of fields, which follow. */
  map(count: number): void {
    this.#begin(count, 0x80, 0xde)
  }

  /** Begins an array with this number of values, which follow. */
  array(count: number): void {
    this.#begin(count, 0x90, 0xdc)
  }

  /** Appends encoded values, or fields of the current map. */
  put(bytes: Uint8Array): void {
    this.#reserve(bytes.length)
    this.#memory.set(bytes, this.#length)
    this.#length += bytes.length
  }

  /** Appends a whole number below 65,536. */
  short(value: number): void {
    this.#reserve(3)
    this.#memory[this.#length++] = 0xcd
    this.#memory[this.#length++] = value >> 8
    this.#memory[this.#length++] = value & 0xff
  }

  /** Appends a string. Short ASCII strings, such as ids, are fastest. */
  text(value: string): void {
    if (value.length >= 0x100 || !this.#ascii(value)) this.put(encode(value))
  }

  /** Appends a string of less than 256 bytes: a prefix in UTF-8, then the digits of a whole number. */
  numbered(prefix: Uint8Array, number: number): void {
    let digits = 1
    for (let power = 10; power <= number; power *= 10) digits++
    const length = prefix.length + digits
    if (length >= 0x100) throw new RangeError(`a numbered string of ${length} bytes is too long`)
    this.#reserve(length + 2)
    if (length >= 0x20) this.#memory[this.#length++] = 0xd9
    this.#memory[this.#length++] = length < 0x20 ? 0xa0 | length : length
    this.put(prefix)
    for (let at = digits - 1, rest = number; at >= 0; at--, rest = Math.floor(rest / 10))
      this.#memory[this.#length + at] = 0x30 + (rest % 10)
    this.#length += digits
  }

  /** Returns the complete value as a copy. Nothing may be written afterwards. */
  end(): Uint8Array {
    const whole = this.#memory.slice(0, this.#length)
    if (this.#memory.length <= SPARE_BYTES_MAX) spare = this.#memory
    return whole
  }

  #begin(count: number, short: number, long: number): void {
    if (count < 16) {
      this.#reserve(1)
      this.#memory[this.#length++] = short | count
    } else this.put(header(count, short, long))
  }

  /**
   * Writes a string of less than 256 characters. Returns false, and writes nothing, if it is not
   * ASCII.
   */
  #ascii(value: string): boolean {
    const { length } = value
    this.#reserve(length + 2)
    let at = this.#length
    if (length >= 0x20) this.#memory[at++] = 0xd9
    this.#memory[at++] = length < 0x20 ? 0xa0 | length : length
    for (let i = 0; i < length; i++) {
      const code = value.charCodeAt(i)
      if (code >= 0x80) return false
      this.#memory[at++] = code
    }
    this.#length = at
    return true
  }

  #reserve(bytes: number): void {
    const needed = this.#length + bytes
    if (needed <= this.#memory.length) return
    const larger = new Uint8Array(2 * needed)
    larger.set(this.#memory.subarray(0, this.#length))
    this.#memory = larger
  }
}

/** Header of a map or array: the shortest of the forms with 4, 16 and 32 bits. */
function header(count: number, short: number, long: number): Uint8Array {
  if (count < 16) return Uint8Array.of(short | count)
  if (count < 0x10000) return Uint8Array.of(long, count >> 8, count & 0xff)
  const bytes = new Uint8Array(5)
  bytes[0] = long + 1
  new DataView(bytes.buffer).setUint32(1, count)
  return bytes
}
