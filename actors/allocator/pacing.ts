/**
 * A busy master pauses between the runs for waiting clients. Without a pause, each call of a
 * framework starts a run that makes one or two offers, and each of those events causes more calls.
 * The backlog then grows by itself. With it, one event and its answer cover many offers.
 */

/** Runs for waiting clients take at most a fifth of the time. */
const RUN_FACTOR = 4
/** A shorter pause would gather nothing. */
const PAUSE_MS_MIN = 4
/** Bounded, because one framework can cause a backlog by flooding the master. */
const PAUSE_MS_MAX = 250

/** @param backlogMs how far the master is behind with calls */
export function pauseAfterRun(runMs: number, backlogMs: number): number {
  const pauseMs = Math.max(RUN_FACTOR * runMs, backlogMs)
  return pauseMs < PAUSE_MS_MIN ? 0 : Math.min(PAUSE_MS_MAX, pauseMs)
}
