/**
 * The turns of an entity that have no caller. They are for:
 * - mail: a message from another entity, which waits in the receiver's mailbox, outside its record;
 * - a timer, which waits in the record. A reminder is a timer that carries a message;
 * - a deferred message, which waits in the record until the machine enters a state that takes it.
 *
 * Nobody would send such a message again, so none is ever dropped:
 *
 * - A misfit is a message that this version of the code cannot take. A misfit stays where it is,
 *   and the later messages of its sender wait behind it, to keep their order. Example: `cart/1`
 *   sends messages 1 and 2, and message 1 needs version 3. On version 2 both wait, but mail from
 *   `cart/2` is taken.
 * - A message whose turn throws becomes a timer in the record, and is tried again after 1 s, 2 s, 4
 *   s and so on. Later messages pass the failing message. The exception is failing mail that was
 *   written for a newer version: it stays in the mailbox and blocks its sender, like a misfit.
 * - A message that the machine's state does not accept, or that has no attempts left, is given up:
 *   the message moves to a list from which an operator can retry or discard it.
 */

import {
  fitMessage,
  isRefusedByState,
  type MessageEvent,
  reasonOf,
  type StampedMessage,
} from '../../define/messages.ts'
import { fullnessOf, type Turn } from '../../define/turn.ts'
import { type Change, EXCESS } from '../../store/change.ts'
import { decodeData } from '../../store/data.ts'
import { type Deferred, nameOf, type Timer } from '../../store/record.ts'
import { isMessage, type MessageOutcome, release, TAKEN } from '../../store/stored-messages.ts'
import { backoffMs } from '../invocations/attempts.ts'
import type { Instance, TurnResult } from '../turns/instance.ts'
import { type Cause, recordFailure } from '../turns/recording.ts'
import type { Hold, Mail } from './mailbox.ts'
import { giveUp } from './message-outcomes.ts'

/**
 * Failing mail moves into the record only while the record is below this share of its limits, so
 * that the rest stays free for the entity's own snapshot and timers. The limits are 1 MiB and 1,000
 * timers. So from 512 KiB or 500 timers on, failing mail stays in the mailbox.
 */
const FULLNESS_MAX = 0.5
/** Stands for the sender of a message that has none, such as an entity's own reminder. */
const SELF = ''

/** A stored message, as this version of the code reads it. */
interface DecodedMessage {
  /** The message as it is stored. */
  readonly event: Uint8Array
  readonly type: string
  readonly sender: string
  /** Undefined if this version cannot take the message. `misfit` then says why. */
  readonly message?: MessageEvent
  readonly misfit?: string
  /**
   * A later version of the entity's type wrote the message, such as version 3 while 2 runs here.
   */
  readonly isNewer?: boolean
  /** The sender's later messages do not wait for this misfit. */
  readonly blocksNothing?: boolean
}

/** Why the turn for a message has failed. */
interface Failure {
  readonly code: string
  readonly message: string
  /** The machine's state defers the message, but the record has no room to keep the message. */
  readonly isDeferred?: boolean
}

interface MessageResult extends TurnResult {
  /** Absent if the message was taken or deferred. */
  readonly failure?: Failure
}

export interface MailResult extends TurnResult {
  /**
   * Why the mail stays in its mailbox, and which later mail of the same sender must wait too. Absent
   * if the mail leaves with the change, because it is taken, given up, or moved into the record.
   */
  readonly hold?: Hold
}

export interface UndeferResult extends TurnResult {
  /** The machine's state still defers the message, so the message got no turn. */
  readonly isDeferred: boolean
}

export class Deliveries {
  /**
   * The reminders and deferred messages that this version cannot take, by their stored bytes. They
   * are found once, at the load, because the code does not change while the entity is in memory.
   */
  readonly misfits = new Map<Uint8Array, DecodedMessage>()
  readonly #instance: Instance

