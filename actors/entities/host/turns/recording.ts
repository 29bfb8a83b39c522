/**
 * Writes two things into an entity's record after each turn:
 * - `since_ms`, the time since which the entity is in its present state;
 * - the *history*, a list of the entity's last turns and failures, if the type has the option
 *   `history`. `historyMax` is the number of entries to keep, and 0 without the option.
 *
 * An entry is stored atomically with the turn that it describes.
 */
import { isDeepStrictEqual } from 'node:util'
import { crc32 } from 'node:zlib'
import { type HistoryEntry, historyCauses } from '../../../../protocol/entities/history.ts'
import { type MessageEvent, reasonOf } from '../../define/messages.ts'
import type { Hosted, Turn, TurnEnvironment } from '../../define/turn.ts'
import type { Change } from '../../store/change.ts'
import { decodeData, encodeData } from '../../store/data.ts'
import {
  appended,
  type Details,
  type Entry,
  emptyHistory,
  withFailure,
} from '../../store/history.ts'
import { type EntityRecord, nameOf } from '../../store/record.ts'
import { promiseEventName, timerName } from '../../xstate/chart.ts'
import type { StoredSnapshot } from '../../xstate/stored.ts'

/**
 * An entry lists this many sent messages. With this limit and the next two, one entry cannot push
 * all others out of a history, which has at most 64 KiB.
 */
const SENT_MAX = 20
/** A larger body is left out of its entry: for a body of 3,000 bytes, only that size is kept. */
const BODY_BYTES_MAX = 2 * 1024
/** The most characters of an event's name, or of an error. */
const TEXT_LENGTH_MAX = 300

/** What this file needs of an entity in memory. */
interface RecordedInstance {
  readonly name: string
  readonly type: Hosted
  readonly record: EntityRecord
  readonly env: TurnEnvironment
  nextStamp(): number
}

/** What has caused a turn, such as a request, a message, a timer or the end of a promise. */
export interface Cause {
  readonly kind: HistoryEntry['cause']
  /** The name of a message, the id of a machine's timer, or the type of a promise's event. */
  readonly event: string
  /** The name of the sender. */
  readonly from?: string | undefined
  /** The key that the caller has given, to make the request take effect only once. */
  readonly key?: string | undefined
  /** The encoded body of a request. */
  readonly body?: Uint8Array
  /** The whole encoded message from another entity. Its body is decoded only if it is kept. */
  readonly encodedMessage?: Uint8Array
  /** What a promise has rejected with. */
  readonly error?: unknown
  /** The id of the run of a job. */
  readonly job?: string | undefined
}

/** One failed attempt at a timer, a message or a promise. */
export interface Failed {
  /** Tells this timer, message or promise from others that have the same event name. */
  readonly work: string
  readonly error: string
  /** The number of failures so far, including this failure. */
  readonly failures: number
  /** The time of the first failure, if the record has it. */
  readonly firstMs?: number | undefined
  /** No further attempt follows. */
  readonly isGivenUp: boolean
}

/**
 * Updates `since_ms` and the history for a turn that has not thrown. Must be called before the
 * record takes the turn's result, because the record tells whether the entity existed before.
 *
 * For a machine with states, `since_ms` changes only with the state. If an order enters `unpaid` at
 * 12:00 and adds an item to its context at 12:05, `since_ms` stays 12:00. For a type without
 * states, every change of the data counts, which gives 12:05.
 * @param isChanged the turn has changed the entity's encoded state
 * @param hasEffect false for a turn that only reads. Such a turn gets no entry, because an entry
 *   would make every read a write
 */
export function recordTurn(
  instance: RecordedInstance,
  turn: Turn,
  cause: Cause,
  change: Change,
  { isChanged, hasEffect }: { readonly isChanged: boolean; readonly hasEffect: boolean },
): void {
  const { record, type } = instance
  const isNew = record.snapshot === undefined
  // The entity does not exist after the turn. If the turn has removed it, the history goes too.
  if (turn.snapshot === undefined) {
    if (!isNew) record.since_ms = record.history = undefined
    return
  }
  const { stateBefore: before, stateAfter: after = before } = turn
  const hasMoved = isChanged && (isNew || (before !== after && !isDeepStrictEqual(before, after)))
  const hasStates = type.machine !== undefined && type.machine.root.type !== 'atomic'
  if (hasStates ? hasMoved : isChanged) record.since_ms = Math.floor(turn.nowMs)
  if (type.historyMax === 0 || !hasEffect) return
  add(instance, change, appended, () => {
    // The operator's request says little, so the entry names the message that it has discarded.
    const discarded =
      turn.discarded instanceof Uint8Array ? causeOfStored(turn.discarded) : undefined
    const details = detailsOf(instance, discarded ?? cause)
    if (discarded !== undefined) details.outcome = 'discarded'
    if (hasMoved) details.before = isNew ? null : before
    if (turn.isDeferred) details.outcome = 'deferred'
    if (turn.mail.length + turn.sent.length > 0) Object.assign(details, sentBy(turn))
    return entryOf(instance, discarded ?? cause, after ?? stateOf(instance), details)
  })
}

/**
 * Adds a failed attempt at a timer, a message or a promise to the history. A failed request gets no
 * entry, because its caller learns of the failure. An entity that does not exist has no history.
 */
