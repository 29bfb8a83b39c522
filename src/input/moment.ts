/** Times in the past, as people type them. */
import { parseDuration } from './duration.ts'

/** A day, a month or a year ends later than it starts. In milliseconds since the Unix epoch. */
export interface Moment {
  readonly startMs: number
  readonly endMs: number
}

const written =
  /^(2\d{3})(?:-(\d\d)(?:-(\d\d)(?:[t ]+(\d\d?):(\d\d)(?::(\d\d(?:\.\d+)?))? *(z|utc|[+-]\d\d:?\d\d)?)?)?)?$/

/** `22:48`, `9am` or `9:30 pm`. */
const timeOfDay = /^(?=.*[:m])(?!(?:1[3-9]|2\d).*m)([01]?\d|2[0-3])(?::([0-5]\d))? *([ap]m)?$/

/**
 * A duration before now, `today`, `yesterday`, the last time that a clock showed, or a date with or without a time. Without a zone, it is
 * local time. Undefined for any other text.
 */
export function parseMoment(given: string, nowMs: number): Moment | undefined {
  const text = given.trim().toLowerCase()
  const daysAgo = ['today', 'yesterday'].indexOf(text)
  if (daysAgo >= 0) {
    const now = new Date(nowMs)
    return period([now.getFullYear(), now.getMonth(), now.getDate() - daysAgo])
  }
  const [, hours, minutes = '0', half] = timeOfDay.exec(text) ?? []
  if (hours !== undefined) {
    const hour =
      half === undefined ? Number(hours) : (Number(hours) % 12) + (half === 'pm' ? 12 : 0)
    const time = new Date(nowMs)
    if (time.setHours(hour, Number(minutes), 0, 0) > nowMs) time.setDate(time.getDate() - 1)
    return instant(time.getTime())
  }
  const [, year, month, day, hour, minute, second = '0', zone] = written.exec(text) ?? []
  if (year === undefined) {
    const duration = parseDuration(text.replace(/ +ago$/, ''), 's')
    return duration.ok ? instant(Math.max(0, nowMs - duration.value)) : undefined
  }
  const [y, m, d] = [Number(year), Number(month ?? 1) - 1, Number(day ?? 1)]
  if (new Date(y, m, d).getMonth() !== m) return undefined
  if (hour === undefined) return period([y, m, d].slice(0, day ? 3 : month ? 2 : 1))
  const offset = zone === 'utc' ? 'Z' : (zone ?? '').toUpperCase()
  const ms = Date.parse(`${year}-${month}-${day}T${hour.padStart(2, '0')}:${minute}${offset}`)
  return Number.isNaN(ms) ? undefined : instant(ms + Number(second) * 1000)
}

const instant = (ms: number): Moment => ({ startMs: ms, endMs: ms })

/** @param fields the year, and maybe the month and the day */
function period(fields: readonly number[]): Moment {
  const startOf = ([year = 0, month = 0, day = 1]: readonly number[]) =>
    new Date(year, month, day).getTime()
  return { startMs: startOf(fields), endMs: startOf([...fields.slice(0, -1), fields.at(-1)! + 1]) }
}
