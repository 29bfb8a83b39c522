/** How far the time of earlier leaders had come, according to their records. */

/** The fields that hold the time of an event, in contrast to deadlines and due times. */
const pastField = /^(?:at|begun|created|ended|healthy|launched|progress|running|seen|started)_ms$/

/**
 * The latest of these times. A leader whose clock is behind continues from there. Otherwise every
 * stored deadline would be late by the difference.
 */
export function latestTimeIn(stored: unknown): number {
  if (typeof stored !== 'object' || stored === null || ArrayBuffer.isView(stored)) return 0
  let latestMs = 0
  for (const [key, value] of Object.entries(stored)) {
    const timeMs = typeof value === 'number' && pastField.test(key) ? value : latestTimeIn(value)
    latestMs = Math.max(latestMs, timeMs)
  }
  return latestMs
}
