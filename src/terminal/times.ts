/** Parses and formats times and durations. */

import { usage } from '../base/command-error.ts'
import { parseDuration as parse } from '../base/input/duration.ts'
import { type Moment, parseMoment } from '../base/input/moment.ts'

/**
 * Parses `30s`, `1h30m`, `5 minutes`, or a bare number of seconds. Returns milliseconds.
 * @throws CommandError USAGE, naming the source `where`
 */
export function parseDuration(text: string, where: string): number {
  const duration = parse(text, 's')
  if (!duration.ok) throw usage(`${where}: '${text}' ${duration.error}`)
  return duration.value
}

/** A time in the past. @throws CommandError USAGE, naming the source `where` */
export function momentOf(given: string, where: string): Moment {
  const moment = parseMoment(given, Date.now())
  if (moment !== undefined) return moment
  throw usage(
    `${where}: "${given}" is not a time`,
    'Write a duration such as 2h or 7d, a time such as 22:48, a day such as yesterday or 2026-03-31, or a day and a time.',
  )
}

const units = [
  ['d', 86_400_000],
  ['h', 3_600_000],
  ['m', 60_000],
] as const

/** A duration as options accept it: `1h30m`, `4s`, `250ms`. */
export function durationText(ms: number): string {
  if (ms < 1000) return `${ms}ms`
  let left = ms
  let text = ''
  for (const [unit, size] of units) {
    if (left >= size) text += `${Math.floor(left / size)}${unit}`
    left %= size
  }
  return left === 0 ? text : `${text}${left / 1000}s`
}

/** An age in its two largest units: `3m12s`. */
export function age(sinceMs: number | undefined, nowMs = Date.now()): string {
  if (sinceMs === undefined) return '-'
  const seconds = Math.max(0, Math.round((nowMs - sinceMs) / 1000))
  if (seconds < 60) return `${seconds}s`
  const minutes = Math.floor(seconds / 60)
  if (minutes < 60) return `${minutes}m${seconds % 60}s`
  const hours = Math.floor(minutes / 60)
  return hours < 48 ? `${hours}h${minutes % 60}m` : `${Math.floor(hours / 24)}d${hours % 24}h`
}

/** Milliseconds of a Mesos time, which counts nanoseconds. */
export function timeMs(time: { readonly nanoseconds: number } | undefined): number | undefined {
  return time === undefined ? undefined : time.nanoseconds / 1e6
}

/** `2026-11-21 01:02:03 UTC`: for times that people compare with a schedule in another zone. */
export function timestampWithZone(ms: number): string {
  const parts = new Intl.DateTimeFormat('en', { timeZoneName: 'short' }).formatToParts(ms)
  return `${timestamp(ms)} ${parts.find(({ type }) => type === 'timeZoneName')!.value}`
}

/** `2026-11-21 01:02:03` in local time. */
export function timestamp(ms: number | undefined): string {
  if (ms === undefined) return '-'
  const date = new Date(ms)
  const local = new Date(ms - date.getTimezoneOffset() * 60_000)
  return local.toISOString().slice(0, 19).replace('T', ' ')
}
