/**
 * Usage in the registry: one record for each day, and one for each agent that says which of its
 * batches are counted. Both change in one entry of the log, so no batch counts twice.
 *
 * The id of a day is `ORIGIN/DAY`. A registry adds only to the days of its own origin, and a restore
 * brings other origins' days. So a restore can be repeated, and keeps what was counted before it.
 */
import type { SavedUsageDay, UsageBatch } from '../../protocol/master/usage.ts'
import { addRow, bounded, DAYS_MAX, type Rows, rowsOf, sizeOf } from '../usage/rows.ts'
import { decodeRows, encodeRows } from '../usage/stored.ts'
import { type Change, type Contents, isMember, put } from './contents.ts'

/** How long the cursor of an agent that has left is kept, in days. */
const CURSOR_DAYS = 14
const originId = 'own'

export interface AgentBatches {
  readonly agent_id: string
  readonly batches: readonly UsageBatch[]
}

export interface StoredDay {
  readonly origin: string
  readonly day: number
  readonly data: Uint8Array
}

const idOf = ({ origin, day }: Omit<StoredDay, 'data'>) => `${origin}/${day}`

export function storedDays({ usageDays }: Contents): StoredDay[] {
  return [...usageDays].map(([id, data]) => {
    const [origin = '', day] = id.split('/')
    return { origin, day: Number(day), data }
  })
}

/**
 * The changes that count new batches.
 * @param newOrigin unique; used if the registry has no origin yet
 */
export function countUsage(
  contents: Contents,
  agents: readonly AgentBatches[],
  today: number,
  newOrigin: string,
): Change[] {
  const origin = contents.usageOrigin.get(originId) ?? newOrigin
  const changes: Change[] = []
  const days = new Map<number, Rows>()
  const rowsOn = (day: number) => {
    const rows = days.get(day) ?? rowsOf(decodeRows(contents.usageDays.get(idOf({ origin, day }))))
    days.set(day, rows)
    return rows
  }
  const counted = new Map<string, number>()
  for (const { agent_id: id, batches } of agents) {
    for (const { sequence, days } of batches) {
      if (sequence <= (counted.get(id) ?? contents.usageCursors.get(id)?.sequence ?? 0)) continue
      counted.set(id, sequence)
      for (const { day, rows } of days) {
        // Only a wrong clock gives other days.
        const sums = rowsOn(day <= today && day > today - DAYS_MAX ? day : today)
        for (const row of rows) addRow(sums, row, row)
      }
    }
  }
  if (counted.size === 0) return []
  if (!contents.usageOrigin.has(originId)) changes.push(put('usageOrigin', originId, origin))
  if (!contents.usageDays.has(idOf({ origin, day: today })))
    changes.push(...staleCursors(contents, today))
  for (const [id, sequence] of counted)
    changes.push(put('usageCursors', id, { sequence, day: today }))
  const written = [...days].map(([day, rows]) => ({
    origin,
    day,
    data: encodeRows(bounded(rows).values()),
  }))
  return [...changes, ...writeDays(contents, written)]
}

function staleCursors(contents: Contents, today: number): Change[] {
  return [...contents.usageCursors]
    .filter(([id, { day }]) => day < today - CURSOR_DAYS && !isMember(contents, id))
    .map(([id]) => ({ kind: 'usageCursors', id }))
}

/** Old days go by their number, not by their age: a clock that is set ahead must not delete a year. */
function writeDays(contents: Contents, written: readonly StoredDay[]): Change[] {
  const present = storedDays(contents)
  const days = [...new Set([...present, ...written].map(({ day }) => day))].sort((a, b) => b - a)
  const isKept = ({ day }: StoredDay) => day >= (days[DAYS_MAX - 1] ?? 0)
  return [
    ...written.filter(isKept).map((each) => put('usageDays', idOf(each), each.data)),
    ...present
      .filter((each) => !isKept(each))
      .map((each): Change => ({ kind: 'usageDays', id: idOf(each) })),
  ]
}

export function savedUsage(contents: Contents): SavedUsageDay[] {
  return storedDays(contents).map(({ data, ...names }) => ({ ...names, rows: decodeRows(data) }))
}

/** Sums only grow, so of two copies of a day the larger one is the later. */
export function restoreUsage(contents: Contents, saved: readonly SavedUsageDay[]): Change[] {
  const total = (rows: SavedUsageDay['rows']) => rows.reduce((sum, row) => sum + sizeOf(row), 0)
  const later = saved.filter((each) => {
    const present = contents.usageDays.get(idOf(each))
    return present === undefined || total(each.rows) > total(decodeRows(present))
  })
  const written = later.map(({ origin, day, rows }) => ({ origin, day, data: encodeRows(rows) }))
  return writeDays(contents, written)
}
