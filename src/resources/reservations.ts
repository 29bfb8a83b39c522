import type { ReservationInfo, Resource } from '../../protocol/v1/resources.ts'
import { omit } from '../base/omit.ts'
import { type Resources, transform } from './collection.ts'
import { upgrade } from './formats.ts'
import { validateResource } from './validation.ts'

/**
 * The task or executor with `reservations` in each reserved resource, which is all that the books and
 * agents read. `role` and `reservation` stay for those who wrote them. Invalid resources stay invalid.
 */
export function withReservations<T extends { readonly resources?: Resource[] }>(holder: T): T {
  const { resources } = holder
  if (!resources?.some(lacksReservations)) return holder
  const complete = (each: Resource) =>
    lacksReservations(each) ? { ...each, ...upgrade(each) } : each
  return { ...holder, resources: resources.map(complete) }
}

function lacksReservations(resource: Resource): boolean {
  const { role = '*', reservations } = resource
  return role !== '*' && !reservations?.length && validateResource(resource) === undefined
}

/** Without any reservation. Everything else stays. */
export function toUnreserved(collection: Resources): Resources {
  return transform(collection, (resource) => withStack(resource, []))
}

/** Clears the allocation of every element. */
export function unallocate(collection: Resources): Resources {
  if (collection.every((resource) => resource.allocation_info === undefined)) return collection
  return transform(collection, withoutAllocation)
}

/** The resource without its top reservation. */
export function withoutTop(resource: Resource): Resource {
  return withStack(resource, (resource.reservations ?? []).slice(0, -1))
}

export function withoutAllocation(resource: Resource): Resource {
  if (resource.allocation_info === undefined) return resource
  return omit(resource, 'allocation_info')
}

/** The resource with `stack` as its reservations; the property is absent when there are none. */
export function withStack(resource: Resource, stack: ReservationInfo[]): Resource {
  const { reservations: _, ...rest } = resource
  return stack.length === 0 ? rest : { ...rest, reservations: stack }
}
