/** Answers a question about usage from the rows of days. */

import type { UsageRow } from '../../protocol/master/usage.ts'
import type { UsageGroup, UsageQuery, UsageSum } from '../../protocol/operator/usage.ts'
import { type Amounts, addAmounts, dateOf, noAmounts } from './rows.ts'
import { decodeRows } from './stored.ts'

export const defaultGroups: readonly UsageGroup[] = ['role', 'owner', 'job']

type Names = Pick<UsageSum, UsageGroup | 'kind'>

/** In small steps. The sums are in no particular order. */
export function* sumUsage(
  days: ReadonlyArray<{ readonly day: number; readonly data: Uint8Array }>,
  query: UsageQuery,
  isSeen: (row: UsageRow) => boolean,
): Generator<void, UsageSum[]> {
  const by = new Set(query.by ?? defaultGroups)
  const sums = new Map<string, readonly [Names, Amounts]>()
  for (const { day, data } of days) {
    const date = dateOf(day)
    for (const row of decodeRows(data)) {
      yield
      if (!matches(row, query) || !isSeen(row)) continue
      const names = {
        ...(by.has('month') && { month: date.slice(0, 7) }),
        ...(by.has('day') && { day: date }),
        ...(by.has('role') && { role: row.role }),
        ...(by.has('owner') && { owner: row.owner }),
        ...(by.has('job') && { kind: row.kind, job: row.job }),
      }
      const key = JSON.stringify(Object.values(names))
      const sum = sums.get(key) ?? [names, { ...noAmounts }]
      sums.set(key, sum)
      addAmounts(sum[1], row)
    }
  }
  const all: UsageSum[] = []
  for (const [names, amounts] of sums.values()) {
    all.push(Object.assign(names, inHours(amounts)))
    yield
  }
  return all
}

function matches(row: UsageRow, { role, owner, job }: UsageQuery): boolean {
  return (
    (role === undefined || row.role === role || row.role.startsWith(`${role}/`)) &&
    (owner === undefined || row.owner === owner) &&
    (job === undefined || row.job === job || `${row.role}/${row.job}` === job)
  )
}

function inHours({ tasks, cpu_secs, cpu_used_secs, mem_mb_secs, gpu_secs }: Amounts) {
  const hours = (seconds: number) => Number((seconds / 3600).toFixed(6))
  return {
    tasks,
    cpu_hours: hours(cpu_secs),
    cpu_used_hours: hours(cpu_used_secs),
    mem_gb_hours: hours(mem_mb_secs / 1024),
    gpu_hours: hours(gpu_secs),
  }
}
