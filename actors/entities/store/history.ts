/**
 * The history of an entity: one *entry* for each of its last turns.
 *
 * The history is part of the entity's record. So it is committed, saved and removed with the
 * record, and needs no variable of its own that a full replicated state could refuse.
 *
 * The entries stay encoded, oldest first. Each is a length of two bytes, followed by a list in
 * MessagePack. So a turn appends bytes, and need not decode and encode all earlier entries.
 *
 * A *stamp* is the time of an entry in microseconds, and rises with each entry. A *cursor* is a
 * stamp in base 36, with which a reader asks for the later entries. A *gap* is a time in which
 * the record was written in format 8 or lower, which adds no entries.
 */
import { pack, unpack } from '../../../protocol/encoding/codec.ts'
import type { EntityHistory, HistoryEntry } from '../../../protocol/entities/history.ts'
import { historyCauses } from '../../../protocol/entities/history.ts'
import { defined } from '../../../src/base/defined.ts'
import { decodeData } from './data.ts'
import { addressOf, type StoredHistory } from './record.ts'

/** The limit is low because each commit of the entity writes the whole history again. */
export const HISTORY_BYTES_MAX = 64 * 1024
const LENGTH_BYTES = 2
const ENTRY_BYTES_MAX = HISTORY_BYTES_MAX - LENGTH_BYTES

/** The fields that only some entries have. */
export interface Details {
  /**
   * The state before the turn. Absent if the state has not changed. Null if the entity did not
   * exist.
   */
  before?: unknown
  /** The name of the entity that has sent the message, as `LABEL/ID`. */
  from?: string | undefined
  /** The request's idempotency key. */
  key?: string | undefined
  /**
   * The messages that the turn has sent. `to` is the name of an entity, or a pid if `isPid` is set.
   */
  sent?: Array<readonly [event: string, to: string, isPid?: true]>
  /** The number of sent messages, if `sent` lists only the first ones. */
  sent_count?: number
  outcome?: HistoryEntry['outcome']
  error?: string | undefined
  /** How often this work has failed, and when the first of those failures happened. */
  failures?: number
  first_ms?: number | undefined
  /**
   * Identifies the timer, message or promise that has failed. Only the entries of failures have
   * this.
   */
  work?: number
  /** The id of the run of a job that was submitted, or has ended. */
  job_run?: string
  body?: Uint8Array
  /** The size of a body that was too large to keep. */
  body_bytes?: number
  /** Turns may be missing before this entry. */
  follows_gap?: boolean
}

/**
 * One turn. `cause` is an index into `historyCauses`. `after` is the machine's state after the
 * turn, as XState's state value, or null for a type without a machine.
 */
export type Entry = [stamp: number, cause: number, event: string, after: unknown, details?: Details]

/** @param dropped the stamp of the last turn that the history lacks, or 0 for a new entity */
export function emptyHistory(dropped: number): StoredHistory {
  return { entries: new Uint8Array(), length: 0, dropped }
}

/**
 * Returns the history with one more entry. The oldest entries are dropped until at most `lengthMax`
 * entries and 64 KiB remain. For example, with `lengthMax` 100 and entries of 2 KiB, about 32
 * entries stay. An entry that alone exceeds 64 KiB empties the history.
 */
export function appended(history: StoredHistory, entry: Entry, lengthMax: number): StoredHistory {
  // The mark of a gap moves from the end of the history to the first entry after the gap.
  if (history.has_gap) entry[4] = { ...entry[4], follows_gap: true }
  const added = pack(entry)
  if (added.length > ENTRY_BYTES_MAX) return emptyHistory(entry[0])
  const { entries } = history
  const roomBytes = ENTRY_BYTES_MAX - added.length
  let { length, dropped } = history
  // `start` becomes the offset of the first kept entry, and `last` that of the last dropped entry.
  let start = 0
  let last = -1
  while (start < entries.length && (length >= lengthMax || entries.length - start > roomBytes)) {
    last = start
    start = endOf(entries, start)
    length--
  }
  if (last >= 0) dropped = Math.max(dropped, entryAt(entries, last)[0])
  const keptBytes = entries.length - start
  const bytes = Buffer.allocUnsafe(keptBytes + LENGTH_BYTES + added.length)
  bytes.set(entries.subarray(start))
  bytes.writeUInt16BE(added.length, keptBytes)
  bytes.set(added, keptBytes + LENGTH_BYTES)
  return { entries: bytes, length: length + 1, dropped }
}

/**
 * Returns the history with the entry of a failure. Two rules keep failures from pushing out the
 * other turns:
 * - The entry replaces the previous failure of the same work, and continues its count. A timer that
 *   has failed 30 times has one entry, with `failures: 30` and the time of the first failure.
 * - If the history is full and at least half of its entries are failures, the entry replaces the
 *   oldest failure. With `lengthMax` 50 and 600 failing messages, 25 entries of a full history
 *   still show what the entity did before.
 */