  constructor(instance: Instance) {
    this.#instance = instance
    if (instance.problem !== undefined) return
    const { timers, deferred } = instance.record
    for (const { event } of [...timers.filter(isMessage), ...deferred]) {
      const decoded = this.#read(event)
      if (decoded.misfit !== undefined) this.misfits.set(event, decoded)
    }
  }

  /**
   * The timers that can fire by `untilMs`, earliest first.
   *
   * None while `original` is set. This node then runs an update that may still be reverted, and has
   * loaded the entity only for requests that change nothing. A timer's turn could store a state
   * that the former code cannot read, so the timers are left to the entity's own node.
   */
  timersUntil(untilMs: number): Timer[] {
    return this.#instance.original ? [] : this.#unblocked(this.#dueBy(untilMs))
  }

  /**
   * The deferred messages that can be offered again, oldest first. None while `original` is set.
   */
  get deferred(): Deferred[] {
    const { original, record } = this.#instance
    return original ? [] : this.#unblocked(record.deferred)
  }

  /** Gives one piece of mail its turn, unless the mail must wait. */
  receive({ name, version, value: event, mailbox }: Mail, change: Change): MailResult {
    const leave = (outcome: MessageOutcome, turn?: Turn): MailResult => {
      release({ to: mailbox.address, event, variable: { name, version } }, outcome, change)
      return { turn }
    }
    const decoded = this.#read(event)
    const { type, sender, misfit } = decoded
    if (misfit !== undefined) {
      const blocks = decoded.blocksNothing ? 'none' : 'sender'
      return { hold: { type, sender, reason: misfit, blocks } }
    }
    // Mail waits behind a misfit of its sender in the record, and behind the sender's earlier mail
    // whose hold blocks it. Failing and deferred messages in the record do not block mail.
    const blocks = this.#waitsInRecord(sender) ? 'sender' : mailbox.blockOf(sender, type)
    if (blocks !== 'none') return { hold: { type, sender, blocks } }

    const { turn, failure } = this.#run(decoded, change, () => {})
    if (failure === undefined) return leave(TAKEN, turn)
    const reason = failure.message
    // Only mail of the same type waits behind a deferred message. Another type may be the very
    // message that moves the machine to a state that takes the deferred message.
    if (failure.isDeferred) return { hold: { type, sender, reason, blocks: 'type' } }
    const hold = (blocks: Hold['blocks']): MailResult => {
      const failed = { work: name, error: reason, failures: 1, isGivenUp: false }
      recordFailure(this.#instance, causeOf(decoded), failed, change)
      return { hold: { type, sender, reason, blocks } }
    }
    // Mail for version 3 may throw on version 2 only because version 2 is too old. So the mail
    // stays in the mailbox, uses up no attempts, and waits for version 3. This holds only for mail:
    // `fire` and `undefer` count the failures of any message that is already in the record.
    if (decoded.isNewer) return hold('sender')
    const hasRoom = fullnessOf(this.#instance.record) < FULLNESS_MAX
    // A message that is given up at its first failure needs no room in the record.
    if (!hasRoom && !this.#isFinal(failure, 1)) return hold('none')
    return leave(this.#fail(decoded, failure, change))
  }

  /**
   * Offers a deferred message to the machine again. Unless the machine's state still defers the
   * message, it leaves the deferred list, even if its turn fails.
   */
  undefer(deferred: Deferred, change: Change): UndeferResult {
    const instance = this.#instance
    const decoded = this.#read(deferred.event)
    try {
      const turn = instance.begin()
      if (turn.snapshot !== undefined && instance.type.logic.defers?.(turn, decoded.message!))
        return { isDeferred: true }
    } catch {
      // The turn below throws the same error, and reports it.
    }
    const others = instance.record.deferred.filter((each) => each !== deferred)
    const { turn, failure } = this.#run(decoded, change, (turn) => (turn.deferred = others))
    if (failure === undefined) return { isDeferred: false, turn }
    instance.record.deferred = others
    this.#failInRecord(decoded, failure, change)
    return { isDeferred: false }
  }

  /**
   * Fires a due timer. If the turn fails, the timer is set again for later. A timer that carries a
   * message may be given up instead. A timer of the machine itself, such as `after`, is never given
   * up, because the machine would then stay in its state for ever.
   */
  fire(timer: Timer, change: Change): TurnResult {
    const instance = this.#instance
    const others = instance.record.timers.filter((each) => each !== timer)
    const decoded = isMessage(timer) ? this.#read(timer.event) : undefined
    const { turn, failure } = decoded
      ? this.#run(decoded, change, (turn) => (turn.timers = others))
      : instance.fire(timer, change)
    if (failure === undefined) return { turn }
    instance.record.timers = others
    if (decoded) this.#failInRecord(decoded, failure, change, timer)
    else {
      this.#record({ kind: 'timer', event: timer.id }, timer, failure, false, change)
      this.#postpone(timer, failure, change)
    }
    return {}
  }

  /** Decodes a stored message, and checks it against the messages that this version declares. */
  #read(event: Uint8Array): DecodedMessage {
    const { type: receiver, name } = this.#instance
    let stored: StampedMessage
    try {
      stored = decodeData(event) as StampedMessage
    } catch (error) {
      // Bytes that cannot be decoded name no sender, so no other message can wait behind them.
      return {
        event,
        type: 'a message',
        sender: SELF,
        misfit: reasonOf(error),
        blocksNothing: true,
      }
    }
    const { type, from, version = 0 } = stored
    const sender = from === undefined ? SELF : nameOf(from)
    try {
      const message = fitMessage(receiver, name, stored)
      return { event, type, sender, message, isNewer: version > receiver.version }
    } catch (error) {
      // If version 1 wrote a type of message that version 2 no longer declares, no update will take
      // the message. The sender's later messages would wait for ever, so they pass.
      const wasRemoved = version < receiver.version && !receiver.declared.has(type)
      // A message of format 5 has no version. It was stored when later messages passed a misfit, and
      // an upgrade must not stop those.
      const blocksNothing = wasRemoved || stored.version === undefined
      return { event, type, sender, misfit: reasonOf(error), blocksNothing }
    }
  }

  /**
   * Runs the turn for a message.
   * @param remove takes the message from the list in which it has waited. `remove` changes only the
   *   turn, so the record keeps the message if the turn throws
   */
  #run(decoded: DecodedMessage, change: Change, remove: (turn: Turn) => void): MessageResult {
    const instance = this.#instance
    const { type, event, message } = decoded
    let isDeferred = false
    const { turn, failure } = instance.attempt(causeOf(decoded), change, (turn) => {
      if (message === undefined) throw new Error(decoded.misfit)
      remove(turn)
      turn.taken = event
      isDeferred = instance.take(turn, message) === 'deferred'
      if (isDeferred) turn.deferred = [...turn.deferred, { type, event }]
    })
    return failure === undefined ? { turn } : { failure: { ...failure, isDeferred } }
  }

  /**
   * Whether a failed message is given up. A refusal by the machine's state is final at once. With a
   * `messageAttemptsMax` of 5, any other message is given up at its fifth failure, unless the
   * message only lacks room to be deferred.
   */
  #isFinal({ code, isDeferred }: Failure, failures: number): boolean {
    const hasNoAttempts = failures >= this.#instance.type.messageAttemptsMax
    return isRefusedByState(code) || (hasNoAttempts && !isDeferred)
  }

  /**
   * Gives a failed message up, or keeps it in the record as a timer for its next attempt. In the
   * second case the outcome is `TAKEN`, because the record now holds the message.
   * @param last the timer that carried the message in this attempt, and that counts its failures
   */
  #fail(decoded: DecodedMessage, failure: Failure, change: Change, last?: Timer): MessageOutcome {
    const { type, event } = decoded
    const { cx, nowMs } = this.#instance.begin()
    const timer = last ?? { id: `${type} ${cx.newId()}`, set_ms: nowMs, event }
    const isFinal = this.#isFinal(failure, (timer.failures ?? 0) + 1)
    this.#record(causeOf(decoded), timer, failure, isFinal, change)
    if (isFinal) return giveUp(this.#instance, failure.message, change)
    this.#postpone(timer, failure, change)
    return TAKEN
  }

  /** Like `#fail`, for a message that has waited in the record and not in the mailbox. */
  #failInRecord(decoded: DecodedMessage, failure: Failure, change: Change, last?: Timer): void {
    const outcome = this.#fail(decoded, failure, change, last)
    release({ to: this.#instance.address, event: decoded.event }, outcome, change)
  }

  /** Adds the failure to the entity's history. The timer's id and `set_ms` identify the work. */
  #record(cause: Cause, timer: Timer, failure: Failure, isGivenUp: boolean, change: Change): void {
    const work = `${timer.id} ${timer.set_ms}`
    const failures = (timer.failures ?? 0) + 1
    // A message from another entity gets its timer with its first failure.
    const firstMs = cause.kind === 'message' && failures > 1 ? Math.floor(timer.set_ms) : undefined
    recordFailure(
      this.#instance,
      cause,
      { work, error: failure.message, failures, firstMs, isGivenUp },
      change,
    )
  }

  /** Sets a failed timer again: 1 s ahead after its first failure, and 4 s after its third. */
  #postpone(timer: Timer, { message }: Failure, change: Change): void {
    const { record } = this.#instance
    const failures = (timer.failures ?? 0) + 1
    const at_ms = this.#instance.nowMs + backoffMs(failures)
    record.timers = [...record.timers, { ...timer, at_ms, failures, error: message.slice(0, 200) }]
    change.isWrite = true
    // The replicated state limits its number of variables. No caller would repeat this write if it
    // were refused, so the commit may exceed the limit by a tenth: 1,100 variables for a limit of
    // 1,000.
    change.allow(EXCESS.background)
  }

