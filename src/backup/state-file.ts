/**
 * The file of `meseta store save`:
 *
 *     the line "meseta-state VERSION COUNT"
 *     for each variable: the sizes of its name (2 bytes) and value (4 bytes), big-endian; the name; the value
 *     the SHA-256 of all that
 *
 * The first variable may be `@saved-from`, with the origin as JSON. It is a variable, and not a
 * field of the first line, so that earlier releases still read the file.
 */
import { createHash } from 'node:crypto'
import { fstatSync, readSync } from 'node:fs'
import { VALUE_BYTES_MAX } from '../../protocol/state/index.ts'
import { usage } from '../base/command-error.ts'
import { parseJson } from './storage/reading.ts'

const formatVersion = 1
const sizesBytes = 6
const originName = '@saved-from'

export interface Origin {
  /** The full name. */
  readonly service: string
  /** ISO 8601. */
  readonly saved: string
}

export interface NamedValue {
  readonly name: string
  readonly value: Uint8Array
}

/** Yields the bytes of the file. Each page has the count of all variables. */
export async function* encodeState(
  pages: AsyncIterable<{ readonly count: number; readonly variables: readonly NamedValue[] }>,
  origin?: Origin,
): AsyncGenerator<Uint8Array> {
  const hash = createHash('sha256')
  const leading = origin ? [{ name: originName, value: Buffer.from(JSON.stringify(origin)) }] : []
  let isFirst = true
  for await (const { count, variables } of pages) {
    const parts: Uint8Array[] = []
    if (isFirst)
      parts.push(Buffer.from(`meseta-state ${formatVersion} ${count + leading.length}\n`))
    for (const { name, value } of isFirst ? [...leading, ...variables] : variables) {
      const sizes = Buffer.alloc(sizesBytes)
      sizes.writeUInt16BE(Buffer.byteLength(name))
      sizes.writeUInt32BE(value.length, 2)
      parts.push(sizes, Buffer.from(name), value)
    }
    isFirst = false
    const bytes = Buffer.concat(parts)
    hash.update(bytes)
    yield bytes
  }
  yield hash.digest()
}

/**
 * Reads an open file from its start. Only the end tells that the file is whole.
 * @throws CommandError USAGE
 */
export function* decodeState(descriptor: number, path: string): Generator<NamedValue> {
  for (const entry of entriesOf(descriptor, path)) if (entry.name !== originName) yield entry
}

/**
 * Undefined for a file of a folder, or of an earlier release.
 * @throws CommandError USAGE
 */
export function originOfState(descriptor: number, path: string): Origin | undefined {
  const [first] = entriesOf(descriptor, path)
  if (first?.name !== originName) return undefined
  const { service, saved } = (parseJson(String(first.value)) ?? {}) as Partial<Origin>
  return typeof service === 'string' && typeof saved === 'string' ? { service, saved } : undefined
}

function* entriesOf(descriptor: number, path: string): Generator<NamedValue> {
  const invalid = (problem: string, next = 'Use another copy of the file.') =>
    usage(`${path} ${problem}`, next)
  const hash = createHash('sha256')
  let position = 0
  const read = (length: number) => {
    const bytes = Buffer.allocUnsafe(length)
    if (readSync(descriptor, bytes, 0, length, position) < length) throw invalid('is cut short')
    position += length
    hash.update(bytes)
    return bytes
  }
  const start = Buffer.alloc(64)
  readSync(descriptor, start, 0, start.length, 0)
  const [line, version, count] = /^meseta-state (\d+) (\d+)\n/.exec(start.toString('latin1')) ?? []
  if (line === undefined)
    throw invalid('is not a saved state', 'Give a file that "meseta store save" has written.')
  if (Number(version) !== formatVersion)
    throw invalid(`has format ${version}`, 'Restore it with the release that saved it.')
  read(line.length)
  for (let left = Number(count); left > 0; left--) {
    const sizes = read(sizesBytes)
    const nameBytes = sizes.readUInt16BE()
    const valueBytes = sizes.readUInt32BE(2)
    if (valueBytes > VALUE_BYTES_MAX) throw invalid('is damaged')
    const both = read(nameBytes + valueBytes)
    yield { name: both.toString('utf8', 0, nameBytes), value: both.subarray(nameBytes) }
  }
  const digest = hash.copy().digest()
  if (!digest.equals(read(digest.length)) || position !== fstatSync(descriptor).size)
    throw invalid('is damaged')
}
