/**
 * Reads a call or an event along its schema. One pass replaces three: the scan for limits, msgpackr,
 * and `fromJson`. It takes only small messages in MessagePack that begin with their type, and in which
 * `fromJson` would change nothing. All others, and so all errors, are left to `decode`.
 */
import type { AnyOf, Rule } from '../schemas/family.ts'
import type { Message } from '../schemas/message.ts'
import { bytesEncoding, saturatesAt } from '../schemas/schema.ts'
import type { Shape } from './json.ts'
import { recentText } from './recent-texts.ts'

/** Both are below all limits of `decode`. */
const BYTES_MAX = 64 * 1024
const DEPTH_MAX = 24
/** A name or a number may be read beyond the message. That is noticed at the next value, or at the end. */
const SLACK_BYTES = 128

/** A copy of the message, because a view of each would cost more. */
const input = Buffer.alloc(BYTES_MAX + SLACK_BYTES)
const view = new DataView(input.buffer, input.byteOffset, input.length)
const cursor = { at: 0, end: 0 }

type Definitions = Readonly<Record<string, Shape>>

/** What a schema expects at one place. */
interface Layout {
  readonly type: string | undefined
  readonly shape: Shape
  readonly definitions: Definitions
  /** The names of an enum, each as itself: V8 compares those of the source by identity. */
  readonly names: ReadonlyMap<unknown, unknown> | undefined
  readonly ceiling: number
  // These are made on first use.
  items: Layout | undefined
  fields: Map<string, Field> | undefined
  /** Fields mostly keep their order, so this and `Field.next` save the search. */
  first: Field | undefined
}

interface Field {
  readonly name: string
  /** The encoded name, filled up with zeros. */
  readonly words: readonly number[]
  readonly layout: Layout
  next: Field | undefined
}

/**
 * Returns a function that gives what `decode` and `fromJson` would, if that passes the check of its
 * declaration and the rule. Otherwise it returns undefined.
 */
export function schemaReader<const Members extends readonly Message[]>(
  members: Members,
  rule?: Rule<AnyOf<Members>>,
): (bytes: Uint8Array) => AnyOf<Members> | undefined {
  const byType = new Map(
    members.map(({ name, body, check }) => [name, { check, layout: layoutOf(body as Shape, {}) }]),
  )
  const typeField = newField('type', layoutOf({}, {}))
  return (bytes) => {
    if (bytes.length > BYTES_MAX) return undefined
    input.set(bytes)
    cursor.at = 0
    cursor.end = bytes.length
    if (readSize(0x80, 0xde) < 0 || !skipName(typeField)) return undefined
    const member = byType.get(readText() ?? '')
    if (member === undefined) return undefined
    cursor.at = 0
    const message = readMap(member.layout, 0) as AnyOf<Members> | undefined
    if (message === undefined || cursor.at !== cursor.end) return undefined
    return (member.check(message) ?? rule?.(message)) === undefined ? message : undefined
  }
}

const layouts = new WeakMap<Shape, Layout>()

function layoutOf(shape: Shape, outer: Definitions): Layout {
  const definitions = shape.$defs ?? outer
  if (shape.$ref !== undefined) return layoutOf(definitions[shape.$ref]!, definitions)
  const names = shape.enum ?? (typeof shape.const === 'string' ? [shape.const] : undefined)
  const layout = layouts.get(shape) ?? {
    type: names ? 'enum' : shape.contentEncoding === bytesEncoding ? 'bytes' : shape.type,
    shape,
    definitions,
    names: names && new Map(names.map((name) => [name, name])),
    ceiling: shape[saturatesAt] ?? Number.POSITIVE_INFINITY,
    items: undefined,
    fields: undefined,
    first: undefined,
  }
  layouts.set(shape, layout)
  return layout
}

function newField(name: string, layout: Layout): Field {
  const encoded = Buffer.alloc(name.length + 4)
  encoded[0] = 0xa0 + name.length
  encoded.write(name, 1)
  const words = Array.from({ length: (name.length + 4) >> 2 }, (_, i) => encoded.readInt32LE(4 * i))
  return { name, words, layout, next: undefined }
}

/** Like the functions below, it returns undefined for anything unexpected. */
function readValue(layout: Layout, depth: number): unknown {
  if (cursor.at >= cursor.end) return undefined
  switch (layout.type) {
    case 'object':
      return readMap(layout, depth + 1)
    case 'string':
      return readText()
    case 'enum':
      return layout.names!.get(readText())
    case 'number':
    case 'integer': {
      const number = readNumber()
      return number <= layout.ceiling ? number : undefined
    }
    case 'array':
      return readList(layout, depth + 1)
    case 'bytes':
      return readBytes()
    case 'boolean': {
      const type = input[cursor.at++]
      return type === 0xc2 || type === 0xc3 ? type === 0xc3 : undefined
    }
    default:
      return undefined
  }
}

