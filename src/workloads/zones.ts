/** Converts between instants and local times in a time zone, both in ms. */

const formatters = new Map<string, Intl.DateTimeFormat>()

/** @throws RangeError for a zone that does not exist */
function formatter(zone: string): Intl.DateTimeFormat {
  const known = formatters.get(zone)
  if (known !== undefined) return known
  const made = new Intl.DateTimeFormat('en-US', {
    timeZone: zone,
    hourCycle: 'h23',
    year: 'numeric',
    month: 'numeric',
    day: 'numeric',
    hour: 'numeric',
    minute: 'numeric',
    second: 'numeric',
  })
  formatters.set(zone, made)
  return made
}

export function isZone(zone: string): boolean {
  try {
    formatter(zone)
    return true
  } catch {
    return false
  }
}

/** The local time at an instant, as if it were UTC. */
export function wallAt(zone: string, instantMs: number): number {
  const at: Record<string, number> = {}
  for (const { type, value } of formatter(zone).formatToParts(instantMs)) at[type] = Number(value)
  const { year = 0, month = 1, day = 1, hour = 0, minute = 0, second = 0 } = at
  const fractionMs = ((instantMs % 1000) + 1000) % 1000
  return Date.UTC(year, month - 1, day, hour, minute, second) + fractionMs
}

const DAY_MS = 86_400_000

/**
 * The instant of a local time. A time that occurs twice means the first, and a skipped one the
 * first instant after the gap.
 */
export function instantOf(zone: string, wallMs: number): number {
  const offsetAt = (instantMs: number) => wallAt(zone, instantMs) - instantMs
  const before = offsetAt(wallMs - DAY_MS)
  const after = offsetAt(wallMs + DAY_MS)
  const found = [wallMs - before, wallMs - after]
    .filter((instantMs) => wallAt(zone, instantMs) === wallMs)
    .sort((a, b) => a - b)
  if (found[0] !== undefined) return found[0]
  // Skipped: the clocks change between these two.
  let early = wallMs - Math.max(before, after)
  let late = wallMs - Math.min(before, after)
  while (late - early > 1) {
    const middle = Math.floor((early + late) / 2)
    if (offsetAt(middle) === before) early = middle
    else late = middle
  }
  return late
}
