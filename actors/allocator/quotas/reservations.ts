/**
 * Checks a reservation that is made without an offer against the quotas. A reservation counts
 * towards its role's quota at once, so it must obey the same rules as an offer.
 */
import type { Conversion, QuotaShortage } from '../../../protocol/allocator/index.ts'
import type { Resource } from '../../../protocol/v1/resources.ts'
import { isReserved, quantityMillis, reservationRole } from '../../../src/resources/index.ts'
import type { Cluster } from '../cluster.ts'

/**
 * The first resource of which the conversions reserve too much, or undefined. There are two causes:
 * - `limit`: a role with a limit of 10 CPUs that consumes 7 cannot reserve 4.
 * - `guarantees`: if 8 CPUs are free and the guarantees of other roles lack 6, a role without a
 *   guarantee cannot reserve 3.
 */
export function shortageOf(
  { quotas, names }: Cluster,
  conversions: readonly Conversion[],
): QuotaShortage | undefined {
  const before = conversions.flatMap(({ consumed }) => consumed)
  const after = conversions.flatMap(({ converted }) => converted)
  for (const resource of after) {
    const { name, type } = resource
    const number = type === 'SCALAR' ? names.number(name) : -1
    if (number < 0 || !isReserved(resource)) continue
    const growth = (counts: (each: Resource) => boolean) =>
      amountOf(after.filter(counts), name) - amountOf(before.filter(counts), name)
    const quota = quotas.of(reservationRole(resource))
    const consumed = quota?.consumed[number] ?? 0
    const role = quota?.role ?? reservationRole(resource)

    // Refining a reservation from `eng` to `eng/web` stays within one quota, and charges nothing.
    const charged = growth((each) => isReserved(each) && quotas.of(reservationRole(each)) === quota)
    const belowLimit = (quota?.limits[number] ?? Number.POSITIVE_INFINITY) - consumed
    if (charged > Math.max(0, belowLimit))
      return { cause: 'limit', role, name, wanted: charged, left: belowLimit }

    const taken = growth((each) => isReserved(each))
    const unmet = Math.max(0, (quota?.guarantees[number] ?? 0) - consumed)
    const left = unmet + quotas.surplus(number)
    // A role may always have the unmet part of its own guarantee, as in an allocation run.
    if (quotas.required(number) > unmet && taken > Math.max(unmet, left))
      return { cause: 'guarantees', role, name, wanted: taken, left, guaranteed: unmet }
  }
  return undefined
}

function amountOf(resources: readonly Resource[], name: string): number {
  return resources.reduce((sum, each) => sum + (each.name === name ? quantityMillis(each) : 0), 0)
}
