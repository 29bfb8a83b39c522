/**
 * Variables in the log. A change is written either as the whole value (SNAPSHOT) or as its
 * difference to the previous one (DIFF), so that small changes of a large value do not fill the
 * log.
 */
import Type, { type Static } from 'typebox'
import { pack, unpack } from './codec.ts'
import { checker } from './message.ts'
import { err, ok, type Result } from './result.ts'
import { Bytes } from './schema.ts'

const size = Type.Integer({ minimum: 0 })

/** Keeps `at` bytes, replaces the next `remove` bytes with `insert`, and keeps the rest. */
const Splice = Type.Object({ at: size, remove: size, insert: Bytes })
export type Splice = Static<typeof Splice>

const Record = Type.Union([
  Type.Object({
    type: Type.Literal('SNAPSHOT'),
    name: Type.String(),
    version: Type.String(),
    value: Bytes,
  }),
  Type.Object({
    type: Type.Literal('DIFF'),
    name: Type.String(),
    version: Type.String(),
    splice: Splice,
  }),
  Type.Object({ type: Type.Literal('EXPUNGE'), name: Type.String() }),
])
export type Record = Static<typeof Record>

/**
 * The content of a position. A replaced writer may have begun to write after the end that its successor found,
 * and the next election may choose that entry after all, behind entries of the successor. No client got a
 * confirmation for it, and its base is obsolete: an entry with a lower epoch than an earlier one is void.
 */
const Entry = Type.Object({ epoch: Type.Integer({ minimum: 1 }), record: Record })
export type Entry = Static<typeof Entry>

const check = checker('entry', Entry)

export function encodeRecord(epoch: number, record: Record): Uint8Array {
  return pack({ epoch, record } satisfies Entry)
}

/** The error is a sentence. */
export function decodeRecord(data: Uint8Array): Result<Entry> {
  try {
    const entry = unpack(data)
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
export function applySplice(
  value: Uint8Array,
  { at, remove, insert }: Splice,
): Uint8Array | undefined {
  const rest = at + remove
  if (rest > value.length) return undefined
  const result = new Uint8Array(at + insert.length + value.length - rest)
  result.set(value.subarray(0, at))
  result.set(insert, at)
  result.set(value.subarray(rest), at + insert.length)
  return result
}
