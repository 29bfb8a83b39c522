/** The permissions that RESERVE requires, as in Mesos. */
import type { OfferOperation, Resource } from '../../../protocol/v1/index.ts'
import { equalReservations, reservationRole, upgrade } from '../../../src/resources/index.ts'
import type { Permission } from './index.ts'

/**
 * A reservation needs permission for its role. An operator may also move reserved resources from the
 * stack of `source` to another one, which needs permission for each reservation that this removes or
 * adds.
 */
export function permissionsForReservation({
  source = [],
  resources = [],
}: NonNullable<OfferOperation['reserve']> = {}): Permission[] {
  if (source.length === 0)
    return resources.map((one) => ['reserve_resources', reservationRole(upgrade(one))])
  // All resources of a list have the same stack, or the call is invalid.
  const [former, next] = [stackOf(source), stackOf(resources)]
  const differs = former.findIndex((one, index) => {
    const other = next[index]
    return other === undefined || !equalReservations(one, other)
  })
  const kept = differs === -1 ? former.length : differs
  return [
    ...former.slice(kept).map(({ principal }): Permission => ['unreserve_resources', principal]),
    ...next.slice(kept).map(({ role }): Permission => ['reserve_resources', role]),
  ]
}

function stackOf([first]: readonly Resource[]) {
  return (first && upgrade(first).reservations) ?? []
}
