/**
 * The arithmetic of a nominated room: which of an agent's resources waiting tasks can use, how many
 * tasks fit, which part the room keeps for them, and what is still missing. All functions are pure.
 */
import type { Resource } from '../../../protocol/v1/resources.ts'
import {
  countRanges,
  equalLabels,
  filter,
  fromMillis,
  isReserved,
  isRevocable,
  merge,
  portRanges,
  quantityMillis,
  subtract,
  topReservation,
  withScalar,
} from '../../../src/resources/index.ts'
import { type Bundle, bundleOf, type ResourceNames, Trait } from '../bundles/bundle.ts'
import { firstPorts } from '../bundles/chop.ts'
import { usableBy } from '../eligibility/eligibility.ts'
import type { Need } from '../model.ts'
import type { Demand } from '../requests/demand.ts'
import { provides, stockOf, tasksIn } from '../requests/need.ts'

/**
 * The resources of a bundle that the demand's tasks can use. Revocable resources are left out. A
 * reservation with labels is for one particular task, so it counts only if the demand requests a
 * volume with the same labels. The 2 CPUs reserved beside the volume of `db-1` do not count for
 * `db-2`.
 */
export function usableFor({ client, need }: Demand, bundle: Bundle, names: ResourceNames): Bundle {
  const usable = usableBy(client, bundle, names)
  if ((usable.traits & (Trait.RESERVED | Trait.REVOCABLE)) === 0) return usable
  const labelsOf = (resource: Resource) => topReservation(resource)?.labels
  const requested = usable.resources.filter((each) =>
    need.unique.some((one) => provides(each, one)),
  )
  const isTheirs = (resource: Resource) =>
    labelsOf(resource) === undefined ||
    requested.some((each) => equalLabels(labelsOf(each), labelsOf(resource)))
  return bundleOf(
    filter(usable.resources, (each) => !isRevocable(each) && isTheirs(each)),
    names,
  )
}

/** Number of the tasks that fit into a bundle of one agent, at most `most` and `maxPerAgent`. */
export function placesIn(
  demand: Demand,
  bundle: Bundle,
  most: number,
  names: ResourceNames,
): number {
  const stock = stockOf(usableFor(demand, bundle, names), names)
  return tasksIn(stock, demand.need, Math.min(most, demand.maxPerAgent))
}

/**
 * The resources that these tasks take from a usable bundle, or as many of them as the bundle has.
 * Reservations come first, because quotas have counted them already. Two tasks of 2 CPUs take all 3
 * reserved CPUs, and 1 of 5 unreserved CPUs.
 *
 * @param plainMax thousandths that may be taken of an unreserved resource, by the number of its
 * name
 */
export function partOf(
  need: Need,
  tasks: number,
  { resources }: Bundle,
  plainMax: (name: number) => number,
): Resource[] {
  const scalars = need.amounts.flatMap(({ name, number, millis }) => {
    const all = resources.filter((each) => each.name === name && isDivisible(each))
    let left = tasks * millis
    return all
      .sort((a, b) => Number(isReserved(b)) - Number(isReserved(a)))
      .flatMap((resource) => {
        const most = isReserved(resource) ? left : Math.min(left, plainMax(number))
        const part = Math.min(most, quantityMillis(resource))
        left -= part
        return part > 0 ? withScalar(resource, fromMillis(part)) : []
      })
  })
  const unique = merge(need.unique.flatMap((wanted) => uniquePart(wanted, resources)))
  const ports = subtract(resources, unique).filter(({ name }) => name === 'ports')
  return [...scalars, ...unique, ...firstPorts(ports, tasks * need.ports)]
}

function isDivisible({ type, disk }: Resource): boolean {
  return type === 'SCALAR' && disk === undefined
}

/**
 * The requested volume or disk, or those of the requested ports or items that `resources` has. If
 * ports 80 and 443 are requested and only 80 is free, the result is port 80.
 */
function uniquePart(wanted: Resource, resources: readonly Resource[]): Resource[] {
  if (wanted.type === 'SCALAR')
    return resources.filter((each) => provides(each, wanted)).slice(0, 1)
  return resources
    .filter(({ name, type }) => name === wanted.name && type === wanted.type)
    .flatMap((resource) => {
      const { ranges, set } = wanted
      const own = merge([resource])
      const requested = merge([{ ...resource, ...(ranges && { ranges }), ...(set && { set }) }])
      // The intersection of the two.
      return subtract(own, subtract(own, requested))
    })
}

/**
 * By name: what a bundle lacks for these tasks, in whole units. Two tasks of 4 CPUs and a bundle of
 * 3 CPUs give `{ cpus: 5 }`. Ports, volumes and other unique resources are counted by the piece.
 */
export function lackOf(
  need: Need,
  tasks: number,
  bundle: Bundle,
  names: ResourceNames,
): Record<string, number> {
  const { own, ports, resources } = stockOf(bundle, names)
  const lack = new Map<string, number>()
  const add = (name: string, amount: number) => {
    if (amount > 0) lack.set(name, amount + (lack.get(name) ?? 0))
  }
  for (const { name, number, millis } of need.amounts)
    add(name, fromMillis(tasks * millis - (own[number] ?? 0)))
  const fixed = need.unique.filter(({ name }) => name === 'ports')
  add('ports', tasks * need.ports + countRanges(portRanges(fixed)) - ports)
  for (const wanted of need.unique) {
    const isThere = fixed.includes(wanted) || resources.some((each) => provides(each, wanted))
    add(wanted.disk === undefined ? wanted.name : 'volumes', Number(!isThere))
  }
  return Object.fromEntries(lack)
}
