/**
 * The variables for messages between entities that were never handled.
 *
 * A message is *given up* if its receiver cannot take it, for example because the receiver's state
 * does not accept it. The message is then kept, so that an operator can retry it. A message is
 * *discarded* if it is deleted for good, and then only a count remains, which is called a *tally*.
 * stored-messages.ts stores both in the commit that takes the message from its former place.
 *
 *     @given-up/LABEL/STAMP-UNIQUE[-MARK]/BYTES/ID   a given-up message to the entity LABEL/ID
 *     @discarded/LABEL/CAUSE/COUNT/UNIQUE            empty; COUNT messages were discarded
 *
 * The names hold all that a node needs to count the messages, add up their sizes and find the
 * oldest. So a node lists names, and need not read any value.
 */
import { pack, unpack } from '../../../protocol/encoding/codec.ts'
import type { EntityAddress } from '../../../protocol/entities/index.ts'
import { mebibyte } from '../../../src/base/bytes.ts'
import type { Hosted } from '../define/turn.ts'
import type { StoredSnapshot } from '../xstate/stored.ts'
import { decodeData } from './data.ts'
import { type EntityRecord, sortable } from './record.ts'

export const GIVEN_UP_PREFIX = '@given-up/'
export const DISCARDED_PREFIX = '@discarded/'
/**
 * The *reserve* of a type is its newest given-up messages that are not kept, up to this number and `RESERVED_BYTES`.
 * A full replicated state discards older messages for room, but never the reserve.
 */
export const RESERVED_MAX = 1_000
const RESERVED_BYTES = 16 * mebibyte

/** The value of a `@given-up` variable: the encoded message, and why it was given up. */
export interface GivenUp {
  readonly event: Uint8Array
  readonly reason: string
}

/** The parts of the name of a `@given-up` variable. */
export interface GivenUpName {
  readonly to: EntityAddress
  /** When the message was given up, in microseconds. The names of a type sort by this time. */
  readonly stamp: number
  /** Keeps apart two messages with the same stamp. */
  readonly unique: string
  /** The size of the variable's value. */
  readonly bytes: number
  /**
   * `kept`: it is not to be discarded for room, because its receiver was alive, or because of the
   * option `keepGivenUp`. `late`: its receiver had finished or was being removed. Without a mark, the
   * receiver decides when room is short. A later value of the option overrides the mark.
   */
  readonly mark: 'kept' | 'late' | undefined
}

/**
 * A number of discarded messages. Each commit stores a tally of its own, so commits of different
 * entities never conflict over a counter. The tallies of one type and cause add up.
 */
export interface Tally {
  readonly label: string
  /**
   * `room`: the replicated state needed the room. `asked`: somebody has discarded the messages, or
   * erased their entity.
   */
  readonly cause: 'room' | 'asked'
  readonly count: number
}

export const encodeGivenUp: (givenUp: GivenUp) => Uint8Array = pack

export function decodeGivenUp(bytes: Uint8Array): GivenUp {
  return unpack(bytes) as GivenUp
}

export function givenUpFolder(label: string): string {
  return `${GIVEN_UP_PREFIX}${label}/`
}

export function givenUpName({ to, stamp, unique, bytes, mark }: GivenUpName): string {
  const key = `${sortable(stamp)}-${unique}${mark ? `-${mark}` : ''}`
  return `${givenUpFolder(to.entity)}${key}/${bytes}/${to.id}`
}

/**
 * The reverse of `givenUpName`. The id comes last in the name, because an id may contain slashes.
 */
export function parseGivenUp(name: string): GivenUpName {
  const [, entity = '', key = '', bytes, ...id] = name.split('/')
  const [stamp, unique = '', mark] = key.split('-')
  const to = { entity, id: id.join('/') }
  return {
    to,
    stamp: Number(stamp),
    unique,
    bytes: Number(bytes),
    mark: mark as GivenUpName['mark'],
  }
}

/**
 * Whether the entity of a record can still take messages. One that its first message creates always
 * can, although nothing is stored of it while it refuses them all.
 * @param type undefined if no node hosts it
 */
export function isLive(record: EntityRecord, type: Hosted | undefined): boolean {
  if (record.snapshot === undefined) return type?.isAutoCreated === true
  if (type?.machine === undefined) return record.finished_ms === undefined
  return (decodeData(record.snapshot) as StoredSnapshot).status !== 'done'
}

/** Whether the given-up message of this name stays in a full state. */
export function isKept(name: string, types: ReadonlyMap<string, Hosted>): boolean {
  const parsed = parseGivenUp(name)
  const keeping = types.get(parsed.to.entity)?.keepGivenUp
  return keeping === 'all' || (keeping !== 'none' && parsed.mark === 'kept')
}

/**
 * The messages that may be discarded for room, because they are older than the reserve. With
 * `countMax` 1,000, these are the oldest 200 of 1,200 small messages. Of 100 messages of 256 KiB,
 * they are the oldest 36, because 64 fill the 16 MiB.
 * @param names the given-up messages of one type, oldest first
 */
export function beyondReserve(names: readonly string[], countMax: number): string[] {
  let count = 0
  let bytes = 0
  const last = names.findLastIndex((name) => {
    bytes += parseGivenUp(name).bytes
    return ++count > countMax || bytes > RESERVED_BYTES
  })
  return names.slice(0, last + 1)
}

export function tallyName({ label, cause, count }: Tally, unique: string): string {
  return `${DISCARDED_PREFIX}${label}/${cause}/${count}/${unique}`
}

/**
 * Adds up tallies by type and cause. `@discarded/order/room/3/a` and `@discarded/order/room/4/b`
 * give one total with the count 7, and with both names.
 */
export function totalsOf(names: readonly string[]): Array<Tally & { readonly names: string[] }> {
  const totals = new Map<string, Tally & { readonly names: string[] }>()
  for (const name of names) {
    const [, label = '', cause, count] = name.split('/')
    const known = totals.get(`${label}/${cause}`) ?? { count: 0, names: [] as string[] }
    known.names.push(name)
    const total = { label, cause: cause as Tally['cause'], count: known.count + Number(count) }
    totals.set(`${label}/${cause}`, { ...total, names: known.names })
  }
  return [...totals.values()]
}