function readMap(layout: Layout, depth: number): Record<string, unknown> | undefined {
  const size = readSize(0x80, 0xde)
  if (size < 0 || depth > DEPTH_MAX) return undefined
  const map: Record<string, unknown> = {}
  let previous: Field | undefined
  for (let i = 0; i < size; i++) {
    const expected = previous === undefined ? layout.first : previous.next
    const field =
      expected !== undefined && skipName(expected) ? expected : findField(layout, previous)
    if (field === undefined) return undefined
    const value = readValue(field.layout, depth)
    if (value === undefined) return undefined
    map[field.name] = value
    previous = field
  }
  return map
}

/** Passes the name of this field, if it comes next. */
function skipName({ name, words }: Field): boolean {
  const { at } = cursor
  const length = 1 + name.length
  if (length > 32) return false
  for (let i = 0; i < words.length; i++) {
    const mask = i === length >> 2 ? (1 << (8 * (length & 3))) - 1 : -1
    if ((view.getInt32(at + 4 * i, true) & mask) !== words[i]) return false
  }
  cursor.at = at + length
  return true
}

function findField(layout: Layout, previous: Field | undefined): Field | undefined {
  layout.fields ??= fieldsOf(layout)
  const field = layout.fields.get(readText() ?? '')
  if (previous === undefined) layout.first = field
  else previous.next = field
  return field
}

function fieldsOf({ shape, definitions }: Layout): Map<string, Field> {
  const declared = Object.entries(shape.properties ?? {})
  return new Map(
    declared.map(([name, each]) => [name, newField(name, layoutOf(each, definitions))]),
  )
}

function readList(layout: Layout, depth: number): unknown[] | undefined {
  const size = readSize(0x90, 0xdc)
  if (size < 0 || size > cursor.end - cursor.at) return undefined
  layout.items ??= layoutOf(layout.shape.items ?? {}, layout.definitions)
  const items = new Array<unknown>(size)
  for (let i = 0; i < size; i++) {
    const item = readValue(layout.items, depth)
    if (item === undefined) return undefined
    items[i] = item
  }
  return items
}

/** The size of a map or a list, given the types of its forms with 4 and 16 bits. Otherwise -1. */
function readSize(small: number, large: number): number {
  const type = input[cursor.at++]!
  if ((type & 0xf0) === small) return type & 0x0f
  return type === large ? view.getUint16(skip(2)) : -1
}

function readText(): string | undefined {
  const type = input[cursor.at++]!
  const length = (type & 0xe0) === 0xa0 ? type & 0x1f : readUnsigned(type - 0xd9)
  if (length < 0 || length > cursor.end - cursor.at) return undefined
  const start = skip(length)
  const recent = recentText(view, input.length, start, length)
  if (recent !== undefined) return recent
  const text = input.toString('utf8', start, start + length)
  // Decoders differ on invalid UTF-8, and on a byte-order mark.
  return /[\ufffd\ufeff]/.test(text) ? undefined : text
}

function readBytes(): Uint8Array | undefined {
  const length = readUnsigned(input[cursor.at++]! - 0xc4)
  if (length < 0 || length > cursor.end - cursor.at) return undefined
  const start = skip(length)
  const bytes = new Uint8Array(length)
  for (let i = 0; i < length; i++) bytes[i] = input[start + i]!
  return bytes
}

/** NaN for anything else, and for negative integers, which are rare. */
function readNumber(): number {
  const type = input[cursor.at++]!
  if (type < 0x80) return type
  if (type === 0xcb) return view.getFloat64(skip(8))
  if (type === 0xcf) return Number(view.getBigUint64(skip(8)))
  const number = readUnsigned(type - 0xcc)
  return number < 0 ? Number.NaN : number
}

/** A number of 8, 16 or 32 bits for the forms 0, 1 and 2. Otherwise -1. */
function readUnsigned(form: number): number {
  if (form === 0) return input[cursor.at++]!
  if (form === 1) return view.getUint16(skip(2))
  return form === 2 ? view.getUint32(skip(4)) : -1
}

/** Passes so many bytes, and returns the position of the first. */
function skip(length: number): number {
  cursor.at += length
  return cursor.at - length
}
