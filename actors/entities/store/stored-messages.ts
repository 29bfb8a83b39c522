/**
 * A *stored message* is a message from one entity to another, once the sender's commit has stored
 * it. Until the receiver has handled the message, the message is in exactly one of three places:
 * - the receiver's *mailbox*, as a variable of its own in the replicated state;
 * - the receiver's record: as a deferred message, or as a timer if the message's turn has thrown
 *   and is tried again;
 * - the list of given-up messages, where an operator can retry or discard it (given-up.ts).
 *
 * `release` is the only way out of these places, and it demands the message's *outcome*, which says
 * what becomes of the message. The removal and the outcome are in one commit, so no message
 * vanishes without a trace. Example: of 10 messages, 7 are taken, 2 are given up, and 1 is
 * discarded. Then the list has 2 more variables, and the count of discarded messages has grown by
 * 1.
 *
 * In a `Change`, `expunge` deletes a stored variable, and `unstore` only takes back a write of the
 * same commit.
 */
import type { EntityAddress } from '../../../protocol/entities/index.ts'
import { FetchVariables } from '../../../protocol/state/index.ts'
import type { MessageEvent } from '../define/messages.ts'
import type { Change } from './change.ts'
import { decodeData } from './data.ts'
import {
  decodeGivenUp,
  encodeGivenUp,
  GIVEN_UP_PREFIX,
  type GivenUpName,
  givenUpName,
  parseGivenUp,
  type Tally,
  tallyName,
} from './given-up.ts'
import type { StateAccess } from './listing.ts'
import { type Deferred, type EntityRecord, mailName, receiverOfMail, type Timer } from './record.ts'

const EMPTY = new Uint8Array()

export interface StoredMessage {
  readonly to: EntityAddress
  /** The encoded message, with its type, body and sender. */
  readonly event: Uint8Array
  /**
   * The variable that holds the message. Absent if the message waits in the receiver's record. The
   * code that calls `release` must then write that record without the message.
   */
  readonly variable?: { readonly name: string; readonly version: string }
}

export type MessageOutcome =
  /**
   * The receiver's turn has handled or ignored the message, or the message has moved into the
   * record.
   */
  | { readonly is: 'taken' }
  /**
   * The message moves to the list of given-up messages. `stamp` is the time of that, and orders the
   * list. `GivenUpName` explains the other fields.
   */
  | {
      readonly is: 'given up'
      readonly reason: string
      readonly stamp: number
      readonly unique: string
      readonly mark: GivenUpName['mark']
    }
  /** The message returns from the list of given-up messages to the receiver's mailbox. */
  | { readonly is: 'retried' }
  /** The message is deleted, and only counted. `unique` names the variable with the count. */
  | { readonly is: 'discarded'; readonly cause: Tally['cause']; readonly unique: string }

export const TAKEN: MessageOutcome = { is: 'taken' }

/** Takes a message out of its place, and stores the message's outcome in the same commit. */
export function release(
  { to, event, variable }: StoredMessage,
  outcome: MessageOutcome,
  change: Change,
): void {
  if (variable !== undefined) {
    // Expecting the version makes sure that a message has one outcome. If a node takes the message
    // while an operator discards it, only the first of the two commits succeeds.
    change.expected.push(variable)
    change.expunge(variable.name)
  }
  if (outcome.is === 'given up') {
    const value = encodeGivenUp({ event, reason: outcome.reason })
    change.store(givenUpName({ ...outcome, to, bytes: value.length }), value)
  } else if (outcome.is === 'retried') {
    // The mail gets the time at which it was given up, so retried messages keep that order.
    const { stamp, unique } = parseGivenUp(variable!.name)
    change.store(mailName(to, stamp, unique), event)
  } else if (outcome.is === 'discarded') count(to.entity, outcome.cause, outcome.unique, change)
}

