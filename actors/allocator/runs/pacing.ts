/**
 * A busy master pauses between the runs for waiting clients. Without a pause, each call of a
 * framework would start a run that makes one or two offers, and each such event would cause more
 * calls. The master's backlog would then grow by itself. With a pause, one event and its answer
 * cover many offers.
 */
import { PAUSE_MS_MAX, PAUSE_MS_MIN, RUN_FACTOR } from '../tuning.ts'

/**
 * The pause is four times the run's duration, or the master's backlog if that is longer, and at
 * most 250 ms. A run of 10 ms gives 40 ms. A run of 0.5 ms without a backlog gives no pause,
 * because pauses below 4 ms are left out.
 *
 * @param backlogMs how far the master is behind with the calls of frameworks
 */
export function pauseAfterRun(runMs: number, backlogMs: number): number {
  const pauseMs = Math.max(RUN_FACTOR * runMs, backlogMs)
  return pauseMs < PAUSE_MS_MIN ? 0 : Math.min(PAUSE_MS_MAX, pauseMs)
}
