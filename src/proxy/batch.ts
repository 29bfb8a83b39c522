/**
 * Work that waits until the event loop has read all its sockets. A write wakes the process at the
 * other end, which costs more than the write. After writes in a row, that process wakes only once.
 */
import type { Clock } from '../runtime/ports.ts'

export class Batch {
  readonly #clock: Clock
  #waiting: Array<() => void> = []

  constructor(clock: Clock) {
    this.#clock = clock
  }

  add(work: () => void): void {
    if (this.#waiting.push(work) === 1) this.#clock.defer(this.#run)
  }

  readonly #run = (): void => {
    const waiting = this.#waiting
    this.#waiting = []
    for (const work of waiting) work()
  }
}
