/**
 * A framework that revives its offers does not say how much it needs. It usually takes a few agents
 * and then suppresses offers, so offering it the whole cluster wastes the master's time and keeps the
 * agents from others. Runs for such clients therefore stop after a portion. If a client still waits
 * after a pause, the next portion is larger. General runs have no limit.
 */
import type { Cluster } from './cluster.ts'
import type { Occasion } from './precedence.ts'

/** Number of offers. */
export const FIRST_PORTION = 32
export const PORTION_GROWTH = 4
/** Enough for a prompt framework to answer. */
export const PORTION_PAUSE_MS = 25

/** The number of offers after which a run stops. */
export function offersMax({ waiting, lending }: Cluster, run: Occasion, portion: number): number {
  // A slow client gets its lent offers only in the run that follows its call.
  const isForSlow = [...lending.slow].some(({ askedRun }) => askedRun === run.number)
  if (run.isGeneral || isForSlow) return Number.POSITIVE_INFINITY
  let most = Number.POSITIVE_INFINITY
  for (const { requests, isSlow, declinesLeft } of waiting) {
    if (isSlow || requests !== undefined) continue
    // By declining the portion, this client would stop waiting before it has seen the other agents.
    if (declinesLeft <= portion) return Number.POSITIVE_INFINITY
    most = portion
  }
  return most
}
