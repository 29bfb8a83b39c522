/**
 * Calculates the due times of a job from its schedule (schedule-syntax.ts).
 *
 * Each due time is calculated from the rule, not from the previous one, so nothing drifts: the 31st
 * stays the 31st after February, and 02:30 stays 02:30 after a night without that time.
 */
import type { Cron } from 'croner'
// conda-forge builds the Node of the packages without Temporal.
import { Temporal } from 'temporal-polyfill'
import { ok, type Result } from '../../protocol/result.ts'
import { parseSchedule, type RepeatingInterval } from './schedule-syntax.ts'

/** Due times in ms since the Unix epoch. */
export interface Schedule {
  /** The first one after `afterMs`; undefined if there is none. */
  next(afterMs: number): number | undefined
  /** The last one that is not after `untilMs`; undefined if there is none. */
  last(untilMs: number): number | undefined
}

/** @param anchorMs start of schedules that do not define one */
export function readSchedule(given: string, zone: string, anchorMs: number): Result<Schedule> {
  const parsed = parseSchedule(given, zone)
  if (!parsed.ok) return parsed
  const rule = parsed.value
  if (rule.kind === 'cron') return ok(cronSchedule(rule.cron))
  if (rule.kind === 'interval') return ok(intervalSchedule(rule, zone, anchorMs))
  return ok(periodicSchedule((k) => anchorMs + (k + 1) * rule.periodMs, rule.periodMs))
}

/** The first `count` due times between two instants. */
export function dueTimes(
  schedule: Schedule,
  afterMs: number,
  count: number,
  beforeMs = Number.POSITIVE_INFINITY,
): number[] {
  const times: number[] = []
  for (let at = schedule.next(afterMs); at !== undefined && at < beforeMs; at = schedule.next(at))
    if (times.push(at) === count) break
  return times
}

function cronSchedule(cron: Cron): Schedule {
  return {
    next: (afterMs) => cron.nextRun(new Date(afterMs))?.getTime(),
    // The next full second, because croner excludes the given time.
    last: (untilMs) =>
      cron.previousRuns(1, new Date(Math.floor(untilMs / 1000) * 1000 + 1000))[0]?.getTime(),
  }
}

const DAY_MS = 86_400_000
const AVERAGE_MONTH_MS = 30.436875 * DAY_MS
/** Dates end in the year 275760, so a time this long after the start never comes. */
const HORIZON_MS = 250_000 * 12 * AVERAGE_MONTH_MS

function intervalSchedule(
  { runs, start, period: { months, days, ms } }: RepeatingInterval,
  zone: string,
  anchorMs: number,
): Schedule {
  // Documents may use aliases such as PST, which Intl knows and Temporal refuses.
  const { timeZone } = new Intl.DateTimeFormat('en-US', { timeZone: zone }).resolvedOptions()
  const givenMs = Math.floor(start?.ms ?? anchorMs)
  const first = Temporal.Instant.fromEpochMilliseconds(givenMs)
    .toZonedDateTimeISO(start?.hasOffset === false ? 'UTC' : timeZone)
    .toPlainDateTime()
  // An instant may be the second occurrence of its local time.
  const firstMs = start?.hasOffset === false ? instantOf(first, timeZone) : givenMs
  const lengthMs = months * AVERAGE_MONTH_MS + days * DAY_MS + ms
  const point = (k: number) => {
    if (k === 0) return firstMs
    if (k * lengthMs > HORIZON_MS) return Number.POSITIVE_INFINITY
    if (months + days === 0) return firstMs + k * ms
    return instantOf(first.add({ months: k * months, days: k * days }), timeZone) + k * ms
  }
  return periodicSchedule(point, lengthMs, runs)
}

/** A local time that occurs twice means the first, and a skipped one the end of the gap. */
function instantOf(local: Temporal.PlainDateTime, zone: string): number {
  const zoned = local.toZonedDateTime(zone, { disambiguation: 'earlier' })
  const isSkipped = !zoned.toPlainDateTime().equals(local)
  return ((isSkipped && zoned.getTimeZoneTransition('next')) || zoned).epochMilliseconds
}

/** Times that increase with their number, about `lengthMs` apart. */
function periodicSchedule(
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
      const dueMs = point(k)
      return k < count && Number.isFinite(dueMs) ? dueMs : undefined
    },
    last(untilMs) {
      const k = Math.min(firstAfter(untilMs), count) - 1
      return k >= 0 ? point(k) : undefined
    },
  }
}
