/** Sums of the resources that tasks request. */
import type { Resource } from '../../../protocol/v1/index.ts'
import { lastingAmounts } from '../parts.ts'
import type { Template } from '../spec.ts'

export const AMOUNT_NAMES = ['cpus', 'mem', 'disk', 'gpus'] as const
export type Amounts = Record<(typeof AMOUNT_NAMES)[number], number>
export type SomeAmounts = { readonly [Name in keyof Amounts]?: number | undefined }

export function noAmounts(): Amounts {
  return { cpus: 0, mem: 0, disk: 0, gpus: 0 }
}

/** Changes `sum`, and returns it. An instance counts with its sidecars. */
export function addAmounts(sum: Amounts, more: SomeAmounts | Template, times = 1): Amounts {
  const amounts = 'env' in more ? lastingAmounts(more) : more
  // The queue calls this for every task that it compares, and a loop over the names is slow.
  sum.cpus += times * (amounts.cpus ?? 0)
  sum.mem += times * (amounts.mem ?? 0)
  sum.disk += times * (amounts.disk ?? 0)
  sum.gpus += times * (amounts.gpus ?? 0)
  return sum
}

/** A new sum, which the caller may change. */
export function toAmounts(given: SomeAmounts | Template, times = 1): Amounts {
  return addAmounts(noAmounts(), given, times)
}

export function totalOf(all: Iterable<SomeAmounts>): Amounts {
  return [...all].reduce<Amounts>((sum, each) => addAmounts(sum, each), noAmounts())
}

/** By default without revocable resources. */
export function amountsIn(resources: readonly Resource[], withRevocable = false): Amounts {
  const sum = noAmounts()
  // Each decision calls this for every offer, and a computed key is slow.
  for (const { name, scalar, revocable } of resources) {
    if (scalar === undefined || (revocable !== undefined && !withRevocable)) continue
    if (name === 'cpus') sum.cpus += scalar.value
    else if (name === 'mem') sum.mem += scalar.value
    else if (name === 'disk') sum.disk += scalar.value
    else if (name === 'gpus') sum.gpus += scalar.value
  }
  return sum
}

/** The first resource of which there is more than the limit. Sums of fractions are not exact. */
export function excessOf(amounts: SomeAmounts, limits: SomeAmounts): keyof Amounts | undefined {
  return AMOUNT_NAMES.find(
    (name) => (amounts[name] ?? 0) > (limits[name] ?? Number.POSITIVE_INFINITY) + 0.0005,
  )
}

export function atLeastNothing({ cpus, mem, disk, gpus }: Amounts): Amounts {
  const { max } = Math
  return { cpus: max(0, cpus), mem: max(0, mem), disk: max(0, disk), gpus: max(0, gpus) }
}
