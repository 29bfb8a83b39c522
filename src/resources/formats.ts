/**
 * The three formats of reservations.
 *
 * Internally only the post-refinement format exists: no `role`, no `reservation`, and
 * `reservations` only where there is one. Incoming documents are converted after validation, and
 * outgoing ones are written in the format that their reader understands.
 */

import type { ReservationInfo, Resource } from '../../protocol/v1/resources.ts'
import { omit } from '../base/omit.ts'

/**
 * `post` for frameworks with RESERVATION_REFINEMENT, `pre` for those without, `endpoint` for
 * operators.
 */
export type ResourceFormat = 'pre' | 'post' | 'endpoint'

/** The canonical form of a valid resource in any format; the argument itself if it already is. */
export function upgrade(resource: Resource): Resource {
  const isPost = resource.role === undefined && resource.reservation === undefined
  if (isPost && resource.reservations?.length !== 0) return resource
  if (resource.role === '*' && !resource.reservation && !resource.reservations)
    return omit(resource, 'role')
  const { role, reservation, reservations: stack = [], ...rest } = resource
  if (stack.length > 0) return { ...rest, reservations: stack }
  if (role === undefined || role === '*') return rest
  const type = reservation === undefined ? 'STATIC' : 'DYNAMIC'
  return { ...rest, reservations: [{ ...reservation, type, role }] }
}

/** One canonical resource in the given format; undefined if the format cannot express it. */
export function downgrade(resource: Resource, format: ResourceFormat): Resource | undefined {
  if (format === 'post') return resource
  const { reservations } = resource
  const rest = omit(resource, 'reservations')
  const [bottom, ...refinements] = reservations ?? []
  if (reservations === undefined || bottom === undefined) return { ...rest, role: '*' }
  const kept = format === 'endpoint' ? { reservations } : {}
  if (refinements.length > 0) return format === 'endpoint' ? resource : undefined
  const role = bottom.role ?? '*'
  if (bottom.type !== 'DYNAMIC') return { ...rest, role, ...kept }
  return { ...rest, role, reservation: withoutTypeAndRole(bottom), ...kept }
}

function withoutTypeAndRole({ type: _, role: __, ...rest }: ReservationInfo): ReservationInfo {
  return rest
}
