/** Whether services and jobs stay within the limit of their role, however idle that role is. Pure. */
import type { JobDocument, ServiceDocument } from '../spec.ts'
import { ownStorage } from '../storage.ts'
import {
  AMOUNT_NAMES,
  type Amounts,
  excessOf,
  noAmounts,
  type SomeAmounts,
  toAmounts,
} from './amounts.ts'
import { quantityText } from './obstacles.ts'

/** What this many tasks count in a quota, with their volumes. Revocable resources are outside it. */
export function quotaUseOf(document: ServiceDocument | JobDocument, count: number): Amounts {
  if (document.class === 'spare') return noAmounts()
  const use = toAmounts(document, count)
  for (const size of Object.values(ownStorage(document) ?? {})) use.disk += count * size
  return use
}

/** What the limits leave. A resource without a limit is absent. */
export function leftOf(limits: SomeAmounts, used: Amounts): SomeAmounts {
  const limited = AMOUNT_NAMES.filter((name) => limits[name] !== undefined)
  return Object.fromEntries(limited.map((name) => [name, (limits[name] ?? 0) - used[name]]))
}

/**
 * Follows the name of the service or job.
 * @param beside what the services before it in the same documents use
 */
export function quotaExcess(
  role: string,
  limits: SomeAmounts,
  use: Amounts,
  beside: Amounts,
): string | undefined {
  const exceeds = (name: keyof Amounts, amount: number) => excessOf({ [name]: amount }, limits)
  const name = AMOUNT_NAMES.find((each) => use[each] > 0 && exceeds(each, use[each] + beside[each]))
  if (name === undefined) return undefined
  const wanted = exceeds(name, use[name])
    ? quantityText(name, use[name])
    : `${quantityText(name, use[name] + beside[name])} with the services above`
  return `exceeds the quota of the role ${role}: wants ${wanted}, and the limit is ${quantityText(name, limits[name] ?? 0)}`
}