/**
 * Counts one discarded message. A commit has one *tally*, a variable whose name holds the count,
 * for each cause and each `label`, which names the receiver's type of entity. So discarding 1,000
 * messages stores one variable, not 1,000: each call replaces the commit's tally by one with the
 * next count.
 */
function count(label: string, cause: Tally['cause'], unique: string, change: Change): void {
  const key = `${label}/${cause}`
  const former = change.tallies.get(key)
  if (former !== undefined) change.unstore(former.name)
  const count = (former?.count ?? 0) + 1
  const name = tallyName({ label, cause, count }, unique)
  change.tallies.set(key, { name, count })
  change.store(name, EMPTY)
}

/**
 * Reads the messages with these variable names, from mailboxes or from the list of given-up
 * messages, a page at a time. Messages that are gone are skipped.
 */
export async function* messagesAt(
  state: StateAccess,
  names: readonly string[],
): AsyncGenerator<Array<Required<StoredMessage> & { readonly reason?: string }>> {
  for (let done = 0; done < names.length;) {
    const page = names.slice(done, done + PAGE_LENGTH)
    const { variables } = await state.ask(FetchVariables, { names: page, allows_unreadable: true })
    // The replicated state may answer only the first names. The next page begins with the others.
    done += variables.length
    yield variables.flatMap(({ version, value }, index) => {
      if (version === '') return []
      const variable = { name: page[index]!, version }
      // A message whose value is lost counts as empty, so that an operator can discard it.
      if (!variable.name.startsWith(GIVEN_UP_PREFIX))
        return { to: receiverOfMail(variable.name), event: value ?? EMPTY, variable }
      const givenUp = value === undefined ? { event: EMPTY } : decodeGivenUp(value)
      return { to: parseGivenUp(variable.name).to, ...givenUp, variable }
    })
  }
}

/**
 * A page of this many messages fits into one commit, and that commit hardly delays other requests.
 */
const PAGE_LENGTH = 1_000

type RecordMessages = Pick<EntityRecord, 'deferred'> & { readonly timers: readonly Timer[] }

/**
 * The messages and reminders that wait in a record before a turn, and no longer after that turn.
 * The host uses this to give an outcome to each message that a turn has dropped, as when the turn
 * removes the entity. Events are compared by identity, so two messages with equal bytes stay
 * distinct.
 */
export function missingFrom(after: RecordMessages, before: RecordMessages): Uint8Array[] {
  if (after.timers === before.timers && after.deferred === before.deferred) return []
  const former = messagesIn(before)
  if (former.length === 0) return former
  const remaining = new Set(messagesIn(after))
  return former.filter((event) => !remaining.has(event))
}

/**
 * The messages in a record. Failed messages come first, oldest first, because the entity accepted
 * them earlier than the deferred messages.
 */
function messagesIn({ timers, deferred }: RecordMessages): Uint8Array[] {
  const failed = timers.filter(isMessage).sort((a, b) => a.set_ms - b.set_ms)
  return [...failed, ...deferred].map(({ event }) => event)
}

/**
 * Whether an item of a record holds a message or reminder. A machine's own timers have a `source`.
 */
export function isMessage(item: Timer | Deferred): boolean {
  return !('source' in item) || item.source === undefined
}

/** The name and the sender of an encoded message. Empty if the message cannot be decoded. */
export function headOf(event: Uint8Array): Partial<Pick<MessageEvent, 'type' | 'from'>> {
  try {
    const { type, from } = decodeData(event) as MessageEvent
    return from === undefined ? { type } : { type, from: { entity: from.entity, id: from.id } }
  } catch {
    return {}
  }
}

/**
 * Whether an event is a *reminder*, which an entity has set for itself, and which so has no sender.
 * No other entity relies on its delivery, so the entity may cancel it without an outcome. An event
 * that cannot be decoded counts as a stored message, so that it is not lost silently.
 */
export function isReminder(event: Uint8Array): boolean {
  try {
    return (decodeData(event) as MessageEvent).from === undefined
  } catch {
    return false
  }
}
