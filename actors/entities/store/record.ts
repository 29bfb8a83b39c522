/**
 * The *record* of an entity, which is its main stored value, and the names of its other variables.
 *
 * A *variable* is a named value with a version, in the service's replicated state. Each commit of
 * an entity expects the version of the entity's record. So if two nodes have loaded the same
 * entity, only one of them can commit, and that commit changes all of these together:
 *
 *     @entity/LABEL/ID              the record
 *     @keys/LABEL/LENGTH:ID/NUMBER  a page of the keys that no longer fit into the record
 *     @due/TIME/LABEL/ID            empty; a node must wake the entity at that time
 *     @mail/LABEL/LENGTH:ID/STAMP   a message from another entity, until the receiver takes it
 *     @state/LABEL/PATH/TIME/ID     empty; the machine has been in that state since that time
 *
 * queue.ts, given-up.ts and host/updates/retiming.ts describe further variables.
 *
 * - The *label* names the entity's type. The *name* of an entity is `LABEL/ID`, as in `order/17`.
 * - A *stamp* is a time in microseconds that only rises for one entity, whatever the clocks do.
 * - A field that is called `run` holds the id of an invocation.
 *
 * A node keeps the fields that it does not know, but does not update them. So a record that was last
 * written in an earlier format may have outdated fields of a later one.
 */
import { crc32 } from 'node:zlib'
import Type, { type Static, type TSchema } from 'typebox'
import { pack, unpack } from '../../../protocol/encoding/codec.ts'
import { type EntityAddress, OpenRequests } from '../../../protocol/entities/index.ts'
import { checker } from '../../../protocol/schemas/message.ts'
import { Bytes } from '../../../protocol/schemas/schema.ts'

export const ENTITY_PREFIX = '@entity/'
export const DUE_PREFIX = '@due/'
export const MAIL_PREFIX = '@mail/'
export const UPGRADED_PREFIX = '@upgraded/'
/** The format in which this release writes records. See docs/internals/formats.md. */
export const FORMAT = 9
/** The width of a time in a name. 16 digits hold microseconds until the year 2286. */
const DIGITS = 16

/** The last turns of the entity. history.ts has the encoding. */
const StoredHistory = Type.Object({
  entries: Bytes,
  /** The number of entries. */
  length: Type.Integer(),
  /** The stamp of the newest turn that the history no longer has. */
  dropped: Type.Number(),
  /** The record was written in format 8 or lower since the last entry, so turns may be missing. */
  has_gap: Type.Optional(Type.Boolean()),
})
export type StoredHistory = Static<typeof StoredHistory>

/**
 * An event that the entity gets at a later time: a timer of its machine, a reminder that it has set
 * for itself, or a message whose turn has thrown and is tried again.
 */
const Timer = Type.Object({
  id: Type.String(),
  /**
   * When the timer fires. An `after` that has fired keeps its timer without this field while its
   * state is active, so that an update does not set the timer again.
   */
  at_ms: Type.Optional(Type.Number()),
  /** When the timer was set. */
  set_ms: Type.Number(),
  event: Bytes,
  /**
   * For a machine's timer, the paths of the actor that has set the timer and of the actor that gets
   * the event. Without these two fields, the event is a message to the entity.
   */
  source: Type.Optional(Type.String()),
  target: Type.Optional(Type.String()),
  /** For an `after`, the path of the state that declares the `after`. */
  state: Type.Optional(Type.Array(Type.String())),
  /** The source has used this id again, so cancelling the id cancels only the newer timer. */
  is_uncancellable: Type.Optional(Type.Boolean()),
  /** How often the timer's turn has thrown, and the last error. */
  failures: Type.Optional(Type.Integer()),
  error: Type.Optional(Type.String()),
})
export type Timer = Static<typeof Timer>

/**
 * An encoded answer or refusal. Null while the entity holds the request, to answer it in a later
 * turn.
 */
const Answer = Type.Union([Bytes, Type.Null()])

/** What the entity remembers of one caller's requests. */
const CallerReceipts = Type.Object({
  id: Type.String(),
  /** The highest serial of the caller's attempts. `open` comes from that attempt. */
  serial: Type.Integer(),
  /** The numbers of the requests for which the caller still waits. */
  open: OpenRequests,
  /** The latest time at which the caller first sent one of its requests that have a receipt. */
  sent_ms: Type.Number(),
  /** The entity has taken a repeated attempt of this caller. */
  has_repeated: Type.Optional(Type.Boolean()),
  /** The receipts: each is the number of a request, with its answer. */
  answers: Type.Array(Type.Tuple([Type.Integer(), Answer])),
})
export type CallerReceipts = Static<typeof CallerReceipts>