export function withFailure(
  history: StoredHistory,
  entry: Entry,
  lengthMax: number,
): StoredHistory {
  const details = entry[4]!
  const failures = [...entriesOf(history)].filter(({ entry }) => entry[4]?.work !== undefined)
  const former = failures.find(({ entry }) => entry[4]!.work === details.work)
  if (former !== undefined) {
    const { failures: count = 0, first_ms: knownMs } = former.entry[4]!
    // If an even earlier entry has left the history, the time of the first failure is not known.
    const first_ms = details.first_ms ?? knownMs ?? (count === 1 ? timeOf(former.entry) : undefined)
    entry[4] = { ...details, failures: Math.max(details.failures ?? 0, count + 1), first_ms }
  }
  const isCrowded = history.length >= lengthMax && 2 * failures.length >= lengthMax
  const leaving = former ?? (isCrowded ? failures[0] : undefined)
  if (leaving === undefined) return appended(history, entry, lengthMax)
  const { entries, length } = history
  const rest = Buffer.concat([entries.subarray(0, leaving.start), entries.subarray(leaving.end)])
  // If the removed entry marked a gap, the new entry takes over that mark.
  const has_gap = history.has_gap || leaving.entry[4]!.follows_gap === true
  return appended({ ...history, entries: rest, length: length - 1, has_gap }, entry, lengthMax)
}

/** The stamp that a cursor stands for. Undefined if the text is not a cursor. */
export function parseHistoryCursor(text: string): number | undefined {
  return /^[0-9a-z]{11}$/.test(text) ? Number.parseInt(text, 36) : undefined
}

/** All cursors have the same length, so that a mistyped one is refused. */
function cursorOf(stamp: number): string {
  return stamp.toString(36).padStart(11, '0')
}

/**
 * The entries after a cursor, as users see them. `has_missed` says that some turn after the cursor
 * was dropped: a reader at stamp 100 has missed turns if `dropped` is 150. Without new entries, the
 * returned cursor moves up to `dropped`, so the reader is told only once.
 * @param after the stamp of the cursor
 */
export function readHistory(history: StoredHistory, after = 0): EntityHistory {
  const later = [...entriesOf(history)].flatMap(({ entry }) => (entry[0] > after ? [entry] : []))
  // A cursor from before the creation belongs to a former entity with this id, which was removed.
  const isReplaced = after > 0 && later[0]?.[4]?.before === null
  const entries = later.map(shown)
  return {
    entries,
    cursor: entries.at(-1)?.cursor ?? cursorOf(Math.max(after, history.dropped)),
    has_missed: history.dropped > after || isReplaced,
    ...(history.has_gap && { ends_with_gap: true }),
  }
}

function shown(entry: Entry): HistoryEntry {
  const [stamp, cause, event, after, details = {}] = entry
  const { before = after, from, sent = [], body, work, ...others } = details
  return defined({
    cursor: cursorOf(stamp),
    time_ms: timeOf(entry),
    cause: historyCauses[cause]!,
    event,
    from: from === undefined ? undefined : addressOf(from),
    before: innermostOf(before),
    after: innermostOf(after),
    sent: sent.map(([event, to, isPid]) => ({ event, to: isPid ? to : addressOf(to) })),
    ...others,
    body: body && decodeData(body),
  })
}

/**
 * The paths of the innermost active states in a state value. For example, `{ open: { payment:
 * 'due', parcel: 'packed' } }` gives `open.payment.due` and `open.parcel.packed`.
 */
function innermostOf(value: unknown): string[] {
  if (typeof value === 'string') return [value]
  return Object.entries(value ?? {}).flatMap(([key, inner]) => {
    const paths = innermostOf(inner)
    return paths.length === 0 ? key : paths.map((path) => `${key}.${path}`)
  })
}

function* entriesOf({ entries }: StoredHistory) {
  for (let start = 0; start < entries.length; start = endOf(entries, start))
    yield { entry: entryAt(entries, start), start, end: endOf(entries, start) }
}

function entryAt(entries: Uint8Array, start: number): Entry {
  const entry = unpack(entries.subarray(start + LENGTH_BYTES, endOf(entries, start)))
  if (Array.isArray(entry) && typeof entry[0] === 'number') return entry as Entry
  throw new Error('its history is damaged')
}

/** The offset after the entry that begins at `start`. */
function endOf(entries: Uint8Array, start: number): number {
  return start + LENGTH_BYTES + ((entries[start]! << 8) | entries[start + 1]!)
}

/** The time of an entry in milliseconds. */
function timeOf([stamp]: Entry): number {
  return Math.floor(stamp / 1000)
}
