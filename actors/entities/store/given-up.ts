/**
 * The list of given-up messages. Each is a variable, which is stored in the commit that takes the message from its
 * former place. Its name has all that a node needs to keep the list bounded:
 *
 *     @given-up/LABEL/STAMP-UNIQUE/BYTES/ID
 */
import { pack, unpack } from '../../../protocol/codec.ts'
import type { EntityAddress } from '../../../protocol/entities.ts'
import { mebibyte } from '../../../src/base/bytes.ts'
import { sortable } from './record.ts'

export const GIVEN_UP_PREFIX = '@given-up/'
/** Both limits are for each type, so that a noisy type does not push out the messages of others. */
export const GIVEN_UP_MAX = 1_000
const BYTES_MAX = 16 * mebibyte

export interface GivenUp {
  readonly event: Uint8Array
  readonly reason: string
}

export interface GivenUpName {
  readonly to: EntityAddress
  /** When it was given up, in microseconds. */
  readonly stamp: number
  readonly unique: string
  readonly bytes: number
}

export const encodeGivenUp: (givenUp: GivenUp) => Uint8Array = pack

export function decodeGivenUp(bytes: Uint8Array): GivenUp {
  return unpack(bytes) as GivenUp
}

export function givenUpName(
  to: EntityAddress,
  stamp: number,
  unique: string,
  bytes: number,
): string {
  return `${GIVEN_UP_PREFIX}${to.entity}/${sortable(stamp)}-${unique}/${bytes}/${to.id}`
}

export function parseGivenUp(name: string): GivenUpName {
  const [, entity = '', key = '', bytes, ...id] = name.split('/')
  const [stamp, unique = ''] = key.split('-')
  return { to: { entity, id: id.join('/') }, stamp: Number(stamp), unique, bytes: Number(bytes) }
}

/** The oldest of these sorted names, for which their type has no room. */
export function surplusOf(names: readonly string[], countMax: number): string[] {
  const totals = new Map<string, { count: number; bytes: number }>()
  return names.toReversed().filter((name) => {
    const { to, bytes } = parseGivenUp(name)
    const total = totals.get(to.entity) ?? { count: 0, bytes: 0 }
    totals.set(to.entity, total)
    total.count++
    total.bytes += bytes
    return total.count > countMax || total.bytes > BYTES_MAX
  })
}
