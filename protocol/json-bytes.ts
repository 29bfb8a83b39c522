/**
 * Writes JSON as UTF-8 in one pass. The master publishes three JSON events for each task, and `toJson`,
 * `JSON.stringify` and the conversion to bytes would each go through all of it. It takes only small
 * documents of plain data whose texts need no escapes, and leaves all others to those functions.
 */
import { toJson } from './json.ts'

/** Larger documents are rare, and gain nothing. */
const scratch = Buffer.allocUnsafeSlow(4096)
/** The position that ends the attempt. */
const GIVE_UP = scratch.length
const QUOTE = 0x22
const COMMA = 0x2c
const COLON = 0x3a
const BACKSLASH = 0x5c

/** The same bytes as `encode(value, 'json')`, but as a view into memory that other buffers share. */
export function jsonBytes(value: unknown): Uint8Array {
  const end = write(value, 0)
  if (end >= GIVE_UP) return Buffer.from(JSON.stringify(toJson(value)) ?? '')
  const bytes = Buffer.allocUnsafe(end)
  scratch.copy(bytes, 0, 0, end)
  return bytes
}

/** Like the functions below, it returns the position after what it wrote. */
function write(value: unknown, at: number): number {
  if (at >= GIVE_UP) return GIVE_UP
  if (typeof value === 'string') return writeText(value, at)
  if (typeof value === 'object' && value !== null) {
    if (Array.isArray(value)) return writeList(value, at)
    if (value.constructor === Object) return writeMap(value as Record<string, unknown>, at)
    if (value instanceof Uint8Array) return write(toJson(value), at)
    return GIVE_UP
  }
  if (value !== null && typeof value !== 'boolean' && !Number.isFinite(value)) return GIVE_UP
  const text = `${value}`
  for (let i = 0; i < text.length; i++) scratch[at + i] = text.charCodeAt(i)
  return at + text.length
}

function writeText(text: string, at: number): number {
  const { length } = text
  if (at + length + 2 >= GIVE_UP) return GIVE_UP
  scratch[at] = QUOTE
  for (let i = 0; i < length; i++) {
    const code = text.charCodeAt(i)
    if (code < 0x20 || code > 0x7e || code === QUOTE || code === BACKSLASH) return GIVE_UP
    scratch[at + 1 + i] = code
  }
  scratch[at + 1 + length] = QUOTE
  return at + length + 2
}

function writeList(list: readonly unknown[], start: number): number {
  let at = start
  scratch[at++] = 0x5b
  for (let i = 0; i < list.length; i++) {
    if (i > 0) scratch[at++] = COMMA
    at = write(list[i], at)
    if (at >= GIVE_UP) return GIVE_UP
  }
  scratch[at++] = 0x5d
  return at
}

function writeMap(map: Readonly<Record<string, unknown>>, start: number): number {
  let at = start
  scratch[at++] = 0x7b
  for (const name in map) {
    const value = map[name]
    if (value === undefined) continue
    if (at > start + 1) scratch[at++] = COMMA
    at = writeText(name, at)
    if (at >= GIVE_UP) return GIVE_UP
    scratch[at++] = COLON
    at = write(value, at)
    if (at >= GIVE_UP) return GIVE_UP
  }
  scratch[at++] = 0x7d
  return at
}