  /**
   * The timers that are due by `untilMs`. An entity has none if its state is unreadable, or if it
   * is *set aside*: its code has crashed a node, and is not run for now.
   */
  #dueBy(untilMs: number): Timer[] {
    const { record, problem } = this.#instance
    return (problem ? [] : record.timers)
      .filter(({ at_ms }) => at_ms !== undefined && at_ms <= untilMs)
      .sort((a, b) => a.at_ms! - b.at_ms!)
  }

  /**
   * Leaves out the misfits, and the items that wait behind a misfit. Example: of A1, B1, A2 and B2
   * from the senders A and B, B1 is a misfit. A1 and A2 remain.
   */
  #unblocked<Item extends Timer | Deferred>(items: Item[]): Item[] {
    if (this.misfits.size === 0) return items
    const blocked = new Set<string>()
    return items.filter((item) => {
      const misfit = this.misfits.get(item.event)
      if (misfit === undefined) return blocked.size === 0 || !blocked.has(senderOf(item))
      if (!misfit.blocksNothing) blocked.add(misfit.sender)
      return false
    })
  }

  /**
   * Whether the sender has a misfit among the deferred messages or due timers that blocks its mail.
   */
  #waitsInRecord(sender: string): boolean {
    if (this.misfits.size === 0) return false
    const { record, nowMs } = this.#instance
    return [...record.deferred, ...this.#dueBy(nowMs)].some(({ event }) => {
      const misfit = this.misfits.get(event)
      return misfit?.sender === sender && !misfit.blocksNothing
    })
  }
}

/** What the entity's history shows as the cause of the message's turn. */
function causeOf({ type, sender, event }: DecodedMessage): Cause {
  return {
    kind: sender === SELF ? 'timer' : 'message',
    event: type,
    from: sender,
    encodedMessage: event,
  }
}

function senderOf(item: Timer | Deferred): string {
  const from = isMessage(item) ? (decodeData(item.event) as MessageEvent).from : undefined
  return from === undefined ? SELF : nameOf(from)
}
