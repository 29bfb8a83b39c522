/**
 * Splits long work of an actor into several turns, so that other actors run in between and a leader can extend its
 * lease in time. Work that fits into one slice is done in the turn that begins it.
 */
import type { Context } from './context.ts'

/** Length of a slice in milliseconds: a fraction of the acceptable delay of an answer. */
const SLICE_MS = 1
/**
 * Maximum number of steps, so that slices also exist where time does not pass during a turn
 * (simulation).
 */
const STEPS_MAX = 4096
/**
 * Runs the steps of `work`, then calls `then` with its result, in the turn of the last step. Between two steps
 * the actor may serve other messages, so do not rely on state that was read before a `yield`. If the work throws,
 * the actor crashes.
 */
export function inSlices<T>(
  work: Iterator<unknown, T>,
  cx: Context,
  then: (result: T) => void = () => undefined,
): void {
  const untilMs = cx.monotonic() + SLICE_MS
  for (let step = 1; step <= STEPS_MAX; step++) {
    const { done, value } = work.next()
    if (done) {
      then(value)
      return
    }
    if (cx.monotonic() >= untilMs) break
  }
  cx.after(`slice ${cx.newId()}`, 0, () => inSlices(work, cx, then))
}
