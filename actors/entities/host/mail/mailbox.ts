/**
 * What a node knows about the mail of one entity: which messages the node has tried, and why those
 * messages must wait. *Mail* is the messages from other entities that wait in variables of the
 * replicated state. A `Mailbox` is only in memory, so a node that takes the entity over simply
 * tries all messages again.
 *
 * A message is *held* if it was tried and must stay in its variable for now, for example because
 * this version of the code cannot take it. A *round* is one new try of all held messages.
 *
 * Invariant: an entity takes a message only when each earlier message is taken or held. To keep
 * that true, holds end only in `select`, and then all at once. If messages 1 and 2 are held and
 * only the hold of 2 ended, 2 could overtake 1.
 */
import type { EntityAddress } from '../../../../protocol/entities/index.ts'
import { sentMsOfMail } from '../../store/record.ts'
import { backoffMs } from '../invocations/attempts.ts'

/**
 * Once this many messages are held, new mail is not tried either, which bounds the memory of a
 * mailbox. With 5,000 held messages, message 5,001 waits for the next round.
 */
const HELD_MAX = 5_000
/** Mail that has waited this long counts as old, and `meseta status` reports its receiver. */
const OLD_MS = 60_000

/** Why one message is held. */
export interface Hold {
  /** The type of the message, such as `PAY`. */
  readonly type: string
  /** The name of the sending entity, such as `cart/7`. */
  readonly sender: string
  /** Absent if the message only waits behind another held message. */
  readonly reason?: string
  /**
   * Which later messages of the same sender must wait too: all, those of the same type, or none. If
   * `PAY` from `cart/7` is held with `type`, a second `PAY` from `cart/7` waits, but `CANCEL` from
   * `cart/7` and `PAY` from `cart/8` do not.
   */
  readonly blocks: 'sender' | 'type' | 'none'
}

/** One encoded message, with the name and the version of the variable that it was read from. */
export interface Mail {
  readonly kind: 'mail'
  readonly name: string
  readonly version: string
  readonly value: Uint8Array
  readonly mailbox: Mailbox
}

/** Estimates the memory of a message: its encoded size, plus 500 bytes for its name and objects. */
export function sizeOfMail({ value }: Mail): number {
  return value.length + 500
}

/** All times are of the monotonic clock, except `wallMs`. */
export class Mailbox {
  readonly address: EntityAddress
  /** The held messages, by the names of their variables. */
  readonly held = new Map<string, Hold>()
  /** The variable name of the first waiting message. The name contains the time of sending. */
  oldest = ''
  /** When this node first saw mail for the entity. */
  readonly #sinceMs: number
  /** What the holds block: `SENDER` for all of a sender's messages, `SENDER\nTYPE` for one type. */
  readonly #blocked = new Set<string>()
  /** The number of rounds so far. Each round doubles the pause before the next. */
  #rounds = 0
  /** When the pause before the next round began. */
  #triedMs = 0
  /** The name of the last message that was held when the current round began. */
  #roundEnd = ''

  constructor(address: EntityAddress, nowMs: number) {
    this.address = address
    this.#sinceMs = nowMs
  }

  /**
   * Returns the names of the messages to deliver now.
   *
   * During a pause, only the messages that are not held are delivered. After the pause, a round
   * begins: all holds end, and all messages are delivered. The pauses last 1 s, 2 s, 4 s and so on,
   * up to 5 minutes. A round begins at once if a held message is missing from `names`, as after an
   * operator has discarded it, because that message may have blocked others.
   *
   * For example, message 1 is held at 0 ms. At 400 ms, `select([1, 2])` returns `[2]`. At 1,000 ms,
   * `select([1, 3])` returns `[1, 3]`.
   * @param names sorted, and beginning with the entity's first message
   */
  select(names: readonly string[], nowMs: number): readonly string[] {
    if (this.held.size === 0) return names
    const fresh = names.filter((name) => !this.held.has(name))
    const hasLostOne = names.length - fresh.length < this.held.size
    if (!hasLostOne && nowMs < this.#triedMs + backoffMs(this.#rounds + 1))
      return this.held.size < HELD_MAX ? fresh : []
    this.#rounds++
    this.#roundEnd = [...this.held.keys()].at(-1)!
    this.held.clear()
    this.#blocked.clear()
    return names
  }

  /** Notes that the message with this variable name must wait, and what the message blocks. */
  hold(name: string, hold: Hold, nowMs: number): void {
    // The pause begins with the first hold, and again with each message that a round holds anew, so
    // it counts from the end of the round. New mail must not restart the pause: with a new held
    // message every 500 ms, a pause of 1 s would never end.
    if (this.held.size === 0 || name <= this.#roundEnd) this.#triedMs = nowMs
    this.held.set(name, hold)
    if (hold.blocks === 'sender') this.#blocked.add(hold.sender)
    if (hold.blocks === 'type') this.#blocked.add(`${hold.sender}\n${hold.type}`)
  }

  /** Tells whether an earlier held message blocks a message with this sender and type, and how. */
  blockOf(sender: string, type: string): Hold['blocks'] {
    if (this.#blocked.has(sender)) return 'sender'
    return this.#blocked.has(`${sender}\n${type}`) ? 'type' : 'none'
  }

  /** Shortens the pause to its first length of 1 s, because the held messages may succeed now. */
  retrySoon(): void {
    this.#rounds = 0
  }

  /**
   * Whether the oldest message has waited for a minute. The time of sending comes from another
   * node's clock, so this node must also have known the mailbox for a minute. If the sender's clock
   * is 5 minutes behind, mail that this node has seen for only 2 s is not old.
   */
  isOld(nowMs: number, wallMs: number): boolean {
    return nowMs - this.#sinceMs >= OLD_MS && wallMs - sentMsOfMail(this.oldest) >= OLD_MS
  }
}
