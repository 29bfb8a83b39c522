/**
 * Reads the MessagePack of frames, and restores exactly what `value-writer.ts` was given. The bytes may come from
 * anybody, so depths and lengths are checked before they are used.
 */
import { DEPTH_MAX, setField } from '../actor/copy.ts'
import { FRAME_VALUES_MAX } from './value-writer.ts'

/** A frame and an envelope enclose each body. */
const FRAME_DEPTH_MAX = DEPTH_MAX + 2
/** Recent keys, by a hash of their bytes. V8 knows these strings already, and need not look them up. */
const recentKeys = new Array<string>(4096).fill('')
/** An array for each length up to which ASCII is copied faster than Node's decoder is called. */
const units = Array.from({ length: 32 }, (_, length) => new Array<number>(length).fill(0))

/**
 * The value that fills `bytes`. It shares no memory with them.
 * @throws Error if they are not plain MessagePack within the limits
 */
export function readValue(bytes: Uint8Array): unknown {
  return new Reader(bytes).read()
}

class Reader {
  readonly #bytes: Buffer
  #at = 0
  #values = 0

  constructor(bytes: Uint8Array) {
    this.#bytes = Buffer.from(bytes.buffer, bytes.byteOffset, bytes.length)
  }

  read(): unknown {
    const value = this.#value(0)
    const rest = this.#bytes.length - this.#at
    if (rest > 0) throw new Error(`${rest} bytes follow the value`)
    return value
  }

  #value(depth: number): unknown {
    const type = this.#bytes[this.#take(1)]!
    if (type < 0x80) return type
    if (type < 0x90) return this.#map(type & 0x0f, depth + 1)
    if (type < 0xa0) return this.#array(type & 0x0f, depth + 1)
    if (type < 0xc0) return this.#string(type & 0x1f)
    return type >= 0xe0 ? type - 0x100 : this.#tagged(type, depth)
  }

  /** A value whose first byte is only its type. In each group of types, the size doubles. */
  #tagged(type: number, depth: number): unknown {
    const bytes = this.#bytes
    if (type === 0xc0) return null
    if (type === 0xc2 || type === 0xc3) return type === 0xc3
    if (type >= 0xc4 && type <= 0xc6) return this.#binary(this.#unsigned(1 << (type - 0xc4)))
    if (type === 0xca) return bytes.readFloatBE(this.#take(4))
    if (type === 0xcb) return bytes.readDoubleBE(this.#take(8))
    if (type >= 0xcc && type <= 0xce) return this.#unsigned(1 << (type - 0xcc))
    if (type === 0xcf) return bytes.readBigUInt64BE(this.#take(8))
    if (type >= 0xd0 && type <= 0xd2) return this.#signed(1 << (type - 0xd0))
    if (type === 0xd3) return bytes.readBigInt64BE(this.#take(8))
    if (type >= 0xd9 && type <= 0xdb) return this.#string(this.#unsigned(1 << (type - 0xd9)))
    if (type < 0xdc) throw new Error(`byte ${this.#at - 1} is not a type of plain MessagePack`)
    const count = this.#unsigned(2 << (type & 1))
    return type < 0xde ? this.#array(count, depth + 1) : this.#map(count, depth + 1)
  }

  #array(count: number, depth: number): unknown[] {
    this.#admit(count, depth)
    const items = new Array<unknown>(count)
    for (let i = 0; i < count; i++) items[i] = this.#value(depth)
    return items
  }

  #map(count: number, depth: number): object {
    this.#admit(2 * count, depth)
    const fields: Record<string, unknown> = {}
    for (let i = 0; i < count; i++) setField(fields, this.#key(depth), this.#value(depth))
    return fields
  }

  #key(depth: number): string {
    const bytes = this.#bytes
    const length = (bytes[this.#at] ?? 0) - 0xa0
    if (length < 0 || length >= 32) {
      const key = this.#value(depth)
      if (typeof key !== 'string') throw new Error('a map key is not a string')
      return key
    }
    const start = this.#take(1 + length) + 1
    const end = start + length
    let hash = length
    for (let at = start; at < end; at++) hash = (Math.imul(hash, 31) + bytes[at]!) | 0
    const slot = hash & (recentKeys.length - 1)
    if (!isAscii(recentKeys[slot]!, bytes, start, end)) recentKeys[slot] = decode(bytes, start, end)
    return recentKeys[slot]!
  }

  #string(length: number): string {
    const bytes = this.#bytes
    const start = this.#take(length)
    const codes = units[length]
    if (codes === undefined) return decode(bytes, start, start + length)
    let bits = 0
    for (let i = 0; i < length; i++) {
      codes[i] = bytes[start + i]!
      bits |= codes[i]!
    }
    return bits < 0x80 ? String.fromCharCode(...codes) : decode(bytes, start, start + length)
  }

  #binary(length: number): Uint8Array {
    const { buffer, byteOffset } = this.#bytes
    return new Uint8Array(buffer, byteOffset + this.#take(length), length).slice()
  }

  #unsigned(size: number): number {
    return this.#bytes.readUIntBE(this.#take(size), size)
  }

  #signed(size: number): number {
    return this.#bytes.readIntBE(this.#take(size), size)
  }

  /** Each value takes at least one byte. */
  #admit(values: number, depth: number): void {
    this.#values += values
    if (this.#values > this.#bytes.length) throw this.#cutOff()
    if (depth > FRAME_DEPTH_MAX) throw new Error(`it is nested more than ${FRAME_DEPTH_MAX} deep`)
    if (this.#values > FRAME_VALUES_MAX)
      throw new Error(`it holds more than ${FRAME_VALUES_MAX} values`)
  }

  /** Passes so many bytes, and returns the position of the first. */
  #take(length: number): number {
    const start = this.#at
    if (start + length > this.#bytes.length) throw this.#cutOff()
    this.#at = start + length
    return start
  }

  #cutOff(): Error {
    return new Error(`it is cut off after ${this.#bytes.length} bytes`)
  }
}

/** Whether the bytes are this text in ASCII. */
function isAscii(text: string, bytes: Buffer, start: number, end: number): boolean {
  if (text.length !== end - start) return false
  for (let at = start; at < end; at++) {
    const byte = bytes[at]!
    if (byte > 0x7f || byte !== text.charCodeAt(at - start)) return false
  }
  return true
}

/** UTF-8 in which lone surrogates may stand for themselves (WTF-8). */
function decode(bytes: Buffer, start: number, end: number): string {
  const text = bytes.toString('utf8', start, end)
  if (!text.includes('\ufffd')) return text
  const parts: string[] = []
  let rest = start
  for (let at = start; at + 2 < end; at++) {
    if (bytes[at] !== 0xed || bytes[at + 1]! < 0xa0) continue
    const unit = 0xd000 | ((bytes[at + 1]! & 0x3f) << 6) | (bytes[at + 2]! & 0x3f)
    parts.push(bytes.toString('utf8', rest, at), String.fromCharCode(unit))
    at += 2
    rest = at + 1
  }
  return parts.join('') + bytes.toString('utf8', rest, end)
}
