/** The rows of a day as bytes. A new leader loads a year of them without decoding any. */
import { pack, unpack } from '../../protocol/encoding/codec.ts'
import { UsageRow } from '../../protocol/master/usage.ts'
import { checker } from '../../protocol/schemas/message.ts'

/** Part of the stored format: add only at the end. */
const columns = [
  ...['role', 'owner', 'user', 'kind', 'job'],
  ...['tasks', 'cpu_secs', 'cpu_used_secs', 'mem_mb_secs', 'gpu_secs'],
] as ReadonlyArray<keyof UsageRow>

const check = checker('row', UsageRow)

export function encodeRows(rows: Iterable<UsageRow>): Uint8Array {
  // A copy: the encoder returns a view into a larger buffer.
  return new Uint8Array(pack([...rows].map((row) => columns.map((name) => row[name]))))
}

/** Leaves out rows that this release cannot read, because they must not stop a master. */
export function decodeRows(bytes: Uint8Array | undefined): UsageRow[] {
  if (bytes === undefined) return []
  return (unpack(bytes) as unknown[][])
    .map((values) => Object.fromEntries(columns.map((name, index) => [name, values[index]])))
    .filter((row): row is UsageRow => check(row) === undefined)
}