export function recordFailure(
  instance: RecordedInstance,
  cause: Cause,
  { work, error, failures, firstMs, isGivenUp }: Failed,
  change: Change,
): void {
  if (instance.type.historyMax === 0 || instance.record.snapshot === undefined) return
  add(instance, change, withFailure, () =>
    entryOf(instance, cause, stateOf(instance), {
      ...detailsOf(instance, cause),
      outcome: isGivenUp ? 'given-up' : 'failed',
      error: error.slice(0, TEXT_LENGTH_MAX),
      failures,
      first_ms: firstMs,
      work: crc32(work),
    }),
  )
}

/**
 * Adds the submission of a job to the history. It is not a turn, but it shows the run while the
 * entity waits, and after the entity has stopped the run.
 * @param name of the job's logic or `invoke`
 */
export function recordSubmission(
  instance: RecordedInstance,
  name: string,
  job: string,
  change: Change,
): void {
  if (instance.type.historyMax === 0 || instance.record.snapshot === undefined) return
  const cause: Cause = { kind: 'promise', event: `submitted: ${name}` }
  add(instance, change, appended, () =>
    entryOf(instance, cause, stateOf(instance), { job_run: job }),
  )
}

/**
 * Joins an entry to the history, and makes the commit a write. A history must never fail a turn. So
 * if the entry cannot be added, as with a damaged history, the history starts afresh.
 */
function add(
  instance: RecordedInstance,
  change: Change,
  join: typeof appended,
  entry: () => Entry,
): void {
  const { record, type } = instance
  // For an entity that existed before it had a history, the history begins at its last write.
  const history = record.history ?? emptyHistory(record.snapshot ? record.stamp : 0)
  change.isWrite = true
  try {
    record.history = join(history, entry(), type.historyMax)
  } catch (error) {
    record.history = emptyHistory(instance.nextStamp())
    instance.env.cx.log('warn', `${instance.name} has lost its history: ${reasonOf(error)}`)
  }
}

/** Builds the compact stored form of an entry: `[stamp, cause, event, state, details?]`. */
function entryOf(
  instance: RecordedInstance,
  cause: Cause,
  state: unknown,
  details: Details,
): Entry {
  const event = eventNameOf(instance, cause).slice(0, TEXT_LENGTH_MAX)
  const entry: Entry = [instance.nextStamp(), historyCauses.indexOf(cause.kind), event, state]
  if (Object.keys(details).length > 0) entry[4] = details
  return entry
}

/** The event's name for people: XState's internal names of timers and promises are translated. */
export function eventNameOf(
  { type: { machine } }: RecordedInstance,
  { kind, event }: Cause,
): string {
  if (machine === undefined) return event
  if (kind === 'timer') return timerName(event, machine)
  return kind === 'promise' ? promiseEventName(event, machine) : event
}

/**
 * Returns the sender, the key and the error of a cause. Bodies may hold private data, so a body is
 * added only if `historyBodies` is true or names the event.
 */
function detailsOf({ type }: RecordedInstance, cause: Cause): Details {
  const { event, from, key, error, encodedMessage, job } = cause
  const details: Details = {}
  if (job !== undefined) details.job_run = job
  if (from) details.from = from
  if (key !== undefined) details.key = key
  if (error !== undefined) details.error = reasonOf(error).slice(0, TEXT_LENGTH_MAX)
  if (type.historyBodies !== true && !type.historyBodies.has(event)) return details
  const body = encodedMessage
    ? encodeData((decodeData(encodedMessage) as { body: unknown }).body)
    : cause.body
  if (body !== undefined && body.length > BODY_BYTES_MAX) details.body_bytes = body.length
  else if (body !== undefined) details.body = body
  return details
}

/**
 * Lists what a turn has sent: first its `mail` to other entities, and then the messages `sent` to
 * ordinary actors, which are marked with `true`. Of 25 messages, 20 are listed, and `sent_count` is
 * 25.
 */
function sentBy({ mail, sent }: Turn): Details {
  const typeOf = (event: Uint8Array) => (decodeData(event) as { type: string }).type
  const count = mail.length + sent.length
  const listed: NonNullable<Details['sent']> = [
    ...mail.slice(0, SENT_MAX).map(([to, event]) => [typeOf(event), nameOf(to)] as const),
    ...sent.slice(0, SENT_MAX).map(([to, { name }]) => [name, to, true] as const),
  ]
  return { sent: listed.slice(0, SENT_MAX), ...(count > SENT_MAX && { sent_count: count }) }
}

/**
 * Reads the machine's state from the stored snapshot, for a turn that has not restored the machine.
 * Returns null for a type that is not a machine.
 */
function stateOf({ type, record: { snapshot } }: RecordedInstance): unknown {
  return (type.machine && snapshot && (decodeData(snapshot) as StoredSnapshot).value) ?? null
}

/** Describes a message from another entity, or a reminder. Undefined if it cannot be read. */
function causeOfStored(encodedMessage: Uint8Array): Cause | undefined {
  try {
    const { type: event, from } = decodeData(encodedMessage) as MessageEvent
    return { kind: from ? 'message' : 'timer', event, from: from && nameOf(from), encodedMessage }
  } catch {
    return undefined
  }
}
