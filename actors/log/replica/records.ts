/**
 * The records that a replica keeps on disk, and how they are read back.
 *
 *     metadata      {node, status, promised, generations, votes, ensemble?, ballot?}
 *     progress      {begin, learned: [[from, to], ...]}
 *     a/<position>  {promised, performed?, body?, learned?}
 *
 * The store has checksums, which reveal records that were changed, truncated, moved or replaced. A replica that
 * finds one cannot trust its votes: it becomes CORRUPT, and does not vote until the other replicas have
 * refilled it.
 */
import { unpack } from '../../../protocol/encoding/codec.ts'
import type {
  Ballot,
  Body,
  Ensemble,
  Generations,
  Status,
  Votes,
} from '../../../protocol/log/index.ts'
import { err, ok, type Result } from '../../../protocol/result.ts'
import {
  type ChecksummedStore,
  PackedPut,
} from '../../../src/adapters/storage/checksummed-store.ts'
import type { Store, StoreOperation } from '../../../src/runtime/index.ts'
import { Intervals, type Range } from './intervals.ts'
import { emptyReplica, type OpenRecord, type Replica } from './replica.ts'

interface Metadata {
  /** The replica that the disk belongs to, because another one's votes must not be used. */
  readonly node: string
  /** Never RETURNING: a voter keeps its vote until another replica contradicts it. */
  readonly status: Status
  readonly promised: number
  readonly generations: Generations
  readonly votes: Votes
  readonly ensemble?: Ensemble
  readonly ballot?: Ballot
}

interface Progress {
  readonly begin: number
  readonly learned: readonly Range[]
}

export interface StoredRecord extends OpenRecord {
  readonly learned?: boolean
}

const METADATA = 'metadata'
const PROGRESS = 'progress'
const PREFIX = 'a/'
/** Sorts after all records. */
const RECORDS_END = 'a0'
/** Number of records read at a time while a store is scanned. */
const SCAN_CHUNK = 512
/** Digits of the largest safe integer. */
const POSITION_DIGITS = 16

export function recordKey(position: number): string {
  return PREFIX + String(position).padStart(POSITION_DIGITS, '0')
}

/** The position that belongs to a key; undefined for other keys. */
export function positionOf(key: string): number | undefined {
  return key.startsWith(PREFIX) ? Number(key.slice(PREFIX.length)) : undefined
}

/** Removes and returns the operations that make the replica's changes durable, in order. */
export function takeOperations(replica: Replica): StoreOperation[] {
  const operations: StoreOperation[] = []
  let metadata = false
  let progress = replica.unmarked
  for (const change of replica.changes) {
    switch (change.type) {
      case 'METADATA':
        metadata = true
        break
      case 'PROGRESS':
        progress = true
        break
      case 'RECORD':
        operations.push(put(recordKey(change.position), change.record))
        break
      case 'LEARNED': {
        const record: StoredRecord = { promised: 0, body: change.entry.body, learned: true }
        operations.push(put(recordKey(change.entry.position), record))
        break
      }
    }
  }
  replica.changes = []
  replica.unmarked = false
  const { node, promised, generations, votes, ensemble, ballot, begin, learned } = replica
  if (metadata) {
    const status = replica.status === 'RETURNING' ? 'VOTING' : replica.status
    const members = { ...(ensemble && { ensemble }), ...(ballot && { ballot }) }
    const stored: Metadata = { node, status, promised, generations, votes, ...members }
    operations.push(put(METADATA, stored))
  }
  if (progress)
    operations.push(put(PROGRESS, { begin, learned: learned.ranges } satisfies Progress))
  return operations
}

/** The operations that mark a store as corrupt. */
export function corruptMarker(node: string, ensemble?: Ensemble): StoreOperation {
  const metadata: Metadata = { node, status: 'CORRUPT', promised: 0, generations: {}, votes: {} }
  return put(METADATA, { ...metadata, ...(ensemble && { ensemble }) })
}

