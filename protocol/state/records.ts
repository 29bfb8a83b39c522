/**
 * Variables in the log. A change is written either as the whole value (SNAPSHOT) or as its
 * difference to the previous one (DIFF), so that small changes of a large value do not fill the
 * log. A BATCH changes several variables at once.
 */
import Type, { type Static } from 'typebox'
import { encodeText, pack, unpack } from '../encoding/codec.ts'
import { err, ok, type Result } from '../result.ts'
import { checker } from '../schemas/message.ts'

const size = Type.Integer({ minimum: 0 })

/**
 * Bytes. But a log may hold a text or a list, which a writer without checks took from an actor on its own node.
 * That change was confirmed, so it counts, and readers end with `bytesOf`.
 */
export type Stored = Uint8Array | string | readonly unknown[]
const Stored = Type.Refine(
  Type.Unsafe<Stored>({}),
  (value) => typeof value?.length === 'number',
  () => 'must be bytes',
)

/** A text as UTF-8, and anything else as JSON. */
export function bytesOf(value: Stored): Uint8Array {
  if (value instanceof Uint8Array) return value
  return new TextEncoder().encode(typeof value === 'string' ? value : encodeText(value))
}

/** Keeps `at` bytes, replaces the next `remove` bytes with `insert`, and keeps the rest. */
const Splice = Type.Object({ at: size, remove: size, insert: Stored })
export type Splice = Static<typeof Splice>

const Single = Type.Union([
  Type.Object({
    type: Type.Literal('SNAPSHOT'),
    name: Type.String(),
    version: Type.String(),
    value: Stored,
  }),
  Type.Object({
    type: Type.Literal('DIFF'),
    name: Type.String(),
    version: Type.String(),
    splice: Splice,
  }),
  Type.Object({ type: Type.Literal('EXPUNGE'), name: Type.String() }),
])
export type Single = Static<typeof Single>

const Batch = Type.Object({
  type: Type.Literal('BATCH'),
  /** Of the variables that have none of their own. */
  version: Type.String(),
  store: Type.Array(
    Type.Object({ name: Type.String(), version: Type.Optional(Type.String()), value: Stored }),
  ),
  expunge: Type.Array(Type.String()),
})

const Record = Type.Union([...Single.anyOf, Batch])
export type Record = Single | Static<typeof Batch>

/** What a record does to each variable. */
export function recordsOf(record: Record): Single[] {
  if (record.type !== 'BATCH') return [record]
  const stored = record.store.map(
    ({ name, version = record.version, value }): Single => ({
      type: 'SNAPSHOT',
      name,
      version,
      value,
    }),
  )
  return [...stored, ...record.expunge.map((name): Single => ({ type: 'EXPUNGE', name }))]
}

/**
 * The content of a position. A replaced writer may have begun to write after the end that its successor found,
 * and the next election may choose that entry after all, behind entries of the successor. No client got a
 * confirmation for it, and its base is obsolete: an entry with a lower epoch than an earlier one is void.
 */
const Entry = Type.Object({
  epoch: Type.Integer({ minimum: 1 }),
  record: Record,
  ms: Type.Optional(Type.Number()),
})
export interface Entry {
  readonly epoch: number
  readonly record: Record
  /** When it was written. Absent in logs of formats before 8. */
  readonly ms?: number
}

const check = checker('entry', Entry)

export function encodeRecord(epoch: number, record: Record, ms?: number): Uint8Array {
  const entry: Entry = ms === undefined ? { epoch, record } : { epoch, record, ms }
  return pack(entry)
}

/** The error is a sentence. */
export function decodeRecord(data: Uint8Array): Result<Entry> {
  try {
    const entry = unpack(data) as { record?: { type?: unknown; name?: unknown } }
    // Such a writer also took any name. The prefix keeps 5 from replacing '5'.
    if (entry.record && entry.record.type !== 'BATCH' && typeof entry.record.name !== 'string')
      entry.record.name = `invalid-name/${encodeText(entry.record.name)}`
    const problem = check(entry)
    return problem === undefined ? ok(entry as Entry) : err(problem)
  } catch (error) {
    return err(`it cannot be read: ${(error as Error).message}`)
  }
}

/** The single range in which two values differ, from the first differing byte to the last. */
export function difference(before: Uint8Array, after: Uint8Array): Splice {
  const shorter = Math.min(before.length, after.length)
  let at = 0
  while (at < shorter && before[at] === after[at]) at++
  let same = 0
  while (
    same < shorter - at &&
    before[before.length - 1 - same] === after[after.length - 1 - same]
  ) {
    same++
  }
  const insert = after.slice(at, after.length - same)
  return { at, remove: before.length - same - at, insert }
}

/** Undefined if the splice does not fit the value. */
export function applySplice(value: Stored, { at, remove, insert }: Splice): Stored | undefined {
  const rest = at + remove
  if (rest > value.length) return undefined
  if (!(value instanceof Uint8Array && insert instanceof Uint8Array)) {
    const before = typeof value === 'string' ? value.split('') : Array.from(value)
    const items = [...before.slice(0, at), ...insert, ...before.slice(rest)]
    if (typeof insert === 'string') return items.join('')
    return insert instanceof Uint8Array ? Uint8Array.from(items as number[]) : items
  }
  const result = new Uint8Array(at + insert.length + value.length - rest)
  result.set(value.subarray(0, at))
  result.set(insert, at)
  result.set(value.subarray(rest), at + insert.length)
  return result
}
