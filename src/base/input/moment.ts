/** Times in the past, as people type them. */
import { isTimeOfDay, parseDuration } from './duration.ts'

/** A second, a day, a month or a year ends later than it starts. In milliseconds since the Unix epoch. */
export interface Moment {
  readonly startMs: number
  readonly endMs: number
}

const date = /^(2\d{3})(?:-(\d\d)(?:-(\d\d))?)?$/

/** A day or nothing, then `22:48`, `22:48:05`, `9am` or `9:30 pm`, then a zone or nothing. */
const withTime =
  /^(?:(today|yesterday|\d{4}-\d\d-\d\d)(?:t|,? (?:at )?))?(\d\d?)(?=:| ?[ap])(?::([0-5]\d)(?::([0-5]\d)(\.\d+)?)?)? ?(?:([ap])\.?m\.?)? ?(z|utc|[+-]\d\d:?\d\d)?$/

/**
 * A duration before now, `today`, `yesterday` or a date, each with or without a time, the last time that a clock
 * showed, or a Unix time. Without a zone, it is local time. Undefined for any other text.
 */
export function parseMoment(given: string, nowMs: number): Moment | undefined {
  const text = given
    .trim()
    .toLowerCase()
    .replaceAll(/\s+/g, ' ')
    .replace(/^(.+) (today|yesterday)$/, '$2 $1')
  const day = dayOf(text, nowMs)
  if (day !== undefined) return period(day)
  if (withTime.test(text) || isTimeOfDay(text)) return clockTime(text, nowMs)
  if (/^\d{9,10}(\.\d+)?$/.test(text)) return instant(Math.round(Number(text) * 1000))
  // A shorter number, such as 2248, could be seconds or a time of day.
  const duration = parseDuration(text.replace(/ ago$/, ''))
  return duration.ok ? instant(Math.max(0, nowMs - duration.value)) : undefined
}

/** The year, and maybe the month and the day. */
function dayOf(text: string, nowMs: number): number[] | undefined {
  const now = new Date(nowMs)
  const daysAgo = ['today', 'yesterday'].indexOf(text)
  if (daysAgo >= 0) return [now.getFullYear(), now.getMonth(), now.getDate() - daysAgo]
  const [, year, month, day] = date.exec(text) ?? []
  const y = Number(year)
  const m = Number(month ?? 1) - 1
  const d = Number(day ?? 1)
  if (new Date(y, m, d).getMonth() !== m || (!month && y > now.getFullYear())) return undefined
  return [y, m, d].slice(0, day ? 3 : month ? 2 : 1)
}

function clockTime(text: string, nowMs: number): Moment | undefined {
  const [, day, hours, minutes = '0', seconds, fraction, half, zone] = withTime.exec(text) ?? []
  const [year, month = 0, first = 1] = dayOf(day ?? 'today', nowMs) ?? []
  if (year === undefined || !(Number(hours) <= (half ? 12 : 23))) return undefined
  const hour = half ? (Number(hours) % 12) + (half === 'p' ? 12 : 0) : Number(hours)
  const [, sign, zoneHours = 0, zoneMinutes = 0] = /([+-])(\d\d):?(\d\d)/.exec(zone ?? '') ?? []
  const offsetMs =
    (sign === '-' ? -60_000 : 60_000) * (Number(zoneHours) * 60 + Number(zoneMinutes))
  const on = (days: number) => {
    const fields = [year, month, first + days, hour, Number(minutes), Number(seconds ?? 0)] as const
    const ms = zone ? Date.UTC(...fields) - offsetMs : new Date(...fields).getTime()
    return ms + Math.round(Number(fraction ?? 0) * 1000)
  }
  // Another zone may be a day ahead or behind.
  const startMs = day ? on(0) : ([1, 0, -1].map(on).find((ms) => ms <= nowMs) ?? on(-2))
  // Tables print whole seconds, and such a time covers all that they show with it.
  return { startMs, endMs: startMs + (seconds && !fraction ? 1000 : 0) }
}

const instant = (ms: number): Moment => ({ startMs: ms, endMs: ms })

/** @param fields the year, and maybe the month and the day */
function period(fields: readonly number[]): Moment {
  const startOf = ([year = 0, month = 0, day = 1]: readonly number[]) =>
    new Date(year, month, day).getTime()
  return { startMs: startOf(fields), endMs: startOf([...fields.slice(0, -1), fields.at(-1)! + 1]) }
}
