/** The most usual values of each format. All others are left to its general encoder. */
import { encode, type Format } from '../encoding/codec.ts'
import { type Output, putBytes, putPlainText, SHORT_MAX } from './output.ts'

export interface Syntax {
  /** The general encoder. */
  readonly encode: (value: unknown) => Uint8Array
  /** Whether commas and brackets delimit lists and maps. Otherwise their size comes first. */
  readonly isDelimited: boolean
  /** Writes a value without parts. Returns the position after it, or `UNUSUAL`. */
  readonly put: (output: Output, at: number, value: unknown) => number
}

export const UNUSUAL = -1

export function syntaxOf(format: Format): Syntax {
  const isDelimited = format === 'json'
  return {
    encode: (value) => encode(value, format),
    isDelimited,
    put: isDelimited ? putJson : putMessagePack,
  }
}

/** The format is described at https://msgpack.org. */
function putMessagePack(output: Output, start: number, value: unknown): number {
  const { bytes } = output
  let at = start
  if (typeof value === 'string') {
    const { length } = value
    if (length >= 32) bytes[at++] = 0xd9
    bytes[at++] = length < 32 ? 0xa0 | length : length
    return putPlainText(output, at, value) ? at + length : UNUSUAL
  }
  if (typeof value === 'number') return putNumber(output, at, value)
  if (typeof value === 'boolean') {
    bytes[at] = value ? 0xc3 : 0xc2
    return at + 1
  }
  if (!(value instanceof Uint8Array) || value.length > SHORT_MAX) return UNUSUAL
  bytes[at++] = 0xc4
  bytes[at++] = value.length
  return putBytes(output, at, value)
}

function putNumber({ bytes, view }: Output, start: number, value: number): number {
  let at = start
  if (!Number.isInteger(value)) {
    bytes[at] = 0xcb
    view.setFloat64(at + 1, value)
    return at + 9
  }
  if (value < 0 || value > 0xffff || Object.is(value, -0)) return UNUSUAL
  if (value >= 0x80) bytes[at++] = value > 0xff ? 0xcd : 0xcc
  if (value > 0xff) bytes[at++] = value >> 8
  bytes[at] = value
  return at + 1
}

const QUOTE = 0x22

function putJson(output: Output, at: number, value: unknown): number {
  if (typeof value === 'string')
    return putPlainText(output, at + 1, value) ? quote(output, at, value.length) : UNUSUAL
  if (typeof value === 'boolean' || Number.isFinite(value)) {
    const text = `${value}`
    putPlainText(output, at, text)
    return at + text.length
  }
  if (!(value instanceof Uint8Array) || value.length > SHORT_MAX) return UNUSUAL
  return quote(output, at, putBase64(output, at + 1, value) - at - 1)
}

function quote({ bytes }: Output, at: number, length: number): number {
  bytes[at] = QUOTE
  bytes[at + 1 + length] = QUOTE
  return at + length + 2
}

const digits = Buffer.from('ABCDEFGHIJKLMNOPQRSTUVWXYZabcdefghijklmnopqrstuvwxyz0123456789+/')
const PADDING = 0x3d

/** For the uuid of a status, calling Node's encoder would take as long as all other fields. */
function putBase64({ bytes }: Output, start: number, value: Uint8Array): number {
  let at = start
  for (let i = 0; i < value.length; i += 3) {
    const left = value.length - i
    const bits =
      (value[i]! << 16) | (left > 1 ? value[i + 1]! << 8 : 0) | (left > 2 ? value[i + 2]! : 0)
    bytes[at++] = digits[bits >> 18]!
    bytes[at++] = digits[(bits >> 12) & 63]!
    bytes[at++] = left > 1 ? digits[(bits >> 6) & 63]! : PADDING
    bytes[at++] = left > 2 ? digits[bits & 63]! : PADDING
  }
  return at
}
