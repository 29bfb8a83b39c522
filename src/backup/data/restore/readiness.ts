/**
 * Decides when a server is ready for a dump, and whether it has taken one. Pure.
 *
 * A health check that passes says that the server is ready. One that fails says nothing: the server may
 * be slow, or the check may need the very data that is missing. The exit code of the load does not tell
 * either, because many clients exit with 0 without a server. So the load waits for as long as the check
 * lets the server start, and the service's own dump command must then show its effect.
 */
import type { Sample } from './ports.ts'

/** An instance may have to pull its image first. */
export const START_MS = 600_000
/** For an instance without a health check. */
export const BRIEF_MS = 15_000
/** How long a service gets to show how it does on its new data. */
export const TRIAL_MS = 30_000

/** Of a document, in seconds. */
export interface Check {
  readonly grace: number
  readonly interval: number
  readonly failures: number
}

export interface Situation {
  readonly check: Check | undefined
  /** It was available on the same data, or its load confirms every write. */
  readonly willWork: boolean
  /** Its data is not set aside, so its check still ends it. */
  readonly isInPlace: boolean
  /** What the user has chosen. */
  readonly loadAfterMs?: number | undefined
}

/**
 * How long an instance runs without passing its check before it gets the data anyway.
 * @param wasEnded its check has ended it during this wait, and so does not pass by itself
 */
export function patienceMs(situation: Situation, wasEnded: boolean): number {
  const { check, willWork, isInPlace, loadAfterMs } = situation
  if (loadAfterMs !== undefined) return loadAfterMs
  if (check === undefined) return willWork ? START_MS : BRIEF_MS
  if (isInPlace && wasEnded) return BRIEF_MS
  // In place, a load at the end of that time would be cut off.
  if (willWork || (isInPlace && check.failures > 0)) return START_MS
  return Math.min(Math.max(BRIEF_MS, startAllowedMs(check)), START_MS)
}

/** After a load without effect: until when, since its start, the server may still turn out to be slow. */
export function lastChanceMs(check: Check, ranMs: number): number {
  // A check that never ends the server sets no limit.
  return Math.max(ranMs + TRIAL_MS, startAllowedMs(check), check.failures === 0 ? START_MS : 0)
}

function startAllowedMs({ grace, interval, failures }: Check): number {
  return (grace + Math.max(1, failures) * interval) * 1000
}

/**
 * Whether a server has taken a load, by its dumps before and after it. A dump that is too long to
 * compare shows that the server works. Any other must change its size, because it may have the time.
 * @param mayBeSlow a dump that works only afterwards may then be of a server that has just come up
 */
export function showsLoad(
  {
    before,
    after,
    saved,
  }: Readonly<Record<'before' | 'after', Sample | undefined> & { saved: Sample }>,
  mayBeSlow: boolean,
): boolean {
  if (after === undefined) return false
  if (!after.isWhole || after.digest === saved.digest) return true
  return before === undefined ? !mayBeSlow : after.bytes !== before.bytes
}
