/**
 * The file of `meseta store save`:
 *
 *     the line "meseta-state VERSION COUNT"
 *     for each variable: the sizes of its name (2 bytes) and value (4 bytes), big-endian; the name; the value
 *     the SHA-256 of all that
 */
import { createHash } from 'node:crypto'
import { fstatSync, readSync } from 'node:fs'
import { VALUE_BYTES_MAX } from '../../protocol/state/index.ts'
import { usage } from '../base/command-error.ts'

const formatVersion = 1
const sizesBytes = 6

export interface NamedValue {
  readonly name: string
  readonly value: Uint8Array
}

/** Yields the bytes of the file. Each page has the count of all variables. */
export async function* encodeState(
  pages: AsyncIterable<{ readonly count: number; readonly variables: readonly NamedValue[] }>,
): AsyncGenerator<Uint8Array> {
  const hash = createHash('sha256')
  let isFirst = true
  for await (const { count, variables } of pages) {
    const parts: Uint8Array[] = []
    if (isFirst) parts.push(Buffer.from(`meseta-state ${formatVersion} ${count}\n`))
    isFirst = false
    for (const { name, value } of variables) {
      const sizes = Buffer.alloc(sizesBytes)
      sizes.writeUInt16BE(Buffer.byteLength(name))
      sizes.writeUInt32BE(value.length, 2)
      parts.push(sizes, Buffer.from(name), value)
    }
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