/** An idempotency key, with the answer to the first request that had the key. */
const Key = Type.Object({
  key: Type.String(),
  /**
   * The checksum of that request's message and body. A later request with the same key and another
   * checksum is refused.
   */
  checksum: Type.Integer(),
  /** When the entity took the request. Absent in formats up to 6. */
  added_ms: Type.Optional(Type.Number()),
  /**
   * When the key expires, by the option `keysMs` of that time. A lower `keysMs` ends the key
   * sooner.
   */
  until_ms: Type.Number(),
  answer: Answer,
})
export type Key = Static<typeof Key>

/** An invocation that has failed, and that starts again after a pause unless it is given up. */
const FailingRun = Type.Object({
  run: Type.String(),
  /** The id of the invoked actor in its machine. */
  id: Type.String(),
  /** The name of its logic, if XState has made up the id. Absent in formats up to 9. */
  name: Type.Optional(Type.String()),
  failures: Type.Integer(),
  failed_ms: Type.Number(),
  /** When the pause ends. Absent in formats up to 7. */
  again_ms: Type.Optional(Type.Number()),
  error: Type.String(),
  is_given_up: Type.Boolean(),
  /** The invocation has succeeded, and the turn that took its result has thrown. */
  has_succeeded: Type.Optional(Type.Boolean()),
  /**
   * For a job: how many of its attempts have failed, and the id of the last run. `failures` also
   * counts the turns that could not take a result, and those do not use up an attempt.
   */
  failed_jobs: Type.Optional(Type.Integer()),
  job_run: Type.Optional(Type.String()),
})
export type FailingRun = Static<typeof FailingRun>

/** One attempt of an invocation of `fromJob`. jobs.ts describes its steps. */
const StoredJob = Type.Object({
  run: Type.String(),
  /** By which the scheduler knows the attempt. */
  key: Type.String(),
  /** When the key was made. */
  added_ms: Type.Number(),
  /** The id of the scheduler's run, and when the attempt began. Both are set by the submission. */
  id: Type.Optional(Type.String()),
  started_ms: Type.Optional(Type.Number()),
  /**
   * How often the run was reported as ended since it was last seen under way. An operator may retry
   * a run before its result is taken, so a flag could not tell a second end from the first.
   */
  ends: Type.Optional(Type.Integer()),
  is_over: Type.Optional(Type.Boolean()),
})
export type StoredJob = Static<typeof StoredJob>

/** The place of an invocation in the queue of a limit such as `runningMax` (queue.ts). */
const Queued = Type.Object({ run: Type.String(), pool: Type.String(), place: Type.Number() })
export type Queued = Static<typeof Queued>

