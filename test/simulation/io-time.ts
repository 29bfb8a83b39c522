/**
 * How long the calls of a world's ports take (src/adapters/memory/timing.ts).
 *
 * The steps have a random stream of their own, so `--instant` leaves the rest of a plan unchanged.
 * Calls that are synchronous in the real ports, such as signals, take no time. A killed process
 * ends at once, although the kernel needs a moment.
 */
import { stream } from '../../src/adapters/index.ts'
import { pick } from './chance.ts'

/** The longest step of a call while nothing is wrong, ms. */
export const healthyIoMs = 10

/** The longest step of a call during the faults, ms. In a quarter of the worlds, calls take no time. */
export function drawIoMs(seed: string): number {
  return pick(stream(seed, 'io'), [0, 2, 30, 200])
}

/** For worlds whose rules expect fast hosts. */
export function drawHealthyIoMs(seed: string): number {
  return Math.min(drawIoMs(seed), healthyIoMs)
}
