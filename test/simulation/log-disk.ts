/** Reads what the disk of a replica holds (actors/log/replica/records.ts), as far as it is intact. */
import { recordKey, type StoredRecord } from '../../actors/log/replica/records.ts'
import { unpack } from '../../protocol/encoding/codec.ts'
import type { Ensemble, Generations, Status, Votes } from '../../protocol/log/index.ts'
import { stripChecksum } from '../../src/adapters/storage/checksummed-store.ts'

export type Contents = ReadonlyMap<string, Uint8Array>

export interface StoredMetadata {
  readonly status: Status
  readonly promised: number
  readonly generations: Generations
  readonly votes: Votes
  readonly ensemble?: Ensemble
}
interface StoredProgress {
  readonly begin: number
  readonly learned: ReadonlyArray<readonly [from: number, to: number]>
}

export function readMetadata(contents: Contents): StoredMetadata | undefined {
  return read('metadata', contents)
}

export function readProgress(contents: Contents): StoredProgress {
  return read<StoredProgress>('progress', contents) ?? { begin: 0, learned: [] }
}

export function readRecord(contents: Contents, position: number): StoredRecord | undefined {
  return read(recordKey(position), contents)
}

function read<T>(key: string, contents: Contents): T | undefined {
  const value = contents.get(key)
  const content = value && stripChecksum(key, value)
  return content && (unpack(content) as T)
}
