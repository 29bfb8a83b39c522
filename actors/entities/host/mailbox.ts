/**
 * What a node knows about the mail of one entity: which messages it has tried, and why they must wait. The
 * messages themselves stay in the state, so a node that takes the entity over just tries them all again.
 *
 * An entity takes a message only when each earlier one is taken or held. To keep that true, holds end only in
 * `select`, and then all at once.
 */
import type { EntityAddress } from '../../../protocol/entities.ts'
import { sentMsOfMail } from '../store/record.ts'
import { backoffMs } from './attempts.ts'

/** Beyond this number of held messages, all later ones wait too. */
const HELD_MAX = 5_000
const OLD_MS = 60_000

export interface Hold {
  readonly type: string
  readonly sender: string
  /** Absent if it only waits behind another message. */
  readonly reason?: string
  /** Which later messages of its sender must wait: all, those of its type, or none. */
  readonly blocks: 'sender' | 'type' | 'none'
}

export interface Mail {
  readonly name: string
  readonly version: string
  readonly value: Uint8Array
  readonly mailbox: Mailbox
}

export function sizeOfMail({ value }: Mail): number {
  return value.length + 500
}

/** All times are monotonic, unless their name says otherwise. */
export class Mailbox {
  readonly address: EntityAddress
  /** By the names of their variables. */
  readonly held = new Map<string, Hold>()
  /** The name of the first message. */
  oldest = ''
  readonly #sinceMs: number
  readonly #blocked = new Set<string>()
  #rounds = 0
  #triedMs = 0
  /** The last name that the previous round has held. */
  #roundEnd = ''

  constructor(address: EntityAddress, nowMs: number) {
    this.address = address
    this.#sinceMs = nowMs
  }

  /** @param names sorted, from the first message on. Returns the ones to deliver now */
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

  hold(name: string, hold: Hold, nowMs: number): void {
    // The pause begins when a round has reached its end. New mail must not put off the next round.
    if (this.held.size === 0 || name <= this.#roundEnd) this.#triedMs = nowMs
    this.held.set(name, hold)
    if (hold.blocks === 'sender') this.#blocked.add(hold.sender)
    if (hold.blocks === 'type') this.#blocked.add(`${hold.sender}\n${hold.type}`)
  }

  blockOf(sender: string, type: string): Hold['blocks'] {
    if (this.#blocked.has(sender)) return 'sender'
    return this.#blocked.has(`${sender}\n${type}`) ? 'type' : 'none'
  }

  /** Shortens the pause, because the held messages may succeed now. */
  retrySoon(): void {
    this.#rounds = 0
  }

  /** Both clocks must agree, since the stamp of a message comes from another node. */
  isOld(nowMs: number, wallMs: number): boolean {
    return nowMs - this.#sinceMs >= OLD_MS && wallMs - sentMsOfMail(this.oldest) >= OLD_MS
  }
}
