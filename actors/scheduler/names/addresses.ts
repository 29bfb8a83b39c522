/**
 * Assigns the addresses of services and instances. Pure. An address is a position, which each host
 * adds to the start of its range.
 *
 * The search for a free one begins at a hash of the name. So a service that is removed and applied
 * again gets its address back, and another one is unlikely to get the connections that were meant for it.
 */
import { createHash } from 'node:crypto'
import type { Capacity } from '../../../src/security/acl/team-shares.ts'

/** 0 is the network, and 1 the resolver. */
const FIRST = 2
const POSITIONS = 65_535 - FIRST
export const addresses: Capacity = { total: POSITIONS, reserved: 20_000 }
/** Unless there are several teams, only services get addresses beyond this, so that a few huge ones cannot use up the range. */
const INSTANCES_MAX = 55_000

/**
 * The positions of a service and its first `instances` instances. Fewer if the range is full.
 * @param taken the positions of all services, which it updates
 * @param room how many more its instances may take
 */
export function assignAddresses(
  name: string,
  present: readonly number[],
  instances: number,
  taken: Set<number>,
  room = INSTANCES_MAX - taken.size,
): readonly number[] {
  if (present.length === instances + 1) return present
  const positions = present.slice(0, instances + 1)
  for (const position of present.slice(instances + 1)) taken.delete(position)
  while (positions.length <= instances) {
    if (taken.size >= POSITIONS || positions.length >= Math.max(1, present.length + room)) break
    let at = createHash('sha256').update(`${name} ${positions.length}`).digest().readUInt32BE()
    while (taken.has(FIRST + (at % POSITIONS))) at++
    positions.push(FIRST + (at % POSITIONS))
    taken.add(FIRST + (at % POSITIONS))
  }
  return positions.length === present.length ? present : positions
}
