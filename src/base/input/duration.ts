/**
 * Parses durations in every option and file. Other packages skip parts that they do not understand,
 * which turns `1h3om` into an hour. Here the whole text must be valid.
 */
import { err, ok, type Result } from '../../../protocol/result.ts'

const DAY_MS = 86_400_000

/** Milliseconds, with all names of each unit. */
const UNITS: ReadonlyArray<readonly [ms: number, words: readonly string[]]> = [
  [7 * DAY_MS, ['w', 'week', 'weeks']],
  [DAY_MS, ['d', 'day', 'days']],
  [3_600_000, ['h', 'hr', 'hrs', 'hour', 'hours']],
  [60_000, ['m', 'min', 'mins', 'minute', 'minutes']],
  [1000, ['s', 'sec', 'secs', 'second', 'seconds']],
  [1, ['ms', 'msec', 'msecs', 'millisecond', 'milliseconds']],
]

const NUMBER = String.raw`(?:\d+(?:\.\d*)?|\.\d+)`
const WHOLE = new RegExp(String.raw`^(?:${NUMBER}\s*[a-z]+[\s,]*)+$`, 'i')
const PART = new RegExp(String.raw`(${NUMBER})\s*([a-z]+)`, 'gi')
/** `H:MM:SS`, `D-H:MM:SS` or `D-H:MM`. */
const CLOCK = /^(?:(\d+)-)?(\d+):(\d\d)(?::(\d\d(?:\.\d+)?))?$/

/** Messages hold durations as 64 bits of nanoseconds. */
const DURATION_MS_MAX = 292 * 365 * DAY_MS

/**
 * Parses `90s`, `1h30m`, `5 minutes`, `2 days, 3 hours`, `1:30:00` or `2-12:00:00` into
 * milliseconds. `m` is a minute.
 * @param alone the unit of a bare number; without it such a number is refused
 * @returns the error is the end of a sentence that begins with the text
 */
export function parseDuration(text: string, alone?: 's' | 'ms'): Result<number> {
  const ambiguity = ambiguityOf(text)
  if (ambiguity !== undefined) return err(ambiguity)
  const complete = withUnits(text.trim(), alone)
  if (!WHOLE.test(complete)) return err(wrong)
  let total = 0
  let before = Number.POSITIVE_INFINITY
  for (const [, count, word = ''] of complete.matchAll(PART)) {
    const ms = UNITS.find(([, words]) => words.includes(word.toLowerCase()))?.[0]
    if (ms === undefined || ms >= before) return err(wrong)
    total += Number(count) * ms
    before = ms
  }
  if (total > DURATION_MS_MAX) return err('is more than 292 years')
  // Fractions of a unit, as in 0.1h, leave rounding errors.
  return ok(Math.round(total * 1e6) / 1e6)
}

/** The readings of a text that has two, as the end of a sentence that begins with the text. */
export function ambiguityOf(text: string): string | undefined {
  const [, first, second] = /^(\d+):(\d\d)$/.exec(text.trim()) ?? []
  if (first !== undefined) {
    const as = (large: string, small: string) =>
      `${Number(first)}${large}${Number(second) === 0 ? '' : `${Number(second)}${small}`}`
    return `is ambiguous: write ${as('m', 's')} for minutes and seconds, or ${as('h', 'm')} for hours and minutes`
  }
  const [, days, hours] = /^(\d+)-([01]?\d|2[0-3])$/.exec(text.trim()) ?? []
  if (days !== undefined) return `is ambiguous: write ${days}d${Number(hours)}h for days and hours`
  // Beside another unit, as in 1H30M, it can only be a minute.
  const [, count] = new RegExp(String.raw`^(${NUMBER})\s*M[\s,]*$`).exec(text.trim()) ?? []
  return count && `is ambiguous: write ${count}m for minutes, or give months in days, as in 30d`
}

/** Where a point in time would make sense too, such a text must not pass as a duration. */
export function isTimeOfDay(text: string): boolean {
  return /^\d\d?:\d\d(?::\d\d(?:\.\d+)?)?$/.test(text.trim())
}

const wrong = 'must be a duration such as 30s, 5m, 1h30m or 500ms'

function withUnits(text: string, alone: string | undefined): string {
  const [, days = '0', hours, minutes, seconds = '0'] = CLOCK.exec(text) ?? []
  if (hours !== undefined) return `${days}d${hours}h${minutes}m${seconds}s`
  return alone !== undefined && new RegExp(`^${NUMBER}$`).test(text) ? `${text}${alone}` : text
}
