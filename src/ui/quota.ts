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

/**
 * The configuration to send; undefined if no field was changed. It replaces the whole quota, so the
 * changes are merged into the present one, which others may have changed since.
 * @throws Refused if a field is not a number
 */
export function changedQuota(role: RoleRow, before: QuotaTexts, after: QuotaTexts) {
  let isChanged = false
  const merged = (kind: Kind) => {
    const amounts = new Map(Object.entries(role.quota[kind]))
    for (const [name, text] of Object.entries(after[kind])) {
      if (text.trim() === (before[kind][name] ?? '')) continue
      isChanged = true
      if (text.trim() === '') amounts.delete(name)
      else amounts.set(name, numberIn(text))
    }
    return Object.fromEntries([...amounts].map(([name, value]) => [name, { value }]))
  }
  const config = { role: role.name, guarantees: merged('guarantees'), limits: merged('limits') }
  return isChanged ? config : undefined
}

/** @throws Refused */
export function numberIn(text: string): number {
  const value = text.trim() === '' ? Number.NaN : Number(text)
  if (Number.isFinite(value) && value >= 0) return value
  throw new Refused(`"${text}" is not an amount.`, 'Enter a number such as 1.5.', '')
}
