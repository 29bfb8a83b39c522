/** Lets code on a simulated host take time. The host's clock runs ahead, and its process waits until the world has caught up. */
import type { Clock } from '../../../src/runtime/ports.ts'
import type { HostClock } from '../host-clock.ts'

export class BusyClock {
  readonly #clock: HostClock
  readonly #truth: Clock
  #untilMs = 0

  constructor(clock: HostClock, truth: Clock) {
    const { monotonic, setTimeout } = clock
    this.#clock = clock
    this.#truth = truth
    clock.monotonic = () => monotonic() + this.leadMs
    clock.setTimeout = (run, delayMs) => setTimeout(run, delayMs + this.leadMs)
  }

  /** How far it is ahead. What it sends now leaves so much later. */
  get leadMs(): number {
    return Math.max(0, this.#untilMs - this.#truth.monotonic())
  }

  spend(ms: number): void {
    const untilMs = this.#truth.monotonic() + this.leadMs + ms
    this.#untilMs = untilMs
    this.#clock.pause()
    this.#truth.setTimeout(() => this.#untilMs === untilMs && this.#clock.resume(), this.leadMs)
  }
}
