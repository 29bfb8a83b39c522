/** The quota fields in the form of a role. Empty fields mean no guarantee and no limit. */

import { Refused } from './calls.ts'
import type { RoleRow } from './view-models/index.ts'

export const quotaKinds = ['guarantees', 'limits'] as const
type Kind = (typeof quotaKinds)[number]

/** The texts of the fields, by kind and resource. */
export type QuotaTexts = Readonly<Record<Kind, Readonly<Record<string, string>>>>

const titles = { cpus: 'CPUs', mem: 'Memory, MB', disk: 'Disk, MB', gpus: 'GPUs' }

/** Names and titles: the resources that the cluster has, and any others in the quota. */
export function quotaFields({ amounts, quota }: RoleRow): (readonly [string, string])[] {
  const names = new Set(['cpus', 'mem', 'disk', ...amounts.map(({ name }) => name)])
  for (const kind of quotaKinds) for (const name of Object.keys(quota[kind])) names.add(name)
  return [...names].map((name) => [name, titles[name as keyof typeof titles] ?? name])
}

export function quotaTexts({ quota }: RoleRow): QuotaTexts {
  const texts = (kind: Kind) =>
    Object.fromEntries(Object.entries(quota[kind]).map(([name, value]) => [name, String(value)]))
  return { guarantees: texts('guarantees'), limits: texts('limits') }
}

/** The quota of a role, as UPDATE_QUOTA takes it. */
export function quotaConfig({ name, quota }: Pick<RoleRow, 'name' | 'quota'>) {
  const scalars = (kind: Kind) =>
    Object.fromEntries(Object.entries(quota[kind]).map(([of, value]) => [of, { value }]))
  return { role: name, guarantees: scalars('guarantees'), limits: scalars('limits') }
}

/**
 * The configuration to send; undefined if no field was changed. It replaces the whole quota, so the
 * changes are merged into the present one, which others may have changed since.
 * @throws Refused if a field is not a number, or a guarantee is above its limit
 */
export function changedQuota(role: RoleRow, before: QuotaTexts, after: QuotaTexts) {
  let isChanged = false
  const merged = (kind: Kind) => {
    const amounts = new Map(Object.entries(role.quota[kind]))
    for (const [name, text] of Object.entries(after[kind])) {
      if (text.trim() === (before[kind][name] ?? '')) continue
      isChanged = true
      if (text.trim() === '') amounts.delete(name)
      else amounts.set(name, amountIn(text))
    }
    return Object.fromEntries(amounts)
  }
  const quota = { guarantees: merged('guarantees'), limits: merged('limits') }
  if (!isChanged) return undefined
  for (const [name, title] of quotaFields(role))
    if ((quota.guarantees[name] ?? 0) > (quota.limits[name] ?? Number.POSITIVE_INFINITY))
      throw new Refused(
        `${title}: the guarantee is above the limit.`,
        'Lower it, or raise the limit.',
        '',
      )
  return quotaConfig({ name: role.name, quota })
}

/**
 * The weight to send; undefined if its field was not changed.
 * @throws Refused
 */
export function changedWeight(before: string, after: string): number | undefined {
  if (after.trim() === before) return undefined
  const weight = Number(after)
  if (Number.isFinite(weight) && weight > 0) return weight
  throw new Refused('The weight must be a number above 0.', 'The default is 1.', '')
}

function amountIn(text: string): number {
  const value = Number(text)
  if (Number.isFinite(value) && value >= 0) return value
  throw new Refused(`"${text}" is not an amount.`, 'Enter a number such as 1.5.', '')
}