/** Deletes the records of [from, to). */
export function removal(from: number, to: number): StoreOperation[] {
  const operations: StoreOperation[] = []
  for (let position = from; position < to; position++) {
    operations.push({ type: 'delete', key: recordKey(position) })
  }
  return operations
}

/** Has the store free the space of the deleted records, which are those before `first`. */
export function reclaimBefore(store: ChecksummedStore, first: number): void {
  if (first > 0) store.reclaim(PREFIX, recordKey(first))
}

/** The body in the stored record of a learned position. The error is a sentence. */
export function decodeBody(position: number, value: Uint8Array | undefined): Result<Body> {
  if (value === undefined) return err(`${recordKey(position)} is missing`)
  const { body } = unpack(value) as StoredRecord
  return body === undefined ? err(`${recordKey(position)} holds no body`) : ok(body)
}

/** A learned body. @throws DiskError */
export async function readBody(store: Store, position: number): Promise<Result<Body>> {
  return decodeBody(position, await store.get(recordKey(position)))
}

export interface Loaded {
  readonly replica: Replica
  /** Lowest position that may have a record. */
  readonly first: number
}

/** The node whose replica a store belongs to, and its ensemble, if recorded. @throws DiskError */
export function identityOf(store: Store): Promise<Pick<Metadata, 'node' | 'ensemble'> | undefined> {
  return read<Metadata>(store, METADATA)
}

/**
 * Reads a whole store in chunks. The error is a sentence: the data differs from what was written.
 * @throws DiskError if it cannot be read, or differs from what was written
 */
export async function load(
  store: Pick<ChecksummedStore, 'get' | 'range' | 'verify'>,
  node: string,
): Promise<Result<Loaded>> {
  const metadata = await read<Metadata>(store, METADATA)
  const replica = emptyReplica(node)
  Object.assign(replica, metadata)
  const progress = await read<Progress>(store, PROGRESS)
  const marked = new Intervals(progress?.learned)
  replica.begin = progress?.begin ?? 0
  replica.end = Math.max(0, replica.begin - 1)
  let first = replica.begin
  let records = 0
  for await (const chunk of scan(store)) {
    for (const [key, value] of chunk) {
      const position = Number(key.slice(PREFIX.length))
      records++
      first = Math.min(first, position)
      if (position >= replica.begin)
        takeIn(replica, position, unpack(value) as StoredRecord, marked)
    }
  }
  if (metadata === undefined && (progress !== undefined || records > 0)) {
    return err(`${METADATA} is missing`)
  }
  await store.verify()
  for (const [from, to] of marked.ranges) {
    const [gap] = replica.learned.gaps(Math.max(from, replica.begin), to)
    if (gap !== undefined) return err(`${recordKey(gap[0])} is missing`)
  }
  return ok({ replica, first })
}

function takeIn(
  replica: Replica,
  position: number,
  { learned, ...record }: StoredRecord,
  marked: Intervals,
): void {
  replica.end = Math.max(replica.end, position)
  if (learned === true || marked.has(position)) {
    replica.learned.add(position)
    return
  }
  replica.open.set(position, record)
  if (record.body?.type === 'APPEND') replica.openBytes += record.body.data.length + 32
}

async function* scan(
  store: Pick<Store, 'range'>,
): AsyncGenerator<ReadonlyArray<readonly [string, Uint8Array]>> {
  for (let next = PREFIX; ;) {
    const chunk = await store.range(next, RECORDS_END, SCAN_CHUNK)
    yield chunk
    const last = chunk.at(-1)
    if (last === undefined || chunk.length < SCAN_CHUNK) return
    // The smallest key after the last one.
    next = `${last[0]}\0`
  }
}

function put(key: string, content: unknown): StoreOperation {
  return new PackedPut(key, content)
}

async function read<Content>(store: Pick<Store, 'get'>, key: string): Promise<Content | undefined> {
  const value = await store.get(key)
  return value && (unpack(value) as Content)
}
