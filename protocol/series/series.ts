/**
 * Encodes a series of similar documents, such as the statuses of tasks. The name of a field is encoded
 * once, and so is a text or number that stays the same from one document to the next. The bytes are
 * those of the general encoder, which gets all that is unusual.
 */
import { FULL, Output, putBytes, putWords, SHORT_MAX, takeWords } from './output.ts'
import { type Syntax, UNUSUAL } from './syntax.ts'

/** Deeper documents go to the general encoder, which also refuses those that contain themselves. */
const DEPTH_MAX = 16
/** Senders choose the names in some maps. With this many, a series starts afresh. */
const FIELDS_MAX = 1024
/** MessagePack has the size of smaller lists and maps in their first byte. */
const SMALL = 16
const COMMA = 0x2c
const COLON = 0x3a

/** A field at one place of the documents. The items of a list share their fields. */
interface Field {
  readonly name: string
  /** The encoded name, followed by `value`. */
  readonly words: number[]
  readonly nameBytes: number
  bytes: number
  /** Its last text or number. */
  value: unknown
  children: Map<string, Field> | undefined
  /** Fields mostly keep their order, so these save the search. */
  firstChild: Field | undefined
  next: Field | undefined
}

/** Shared by all series. */
let idle: Output | undefined

export class Series {
  readonly syntax: Syntax
  root = newField('', 0)
  fields = 0

  constructor(syntax: Syntax) {
    this.syntax = syntax
  }

  /** The result is a view into memory that other results share. It is never overwritten. */
  encode(document: object): Uint8Array {
    if (this.fields === FIELDS_MAX) [this.root, this.fields] = [newField('', 0), 0]
    const output = idle ?? new Output()
    // A getter may encode another document.
    idle = undefined
    const start = output.used
    const end = putValue(this, output, start, document, this.root, 0)
    if (end >= FULL && start > FULL / 2) return this.encode(document)
    idle = output
    if (end >= FULL) return this.syntax.encode(document)
    output.used = end
    return new Uint8Array(output.memory, start, end - start)
  }
}

function newField(name: string, nameBytes: number): Field {
  return {
    name,
    words: [],
    nameBytes,
    bytes: 0,
    value: undefined,
    children: undefined,
    firstChild: undefined,
    next: undefined,
  }
}

/** Like the functions below, it returns the position after the value. `FULL` or more ends the attempt. */
function putValue(
  series: Series,
  output: Output,
  at: number,
  value: unknown,
  field: Field,
  depth: number,
): number {
  if (at >= FULL || depth > DEPTH_MAX) return FULL
  const kind = typeof value === 'object' ? value?.constructor : undefined
  if (kind === Object) return putMap(series, output, at, value as Fields, field, depth + 1)
  if (kind === Array) return putList(series, output, at, value as unknown[], field, depth + 1)
  const end = series.syntax.put(output, at, value)
  if (end !== UNUSUAL) return end
  // How other values are encoded may depend on what encloses them.
  return isScalar(value) ? putBytes(output, at, series.syntax.encode(value)) : FULL
}

function isScalar(value: unknown): boolean {
  return typeof value === 'string' || typeof value === 'number' || value === null
}

function putList(
  series: Series,
  output: Output,
  start: number,
  items: readonly unknown[],
  field: Field,
  depth: number,
): number {
  const { isDelimited } = series.syntax
  const { bytes } = output
  const { length } = items
  let at = start
  bytes[at++] = isDelimited ? 0x5b : length < SMALL ? 0x90 | length : 0xdc
  if (!isDelimited && length >= SMALL) {
    bytes[at++] = length >> 8
    bytes[at++] = length
  }
  for (let i = 0; i < length; i++) {
    if (isDelimited && i > 0) bytes[at++] = COMMA
    at = putValue(series, output, at, items[i], field, depth)
    if (at >= FULL) return FULL
  }
  if (isDelimited) bytes[at++] = 0x5d
  return at
}

type Fields = Readonly<Record<string, unknown>>

function putMap(
  series: Series,
  output: Output,
  start: number,
  map: Fields,
  parent: Field,
  depth: number,
): number {
  const { isDelimited } = series.syntax
  const { bytes } = output
  let at = start + 1
  let count = 0
  let previous: Field | undefined
  for (const name in map) {
    // biome-ignore lint/suspicious/noPrototypeBuiltins: V8 removes only this form from a `for ... in`
    if (!Object.prototype.hasOwnProperty.call(map, name)) return FULL
    const value = map[name]
    if (value === undefined) continue
    if (count++ > 0 && isDelimited) bytes[at++] = COMMA
    const expected = previous === undefined ? parent.firstChild : previous.next
    const field =
      expected !== undefined && expected.name === name
        ? expected
        : findField(series, output, at, name, parent, previous)
    if (field === undefined) return FULL
    at = putField(series, output, at, value, field, depth)
    if (at >= FULL) return FULL
    previous = field
  }
  bytes[start] = isDelimited ? 0x7b : 0x80 | count
  if (isDelimited) bytes[at++] = 0x7d
  return isDelimited || count < SMALL ? at : FULL
}

function putField(
  series: Series,
  output: Output,
  at: number,
  value: unknown,
  field: Field,
  depth: number,
): number {
  const { words } = field
  // An object may have changed within, and 0 equals -0.
  const isKept = typeof value !== 'object' && value !== 0
  if (isKept && value === field.value) return putWords(output, at, words, field.bytes)
  const end = putValue(
    series,
    output,
    putWords(output, at, words, field.nameBytes),
    value,
    field,
    depth,
  )
  if (isKept && end < FULL && end - at <= SHORT_MAX) {
    field.value = value
    field.bytes = end - at
    takeWords(output, at, words, field.bytes)
  }
  return end
}

/** Undefined for an unusual name, or if there are too many. */
function findField(
  series: Series,
  output: Output,
  at: number,
  name: string,
  parent: Field,
  previous: Field | undefined,
): Field | undefined {
  parent.children ??= new Map()
  let field = parent.children.get(name)
  if (field === undefined) {
    let end = series.syntax.put(output, at, name)
    if (end === UNUSUAL || name === '__proto__' || series.fields === FIELDS_MAX) return undefined
    if (series.syntax.isDelimited) output.bytes[end++] = COLON
    field = newField(name, end - at)
    takeWords(output, at, field.words, field.nameBytes)
    parent.children.set(name, field)
    series.fields++
  }
  if (previous === undefined) parent.firstChild = field
  else previous.next = field
  return field
}
