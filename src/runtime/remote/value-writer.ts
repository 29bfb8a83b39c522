/**
 * Writes the values of frames as MessagePack, and refuses what `copy` refuses. Libraries would change some values in
 * silence: a Set into an array, -0 into 0, half of a surrogate pair into U+FFFD.
 */
import { DEPTH_MAX, requirePlain, tooDeep, unsendable } from '../actor/copy.ts'

/** Maximum size of an envelope, and of a frame with all of its pieces. */
export const FRAME_BYTES_MAX = 64 * 1024 * 1024
/** Maximum number of values in a frame, including keys. */
export const FRAME_VALUES_MAX = 2 ** 24
/** Leaves room for the header, and for the small envelopes that may share the frame. */
const VALUES_MAX = FRAME_VALUES_MAX - 2 ** 15

/** Results are views into a buffer of this size, which is replaced when it is full. */
const BUFFER_BYTES = 64 * 1024
/** The buffer of a larger result is not kept for the next. */
const LARGE_BYTES = 1024 * 1024
const SPARE_BYTES_MAX = 2 * LARGE_BYTES
/** The longest header of a value, or number. */
const HEAD_BYTES = 9
/** Shorter ASCII is copied faster than Node's encoder is called. */
const SHORT_TEXT = 64
const loneSurrogate = /(\p{Surrogate})/u

let idle: Writer | undefined

/**
 * An array, whose elements may each nest as deeply as a body. The bytes are never overwritten.
 * @throws TypeError or RangeError if an element cannot be sent
 */
export function writeValues(values: readonly unknown[]): Uint8Array {
  // A getter may send another message, and a throw leaves the writer in the middle of a value.
  const writer = idle ?? new Writer()
  idle = undefined
  const bytes = writer.write(values)
  if (bytes.length < LARGE_BYTES) idle = writer
  return bytes
}

class Writer {
  #buffer = Buffer.allocUnsafeSlow(BUFFER_BYTES)
  /** Where the current result begins and ends. */
  #start = 0
  #at = 0
  #values = 0
  /** The size of the largest result in this buffer. */
  #largest = 0

  write(values: readonly unknown[]): Uint8Array {
    this.#start = this.#at
    this.#values = 0
    this.#reserve(HEAD_BYTES)
    this.#array(values, 0)
    const length = this.#at - this.#start
    if (length > FRAME_BYTES_MAX) throw tooLarge()
    this.#largest = Math.max(this.#largest, length)
    return new Uint8Array(this.#buffer.buffer, this.#start, length)
  }

  #value(value: unknown, depth: number): void {
    this.#reserve(HEAD_BYTES)
    if (typeof value === 'string') this.#string(value)
    else if (typeof value === 'number') this.#number(value)
    else if (value === null || value === undefined) this.#byte(0xc0)
    else if (typeof value === 'object') this.#object(value, depth)
    else if (typeof value === 'boolean') this.#byte(value ? 0xc3 : 0xc2)
    else if (typeof value === 'bigint') this.#bigint(value)
    else throw unsendable(value)
  }