const EntityRecord = Type.Object({
  /** Absent in formats up to 7. */
  format: Type.Optional(Type.Integer()),
  /** The version of the entity's type that has written the snapshot. */
  version: Type.Integer(),
  /** The entity's encoded state. Absent if the entity does not exist, but still has receipts. */
  snapshot: Type.Optional(Bytes),
  timers: Type.Array(Timer),
  /**
   * The `after` timers that newer code has computed while the entity was idle (host/updates/retiming.ts),
   * and the record's `stamp` at that time. Read this field through `plannedOf`.
   */
  planned: Type.Optional(Type.Object({ stamp: Type.Number(), timers: Type.Array(Timer) })),
  /** The ids of the entity's invocations. */
  running: Type.Array(Type.String()),
  /** The invocations in `running` that have failed. */
  failing: Type.Optional(Type.Array(FailingRun)),
  queued: Type.Optional(Type.Array(Queued)),
  /** The attempts of jobs whose keys are not released yet. */
  jobs: Type.Optional(Type.Array(StoredJob)),
  /**
   * The ids of invocations, each with the trace context of the turn that started it (traces.ts).
   */
  run_traces: Type.Optional(Type.Array(Type.Tuple([Type.String(), Type.String()]))),
  /** Messages without a caller that the present state defers. They wait for a later state. */
  deferred: Type.Array(Type.Object({ type: Type.String(), event: Bytes })),
  /** The time in the name of the entity's `@due` variable, if there is one. */
  due_ms: Type.Optional(Type.Number()),
  /** The stamp of the entity's last change, or of the last message that the entity has sent. */
  stamp: Type.Number(),
  /** The paths and times in the names of the entity's `@state` variables (state-index.ts). */
  entered: Type.Optional(Type.Array(Type.Tuple([Type.String(), Type.Number()]))),
  /**
   * When the machine entered its present states. For a type without states: when the snapshot last
   * changed.
   */
  since_ms: Type.Optional(Type.Number()),
  /** When the machine finished, if the type has `keepFinishedMs`. */
  finished_ms: Type.Optional(Type.Number()),
  /** The events that the machine has emitted recently, for watchers (recent-views.ts). */
  emitted: Type.Optional(
    Type.Object({
      /** The stamps of recent commits, each with the events of that commit. */
      batches: Type.Array(Type.Tuple([Type.Number(), Type.Array(Bytes)])),
      /** The stamp of the newest batch that was dropped. */
      dropped: Type.Number(),
    }),
  ),
  /** Some stored answers or emitted events are older than the present snapshot (old-answers.ts). */
  has_old_answers: Type.Optional(Type.Boolean()),
  callers: Type.Array(CallerReceipts),
  /**
   * Two times: the latest `sent_ms` of all callers that the entity has forgotten, and the latest
   * `sent_ms` of the forgotten callers with `has_repeated`. `Receipts.find` explains their use.
   */
  forgotten_ms: Type.Tuple([Type.Number(), Type.Number()]),
  /** The newest keys. Older keys are in pages. */
  keys: Type.Array(Key),
  /**
   * The numbers of the first page of keys and of the next new page: `[2, 5]` means pages 2, 3 and
   * 4.
   */
  pages: Type.Tuple([Type.Integer(), Type.Integer()]),
})
/** A record in memory. Its history is a field here, but is stored in `HISTORY_TIMER`. */
export type EntityRecord = Omit<Static<typeof EntityRecord>, 'snapshot' | 'due_ms' | 'since_ms'> & {
  since_ms?: number | undefined
  history?: StoredHistory | undefined
  snapshot?: Uint8Array | undefined
  due_ms?: number | undefined
}

export type Deferred = EntityRecord['deferred'][number]

/** The record of an entity of which nothing is stored. */
export function emptyRecord(version: number): EntityRecord {
  return {
    version,
    timers: [],
    running: [],
    deferred: [],
    stamp: 0,
    callers: [],
    keys: [],
    forgotten_ms: [0, 0],
    pages: [0, 0],
  }
}

/** Format 9 stores a history inside this timer, which has no `at_ms` and so never fires. */
const HISTORY_TIMER = { id: '@history', set_ms: 0, event: new Uint8Array(), source: '', target: '' }
const checkHistory = checker('history', StoredHistory)
const decodeFields = decoderOf('record', EntityRecord)

/** Encodes a record, or a page of keys. */
export function encodeStored(stored: EntityRecord | readonly Key[]): Uint8Array {
  const { history, timers } = stored as EntityRecord
  if (history === undefined) return pack(stored)
  return pack({ ...stored, history: undefined, timers: [...timers, { ...HISTORY_TIMER, history }] })
}

/**
 * Decodes a record, and moves its history from `HISTORY_TIMER` to the field `history`. A history
 * that does not fit its schema is dropped, because it must not make the entity unreadable.
 * @throws if the bytes are not a record
 */
export function decodeRecord(bytes: Uint8Array): EntityRecord {
  const record: EntityRecord = decodeFields(bytes)
  const isOlder = (record.format ?? 0) < 9
  // A writer of an earlier format keeps `since_ms` unchanged when the state changes, so the time may
  // be wrong. It also adds no entries to the history, which therefore has a gap.
  if (isOlder) delete record.since_ms
  const index = record.timers.findIndex((timer) => 'history' in timer)
  if (index < 0) return record
  const { history } = record.timers.splice(index, 1)[0] as Timer & { history: StoredHistory }
  if (checkHistory(history) === undefined)
    record.history = isOlder ? { ...history, has_gap: true } : history
  return record
}

export const decodePage = decoderOf('keys', Type.Array(Key))

/** Makes a function that decodes bytes, and throws if the value does not fit the schema. */
function decoderOf<Schema extends TSchema>(name: string, schema: Schema) {
  const check = checker(name, schema)
  return (bytes: Uint8Array): Static<Schema> => {
    const value = unpack(bytes)
    const problem = check(value)
    if (problem !== undefined) throw new Error(problem)
    return value as Static<Schema>
  }
}

