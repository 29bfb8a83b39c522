/** The digests by which the scheduler and agents compare their tables of names (protocol/network/names.ts). */
import { hash } from 'node:crypto'
import { keyOfEntry, NAME_BUCKETS, type NameEntry } from '../../protocol/network/names.ts'

export function digestOf(value: object): bigint {
  return BigInt(`0x${hash('sha256', JSON.stringify(value)).slice(0, 16)}`)
}

/** By FNV-1a, over UTF-16 code units. */
export function bucketOf(key: string): number {
  let state = 0x811c9dc5
  for (let at = 0; at < key.length; at++) state = Math.imul(state ^ key.charCodeAt(at), 0x01000193)
  return (state >>> 0) % NAME_BUCKETS
}

/** Adds the digest of an entry to its bucket's digest, or takes it out again. */
export function toggleDigest(buckets: Uint32Array, key: string, digest: bigint): void {
  buckets[bucketOf(key)]! ^= Number(BigInt.asUintN(32, digest))
}

export function bucketDigests(entries: Iterable<NameEntry>): number[] {
  const buckets = new Uint32Array(NAME_BUCKETS)
  for (const entry of entries) toggleDigest(buckets, keyOfEntry(entry), digestOf(entry))
  return [...buckets]
}