  #object(value: object, depth: number): void {
    if (value instanceof Uint8Array) this.#binary(value)
    else if (depth >= DEPTH_MAX) throw tooDeep()
    else if (Array.isArray(value)) this.#array(value, depth + 1)
    else this.#map(requirePlain(value), depth + 1)
  }

  #array(items: readonly unknown[], depth: number): void {
    const { length } = items
    this.#count(length)
    if (length < 16) this.#byte(0x90 | length)
    else this.#sized(0xdc, length)
    for (let i = 0; i < length; i++) this.#value(items[i], depth)
  }

  #map(fields: Record<string, unknown>, depth: number): void {
    // Relative, because the buffer may be replaced.
    const head = this.#at++ - this.#start
    let count = 0
    for (const key in fields) {
      const field = fields[key]
      if (field === undefined) continue
      count++
      this.#string(key)
      this.#value(field, depth)
    }
    this.#count(2 * count)
    if (count < 16) {
      this.#buffer[this.#start + head] = 0x80 | count
      return
    }
    const more = count < 0x10000 ? 2 : 4
    this.#reserve(more)
    const end = this.#at
    this.#at = this.#start + head
    this.#buffer.copyWithin(this.#at + 1 + more, this.#at + 1, end)
    this.#sized(0xde, count)
    this.#at = end + more
  }

  #string(text: string): void {
    if (text.length < SHORT_TEXT && this.#ascii(text)) return
    const length = Buffer.byteLength(text)
    this.#reserve(HEAD_BYTES + length)
    this.#textHead(length)
    if (length === text.length || !loneSurrogate.test(text))
      this.#at += this.#buffer.write(text, this.#at)
    else this.#illFormed(text)
  }

  /** Writes nothing and returns false if the text is not ASCII. */
  #ascii(text: string): boolean {
    const { length } = text
    this.#reserve(HEAD_BYTES + length)
    const buffer = this.#buffer
    const first = this.#at + (length < 32 ? 1 : 2)
    for (let i = 0; i < length; i++) {
      const unit = text.charCodeAt(i)
      if (unit > 0x7f) return false
      buffer[first + i] = unit
    }
    this.#textHead(length)
    this.#at += length
    return true
  }

  /** As WTF-8: a lone surrogate takes the three bytes that a character with its number would. */
  #illFormed(text: string): void {
    for (const [index, part] of text.split(loneSurrogate).entries()) {
      if (index % 2 === 0) this.#at += this.#buffer.write(part, this.#at)
      else {
        const unit = part.charCodeAt(0)
        this.#byte(0xed)
        this.#byte(0x80 | ((unit >> 6) & 0x3f))
        this.#byte(0x80 | (unit & 0x3f))
      }
    }
  }

  #textHead(length: number): void {
    if (length < 32) this.#byte(0xa0 | length)
    else this.#unsigned(0xd9, length)
  }

  #binary(bytes: Uint8Array): void {
    this.#reserve(HEAD_BYTES + bytes.length)
    this.#unsigned(0xc4, bytes.length)
    this.#buffer.set(bytes, this.#at)
    this.#at += bytes.length
  }

  /** Whole numbers beyond 32 bits are floats, because integers of 64 bits stand for bigints. */
  #number(value: number): void {
    if (value >>> 0 === value && !Object.is(value, -0)) {
      if (value < 0x80) this.#byte(value)
      else this.#unsigned(0xcc, value)
    } else if (value >> 0 === value && value < 0) {
      if (value >= -32) this.#byte(0x100 + value)
      else this.#at = this.#buffer.writeInt32BE(value, this.#byte(0xd2))
    } else this.#at = this.#buffer.writeDoubleBE(value, this.#byte(0xcb))
  }

  #bigint(value: bigint): void {
    if (BigInt.asIntN(64, value) === value)
      this.#at = this.#buffer.writeBigInt64BE(value, this.#byte(0xd3))
    else if (BigInt.asUintN(64, value) === value)
      this.#at = this.#buffer.writeBigUInt64BE(value, this.#byte(0xcf))
    else throw new RangeError('a bigint of more than 64 bits cannot be sent to another node')
  }

  /** A number of 8, 16 or 32 bits after `type` or one of the next two types. */
  #unsigned(type: number, value: number): void {
    if (value >= 0x100) this.#sized(type + 1, value)
    else {
      this.#byte(type)
      this.#byte(value)
    }
  }

  /** A number of 16 bits after `type`, or one of 32 after the next type. */
  #sized(type: number, value: number): void {
    if (value < 0x10000) this.#byte(type)
    else {
      this.#byte(type + 1)
      this.#byte(value >>> 24)
      this.#byte(value >>> 16)
    }
    this.#byte(value >>> 8)
    this.#byte(value)
  }

  /** Writes the lowest 8 bits, and returns the position after them. */
  #byte(value: number): number {
    this.#buffer[this.#at] = value
    return ++this.#at
  }

  #count(values: number): void {
    this.#values += values
    if (this.#values > VALUES_MAX)
      throw new RangeError(`a message to another node may hold at most ${VALUES_MAX} values`)
  }

  #reserve(bytes: number): void {
    if (this.#at + bytes > this.#buffer.length) this.#grow(bytes)
  }

  #grow(bytes: number): void {
    const written = this.#at - this.#start
    if (written + bytes > FRAME_BYTES_MAX + HEAD_BYTES) throw tooLarge()
    // Large results tend to follow each other, and each one that does not fit wastes the rest of a buffer.
    const expected = Math.max(bytes, this.#largest)
    const spare = Math.max(BUFFER_BYTES, Math.min(4 * expected, SPARE_BYTES_MAX))
    this.#largest = 0
    const larger = Buffer.allocUnsafeSlow(2 * written + bytes + spare)
    this.#buffer.copy(larger, 0, this.#start, this.#at)
    this.#buffer = larger
    this.#start = 0
    this.#at = written
  }
}

function tooLarge(): RangeError {
  return new RangeError(`a message to another node may have at most ${FRAME_BYTES_MAX} bytes`)
}
