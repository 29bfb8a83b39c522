/**
 * Parses durations in every option and file. Other packages skip parts that they do not understand,
 * which turns `1h3om` into an hour. Here the whole text must be valid.
 */
import { err, ok, type Result } from '../../protocol/result.ts'

const DAY_MS = 86_400_000

/**
 * Milliseconds, with all names of each unit. Single letters must be lower case, because elsewhere
 * `M` means a month.
 */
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

/** Messages hold durations as 64 bits of nanoseconds. */
const DURATION_MS_MAX = 292 * 365 * DAY_MS

/**
 * Parses `90s`, `1h30m`, `5 minutes` or `2 days, 3 hours` into milliseconds. `m` is a minute.
 * @param alone the unit of a bare number; without it such a number is refused
 * @returns the error is the end of a sentence that begins with the text
 */
export function parseDuration(text: string, alone?: 's' | 'ms'): Result<number> {
  const given = text.trim()
  const complete =
    alone !== undefined && new RegExp(`^${NUMBER}$`).test(given) ? `${given}${alone}` : given
  if (!WHOLE.test(complete)) return err(wrong)
  let total = 0
  let before = Number.POSITIVE_INFINITY
  for (const [, count, word = ''] of complete.matchAll(PART)) {
    const ms = unitMs(word)
    if (ms === undefined || ms >= before) return err(wrong)
    total += Number(count) * ms
    before = ms
  }
  if (total > DURATION_MS_MAX) return err('is more than 292 years')
  // Fractions of a unit, as in 0.1h, leave rounding errors.
  return ok(Math.round(total * 1e6) / 1e6)
}

const wrong = 'must be a duration such as 30s, 5m, 1h30m or 500ms'

function unitMs(word: string): number | undefined {
  const plain = word.length === 1 ? word : word.toLowerCase()
  return UNITS.find(([, words]) => words.includes(plain))?.[0]
}
