/** The streams of statuses as data: stored statuses, those in flight, and the effect of an acknowledgement. */
import { pack, unpack } from '../../protocol/encoding/codec.ts'
import { isTerminal, type TaskStatus } from '../../protocol/v1/status.ts'
import { hex } from '../../src/base/uuid.ts'
import type { StoreOperation } from '../../src/runtime/index.ts'

export interface Stream {
  readonly framework: string
  readonly task: string
  /** Every uuid ever received, in hex: a repeated one is answered and otherwise ignored. */
  readonly received: Set<string>
  /** Stored but not acknowledged, oldest first. Only the first is in flight. */
  readonly pending: Entry[]
  /** Number of the next entry. */
  next: number
  /** How long to wait before the status in flight is sent again, ms. Each stream has its own. */
  intervalMs: number
  /** The acknowledgement of the first status is being written. */
  acknowledging: boolean
}

/** One stored status. */
export interface Entry {
  readonly number: number
  readonly status: TaskStatus
}

/** Value of a stored entry. */
interface StoredEntry {
  readonly status: TaskStatus
  readonly acknowledged: boolean
}

const prefix = 'stream/'
/** The first key after all keys with `prefix`: `0` follows `/`. */
export const range = { from: prefix, to: 'stream0' } as const

export function streamKey(framework: string, task: string): string {
  return `${framework}/${task}`
}

/** Ids contain no `/` (protocol/v1/ids.ts), so keys of different tasks never collide. */
function entryKey(stream: Stream, number: number): string {
  return `${prefix}${stream.framework}/${stream.task}/${String(number).padStart(8, '0')}`
}

export function newStream(framework: string, task: string): Stream {
  return {
    framework,
    task,
    received: new Set(),
    pending: [],
    next: 0,
    intervalMs: 0,
    acknowledging: false,
  }
}

/** Adds a new status. Returns its entry and the operations that make it durable. */
export function append(
  stream: Stream,
  status: TaskStatus,
): { readonly entry: Entry; readonly operation: StoreOperation } {
  const entry = { number: stream.next++, status }
  stream.received.add(hex(uuidOf(status)))
  return { entry, operation: put(stream, entry, false) }
}

/** The status in flight, if it has this uuid and no acknowledgement yet. */
export function acknowledgedBy(stream: Stream, uuid: Uint8Array): Entry | undefined {
  const first = stream.acknowledging ? undefined : stream.pending[0]
  return first && hex(uuidOf(first.status)) === hex(uuid) ? first : undefined
}

/**
 * The operations that make an acknowledgement durable. For the terminal status they remove the
 * stream.
 */
export function acknowledgement(stream: Stream, entry: Entry): StoreOperation[] {
  if (isTerminal(entry.status.state)) return removal(stream)
  return [put(stream, entry, true)]
}

/** The operations that remove a stream from the disk. */
export function removal(stream: Stream): StoreOperation[] {
  return Array.from({ length: stream.next }, (_, number) => ({
    type: 'delete',
    key: entryKey(stream, number),
  }))
}

export interface RecoveredStream {
  readonly stream: Stream
  /** Oldest first, including the acknowledged ones. */
  readonly statuses: TaskStatus[]
}

/** The streams on disk. */
export function recover(
  entries: ReadonlyArray<readonly [string, Uint8Array]>,
): Map<string, RecoveredStream> {
  const streams = new Map<string, RecoveredStream>()
  for (const [key, value] of entries) {
    const [, framework = '', task = '', number = ''] = key.split('/')
    const id = streamKey(framework, task)
    let found = streams.get(id)
    if (found === undefined) {
      found = { stream: newStream(framework, task), statuses: [] }
      streams.set(id, found)
    }
    const { status, acknowledged } = unpack(value) as StoredEntry
    found.statuses.push(status)
    found.stream.received.add(hex(uuidOf(status)))
    found.stream.next = Number(number) + 1
    if (!acknowledged) found.stream.pending.push({ number: Number(number), status })
  }
  return streams
}

export function uuidOf(status: TaskStatus): Uint8Array {
  if (status.uuid === undefined)
    throw new Error('the update streams received a status without a uuid')
  return status.uuid
}

function put(stream: Stream, { number, status }: Entry, acknowledged: boolean): StoreOperation {
  const value: StoredEntry = { status, acknowledged }
  return { type: 'put', key: entryKey(stream, number), value: pack(value) }
}
