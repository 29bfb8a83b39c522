/**
 * Schedules of jobs, in one of these forms:
 *
 * 0 3 * * *                            cron, in the job's time zone
 * every 15m                            from the job's creation on
 * R5/2026-01-31T02:30/P1M              ISO 8601: how often, from when, how far apart
 *
 * Each due time is calculated from the rule, not from the previous one, so nothing drifts: the 31st
 * stays the 31st after February, and 02:30 stays 02:30 after a night without that time.
 */
import { Cron } from 'croner'
import { err, ok, type Result } from '../../protocol/result.ts'
import { parseDuration } from '../input/duration.ts'
import { nearest } from '../input/suggestions.ts'
import { type Field, ruled, text } from './fields.ts'
import { instantOf, isZone, wallAt } from './zones.ts'

/** Due times in ms since the Unix epoch. */
export interface Schedule {
  /** The first one after `afterMs`; undefined if there is none. */
  next(afterMs: number): number | undefined
  /** The last one that is not after `untilMs`; undefined if there is none. */
  last(untilMs: number): number | undefined
}

/** @param anchorMs start of schedules that do not define one */
export function readSchedule(given: string, zone: string, anchorMs: number): Result<Schedule> {
  const rule = given.trim()
  if (/^every\b/i.test(rule)) return readEvery(rule.slice('every'.length), anchorMs)
  if (/^R\d*\//i.test(rule)) return readRepeats(rule, zone, anchorMs)
  return readCron(rule, zone)
}

function readCron(rule: string, zone: string): Result<Schedule> {
  const fields = rule.split(/\s+/)
  if (fields.length !== 5 && !rule.startsWith('@')) {
    const shorter =
      fields.length === 6 ? `; without seconds it is "${fields.slice(1).join(' ')}"` : ''
    return err(
      `"${rule}" has ${fields.length} fields instead of minute, hour, day, month and weekday${shorter}`,
    )
  }
  let cron: Cron
  try {
    cron = new Cron(rule, { timezone: zone, mode: '5-part', fixedTimeRule: 'no-wildcard' })
  } catch (error) {
    const reason = (error as Error).message.replace(/^Cron\w*: /, '').replace(/\.$/, '')
    return err(`${reason}. A schedule is "0 3 * * *", "every 15m" or "R/2026-01-31T02:30/P1D"`)
  }
  return ok({
    next: (afterMs) => cron.nextRun(new Date(afterMs))?.getTime(),
    // The next full second, because croner excludes the given time.
    last: (untilMs) =>
      cron.previousRuns(1, new Date(Math.floor(untilMs / 1000) * 1000 + 1000))[0]?.getTime(),
  })
}

function readEvery(period: string, anchorMs: number): Result<Schedule> {
  const duration = parseDuration(period)
  if (!duration.ok) return err(`"every${period}": ${duration.error}`)
  if (duration.value < 1000) return err('a job may run at most once a second')
  return ok(grid((k) => anchorMs + (k + 1) * duration.value, duration.value))
}

const PERIOD =
  /^P(?:(\d+)Y)?(?:(\d+)M)?(?:(\d+)W)?(?:(\d+)D)?(?:T(?=\d)(?:(\d+)H)?(?:(\d+)M)?(?:(\d+)S)?)?$/i
const START = /^\d{4}-\d\d-\d\dT\d\d:\d\d(?::\d\d(?:\.\d+)?)?(Z|[+-]\d\d:?\d\d)?$/i
const HOUR_MS = 3_600_000
const DAY_MS = 24 * HOUR_MS

function readRepeats(rule: string, zone: string, anchorMs: number): Result<Schedule> {
  const [repeats = '', start = '', period = '', ...more] = rule.split('/')
  const [, years, months, weeks, days, hours, minutes, seconds] = PERIOD.exec(period) ?? []
  const count = (digits: string | undefined) => Number(digits ?? 0)
  const monthStep = 12 * count(years) + count(months)
  const dayStep = 7 * count(weeks) + count(days)
  const restMs = count(hours) * HOUR_MS + count(minutes) * 60_000 + count(seconds) * 1000
  const lengthMs = (monthStep * 30.436875 + dayStep) * DAY_MS + restMs
  if (lengthMs === 0 || more.length > 0) {
    return err(`"${rule}" must be R, a start and a period, as in R/2026-01-31T02:30/P1D`)
  }
  const [, offset] = START.exec(start) ?? []
  if (start !== '' && !START.test(start)) {
    return err(`"${start}" must be a date and a time, as in 2026-01-31T02:30 or with an offset`)
  }
  const wallMs =
    start === '' || offset !== undefined
      ? wallAt(zone, start === '' ? anchorMs : Date.parse(start))
      : Date.parse(`${start}Z`)
  if (Number.isNaN(wallMs)) return err(`"${start}" is not a date`)
  const point = (k: number) => {
    const date = addMonths(wallMs, k * monthStep) + k * dayStep * DAY_MS
    return instantOf(zone, date) + k * restMs
  }
  const runs = repeats.length > 1 ? Number(repeats.slice(1)) : Number.POSITIVE_INFINITY
  return ok(grid(point, lengthMs, runs))
}

/** In a month without a 31st, its last day is used. */
function addMonths(wallMs: number, months: number): number {
  if (months === 0) return wallMs
  const date = new Date(wallMs)
  const day = date.getUTCDate()
  date.setUTCDate(1)
  date.setUTCMonth(date.getUTCMonth() + months)
  const lastDay = new Date(Date.UTC(date.getUTCFullYear(), date.getUTCMonth() + 1, 0)).getUTCDate()
  date.setUTCDate(Math.min(day, lastDay))
  return date.getTime()
}

/** Times that increase with their number, about `lengthMs` apart. */
function grid(
  point: (k: number) => number,
  lengthMs: number,
  count = Number.POSITIVE_INFINITY,
): Schedule {
  /** The number of the first time after an instant. */
  const firstAfter = (instantMs: number) => {
    let k = Math.max(0, Math.floor((instantMs - point(0)) / lengthMs))
    while (k > 0 && point(k - 1) > instantMs) k--
    while (point(k) <= instantMs) k++
    return k
  }
  return {
    next(afterMs) {
      const k = firstAfter(afterMs)
      return k < count ? point(k) : undefined
    },
    last(untilMs) {
      const k = Math.min(firstAfter(untilMs), count) - 1
      return k >= 0 ? point(k) : undefined
    },
  }
}

export const schedule: Field<string> = ruled(text('a schedule'), (given) => {
  const read = readSchedule(given, 'UTC', 0)
  if (!read.ok) return `cannot be read: ${read.error}`
  const isCron = !/^(every|R\d*\/)/i.test(given.trim())
  return isCron && read.value.next(0) === undefined
    ? `never comes: there is no such day`
    : undefined
})

export const zone: Field<string> = ruled(text('a time zone'), (name) =>
  isZone(name) ? undefined : `is not a time zone: ${name}; ${zoneLike(name)}`,
)

/** `berlin` and `Europe/Berln` mean Europe/Berlin. */
function zoneLike(name: string): string {
  const zones = Intl.supportedValuesOf('timeZone')
  const city = `/${name.replaceAll(' ', '_').toLowerCase()}`
  const near = zones.find((each) => each.toLowerCase().endsWith(city)) ?? nearest(name, zones)
  return near === undefined ? 'there are Europe/Berlin, UTC and the like' : `did you mean ${near}?`
}