/**
 * The planned timers, if the record has not changed since they were planned. A writer of format 7
 * keeps `planned`, but raises the stamp. So a plan with the stamp 500 is void in a
 * record with the stamp 900.
 */
export function plannedOf({ planned, stamp }: EntityRecord): Timer[] | undefined {
  return planned?.stamp === stamp ? planned.timers : undefined
}

/**
 * Whether the entity of this encoded record does not exist. The variable alone does not tell: a
 * removed entity keeps a record without a snapshot until its receipts expire.
 */
export function isRemoved(record: Uint8Array | undefined): boolean {
  try {
    return record === undefined || decodeRecord(record).snapshot === undefined
  } catch {
    // An entity with a damaged record counts as existing, so that `inspect` can show the damage.
    return false
  }
}

/** Why a value cannot be the id of an entity. Undefined for a valid id. */
export function idProblem(id: unknown): string | undefined {
  if (typeof id !== 'string') return `the id of an entity must be a string, not ${typeof id}`
  if (id.length === 0 || id.length > 128) return 'the id of an entity must have 1 to 128 characters'
  const isText = !/[\p{Control}\p{Surrogate}]/u.test(id)
  return isText ? undefined : 'the id of an entity must be valid Unicode without control characters'
}

export function nameOf({ entity, id }: EntityAddress): string {
  return `${entity}/${id}`
}

/** The reverse of `nameOf`. A label has no slash, so `order/a/b` has the id `a/b`. */
export function addressOf(name: string): EntityAddress {
  const slash = name.indexOf('/')
  return { entity: name.slice(0, slash), id: name.slice(slash + 1) }
}

export function pageName(address: EntityAddress, page: number): string {
  return `@keys/${folderOf(address)}${page}`
}

/**
 * The name of a `@due` variable. The time comes first, so a listing finds the earliest first.
 * @param name the name of the entity. Without it, the result is a bound for such a listing
 */
export function dueName(dueMs: number, name = ''): string {
  return `${DUE_PREFIX}${sortable(dueMs)}/${name}`
}

export function receiverOfDue(name: string): EntityAddress {
  return addressOf(name.slice(DUE_PREFIX.length + DIGITS + 1))
}

/** The prefix of all messages that wait for an entity, as in `@mail/order/2:17/`. */
export function mailboxOf(address: EntityAddress): string {
  return MAIL_PREFIX + folderOf(address)
}

/**
 * The variable of one message. The messages of one sender sort in the order of sending.
 * @param stamp from the sender's record
 * @param unique keeps apart the messages of two senders that have the same stamp
 */
export function mailName(to: EntityAddress, stamp: number, unique: string): string {
  return `${mailboxOf(to)}${sortable(stamp)}-${unique}`
}

export function receiverOfMail(name: string): EntityAddress {
  const { entity, id } = addressOf(name.slice(MAIL_PREFIX.length, name.lastIndexOf('/')))
  return { entity, id: id.slice(id.indexOf(':') + 1) }
}

/** When a message was sent: the stamp in the name of its variable, in milliseconds. */
export function sentMsOfMail(name: string): number {
  return Math.floor(Number.parseInt(name.slice(name.lastIndexOf('/') + 1), 10) / 1000)
}

/**
 * The id of 8 hexadecimal digits by which an operator picks one message of an entity.
 * @param item the name of the message's variable, or the message's item in the record
 */
export function messageIdOf(item: string | Timer | Deferred): string {
  const identity = typeof item === 'string' ? item : 'id' in item ? item.id : item.event
  return crc32(identity).toString(16).padStart(8, '0')
}

export function isSame(a: Uint8Array | undefined, b: Uint8Array | undefined): boolean {
  return a === b || (a !== undefined && b !== undefined && Buffer.compare(a, b) === 0)
}

/**
 * The part of a name that stands for one entity. The length of the id keeps prefixes apart:
 * `order/a/b/` would begin with `order/a/`, but `order/3:a/b/` does not begin with `order/1:a/`.
 */
function folderOf({ entity, id }: EntityAddress): string {
  return `${entity}/${id.length}:${id}/`
}

/** Pads a number with zeros, so that names sort by number: 900 comes before 1000. Rounds up. */
export function sortable(number: number): string {
  return String(Math.ceil(number)).padStart(DIGITS, '0')
}

/** The reason for a variable that the replicated state marks as unreadable. */
export const VALUE_IS_LOST = 'the state has lost its content'
