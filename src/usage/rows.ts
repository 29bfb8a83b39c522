/** The arithmetic of usage: adds rows up, and keeps their number bounded. */
import type { UsageRow } from '../../protocol/master/usage.ts'

export const DAY_MS = 86_400_000
/** Number of days that are kept: a year, and time to report on it. */
export const DAYS_MAX = 400

export type Account = Pick<UsageRow, 'role' | 'owner' | 'user' | 'kind' | 'job'>
export type Amounts = Omit<UsageRow, keyof Account>

/** By `keyOf`. */
export type Rows = Map<string, UsageRow>

export const noAmounts: Readonly<Amounts> = {
  tasks: 0,
  cpu_secs: 0,
  cpu_used_secs: 0,
  mem_mb_secs: 0,
  gpu_secs: 0,
}

/** The schema's maximum. */
const AMOUNT_MAX = 1e18

export function dayOf(timeMs: number): number {
  return Math.min(2_000_000, Math.max(0, Math.floor(timeMs / DAY_MS)))
}

/** As `2026-03-31`. */
export function dateOf(day: number): string {
  return new Date(day * DAY_MS).toISOString().slice(0, 10)
}

export function addAmounts(sum: Amounts, more: Amounts): void {
  for (const name of Object.keys(noAmounts) as Array<keyof Amounts>)
    sum[name] = Math.min(AMOUNT_MAX, sum[name] + more[name])
}

export function addRow(rows: Rows, account: Account, amounts: Amounts): void {
  const { role, owner, user, kind, job } = account
  const key = JSON.stringify([role, owner, user, kind, job])
  const row = rows.get(key) ?? { role, owner, user, kind, job, ...noAmounts }
  rows.set(key, row)
  addAmounts(row, amounts)
}

export function rowsOf(list: Iterable<UsageRow>): Rows {
  const rows: Rows = new Map()
  for (const row of list) addRow(rows, row, row)
  return rows
}

/** For ranking. A GB counts as a quarter of a CPU, and a GPU as ten. */
export function sizeOf({ cpu_secs, cpu_used_secs, mem_mb_secs, gpu_secs }: Amounts): number {
  return Math.max(cpu_secs, cpu_used_secs) + mem_mb_secs / 4096 + gpu_secs * 10
}

/** How many rows of a day may have a name, and what the others lose. */
const limits: ReadonlyArray<readonly [keyof Account, number, Partial<Account>]> = [
  ['job', 500, { kind: 'other', job: '' }],
  ['owner', 1000, { owner: '', user: '' }],
  ['role', 1500, { role: '' }],
]

/** No day has more rows. */
export const ROWS_MAX = 1501

/** Merges the smallest jobs of a day, then the smallest owners, then roles. The total stays. */
export function bounded(given: Rows): Rows {
  let rows = given
  let kept = (_: UsageRow) => false
  for (const [name, limit, lost] of limits) {
    const named = [...rows.values()].filter((row) => row[name] !== '')
    if (named.length > limit) {
      const free = named.filter((row) => !kept(row)).sort((a, b) => sizeOf(a) - sizeOf(b))
      const small = new Set(free.slice(0, named.length - limit))
      rows = rowsOf([...rows.values()].map((row) => (small.has(row) ? { ...row, ...lost } : row)))
    }
    kept = (row) => row[name] !== ''
  }
  return rows
}
