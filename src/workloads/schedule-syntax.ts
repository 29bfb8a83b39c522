/**
 * Parses and validates the schedules of jobs, which have one of these forms:
 *
 * 0 3 * * *                            cron, in the job's time zone
 * every 15m                            from the job's creation on
 * R5/2026-01-31T02:30/P1M              ISO 8601: how often, from when, how far apart
 *
 * Due times are calculated in schedule.ts, so that commands that only validate a document do not
 * load Temporal.
 */
import { Cron } from 'croner'
import { err, ok, type Result } from '../../protocol/result.ts'
import { isTimeOfDay, parseDuration } from '../base/input/duration.ts'
import { nearest } from '../base/input/suggestions.ts'
import { type Field, text, withRule } from './fields.ts'

export type ScheduleRule =
  | { readonly kind: 'cron'; readonly cron: Cron }
  | { readonly kind: 'every'; readonly periodMs: number }
  | RepeatingInterval

export interface RepeatingInterval {
  readonly kind: 'interval'
  readonly runs: number
  /** Without an offset, `ms` is the local time as if it were UTC. */
  readonly start: { readonly ms: number; readonly hasOffset: boolean } | undefined
  /** Months and days follow the calendar; `ms` is elapsed time. */
  readonly period: { readonly months: number; readonly days: number; readonly ms: number }
}

export function parseSchedule(given: string, zone: string): Result<ScheduleRule> {
  const rule = given.trim()
  if (/^every\b/i.test(rule)) return parseEvery(rule.slice('every'.length))
  if (/^R\d*\//i.test(rule)) return parseInterval(rule)
  return parseCron(rule, zone)
}

function parseCron(rule: string, zone: string): Result<ScheduleRule> {
  const fields = rule.split(/\s+/)
  if (fields.length !== 5 && !rule.startsWith('@')) {
    const shorter =
      fields.length === 6 ? `; without seconds it is "${fields.slice(1).join(' ')}"` : ''
    return err(
      `"${rule}" has ${fields.length} fields instead of minute, hour, day, month and weekday${shorter}`,
    )
  }
  try {
    const cron = new Cron(rule, { timezone: zone, mode: '5-part', fixedTimeRule: 'no-wildcard' })
    return ok({ kind: 'cron', cron })
  } catch (error) {
    const reason = (error as Error).message.replace(/^Cron\w*: /, '').replace(/\.$/, '')
    return err(`${reason}. A schedule is "0 3 * * *", "every 15m" or "R/2026-01-31T02:30/P1D"`)
  }
}

function parseEvery(period: string): Result<ScheduleRule> {
  if (isTimeOfDay(period))
    return err(
      `"every${period}" is ambiguous: write a period as in "every 3h", or a time of day as in "0 3 * * *"`,
    )
  const duration = parseDuration(period)
  if (!duration.ok) return err(`"every${period}": ${duration.error}`)
  if (duration.value < 1000) return err('a job may run at most once a second')
  return ok({ kind: 'every', periodMs: duration.value })
}

const PERIOD =
  /^P(?:(\d+)Y)?(?:(\d+)M)?(?:(\d+)W)?(?:(\d+)D)?(?:T(?=\d)(?:(\d+)H)?(?:(\d+)M)?(?:(\d+)S)?)?$/i
const START = /^\d{4}-\d\d-\d\dT\d\d:\d\d(?::\d\d(?:\.\d+)?)?(Z|[+-]\d\d:?\d\d)?$/i

function parseInterval(rule: string): Result<ScheduleRule> {
  const [repeats = '', start = '', duration = '', ...more] = rule.split('/')
  const [, years, months, weeks, days, hours, minutes, seconds] = PERIOD.exec(duration) ?? []
  const count = (digits: string | undefined) => Number(digits ?? 0)
  const period = {
    months: 12 * count(years) + count(months),
    days: 7 * count(weeks) + count(days),
    ms: count(hours) * 3_600_000 + count(minutes) * 60_000 + count(seconds) * 1000,
  }
  if (period.months + period.days + period.ms === 0 || more.length > 0) {
    return err(`"${rule}" must be R, a start and a period, as in R/2026-01-31T02:30/P1D`)
  }
  const runs = repeats.length > 1 ? Number(repeats.slice(1)) : Number.POSITIVE_INFINITY
  if (start === '') return ok({ kind: 'interval', runs, start: undefined, period })
  const match = START.exec(start)
  if (match === null) {
    return err(`"${start}" must be a date and a time, as in 2026-01-31T02:30 or with an offset`)
  }
  const hasOffset = match[1] !== undefined
  const ms = Date.parse(hasOffset ? start : `${start}Z`)
  if (Number.isNaN(ms)) return err(`"${start}" is not a date`)
  return ok({ kind: 'interval', runs, start: { ms, hasOffset }, period })
}

export const schedule: Field<string> = withRule(text('a schedule'), (given) => {
  const rule = parseSchedule(given, 'UTC')
  if (!rule.ok) return `cannot be read: ${rule.error}`
  return rule.value.kind === 'cron' && rule.value.cron.nextRun(new Date(0)) === null
    ? 'never comes: there is no such day'
    : undefined
})

export const zone: Field<string> = withRule(text('a time zone'), (name) =>
  isZone(name) ? undefined : `is not a time zone: ${name}; ${suggestZone(name)}`,
)

function isZone(timeZone: string): boolean {
  // The default. A format takes longer to make than the rest of a job's document takes to read.
  if (timeZone === 'UTC') return true
  try {
    new Intl.DateTimeFormat('en-US', { timeZone })
    return true
  } catch {
    return false
  }
}

/** `berlin` and `Europe/Berln` mean Europe/Berlin. */
function suggestZone(name: string): string {
  const zones = Intl.supportedValuesOf('timeZone')
  const city = `/${name.replaceAll(' ', '_').toLowerCase()}`
  const near = zones.find((each) => each.toLowerCase().endsWith(city)) ?? nearest(name, zones)
  return near === undefined ? 'there are Europe/Berlin, UTC and the like' : `did you mean ${near}?`
}
