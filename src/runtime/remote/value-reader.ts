/**
 * Reads the MessagePack of frames, and restores exactly what `value-writer.ts` was given. The bytes may come from
 * anybody, so depths and lengths are checked before they are used.
 */

import { recentText } from '../../../protocol/encoding/recent-texts.ts'
import { DEPTH_MAX, setField } from '../actor/copy.ts'
import { FRAME_VALUES_MAX } from './value-writer.ts'

/** A frame and an envelope enclose each body. */
const FRAME_DEPTH_MAX = DEPTH_MAX + 2
/** V8 keeps an array of up to this size in its heap. */
const SMALL_BYTES = 64

/**
 * The value that fills `bytes`. It shares no memory with them.
 * @throws Error if they are not plain MessagePack within the limits
 */
export function readValue(bytes: Uint8Array): unknown {
  return new Reader(bytes).read()
}

class Reader {
  readonly #bytes: Buffer
  readonly #view: DataView
  #at = 0
  #values = 0

  constructor(bytes: Uint8Array) {
    const { buffer, byteOffset, length } = bytes
    this.#bytes = Buffer.from(buffer, byteOffset, length)
    this.#view = new DataView(buffer, byteOffset, length)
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
    if (type === 0xcb) return this.#view.getFloat64(this.#take(8))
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
    const key = this.#value(depth)
    if (typeof key !== 'string') throw new Error('a map key is not a string')
    return key
  }

  #string(length: number): string {
    const bytes = this.#bytes
    const start = this.#take(length)
    return (
      recentText(this.#view, bytes.length, start, length) ?? decode(bytes, start, start + length)
    )
  }

  #binary(length: number): Uint8Array {
    const bytes = this.#bytes
    const start = this.#take(length)
    if (length > SMALL_BYTES) return new Uint8Array(bytes.subarray(start, start + length))
    const copy = new Uint8Array(length)
    for (let i = 0; i < length; i++) copy[i] = bytes[start + i]!
    return copy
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
