/**
 * The time that the calls of a host's in-memory ports take.
 *
 * A real call consists of steps in a thread pool, in another process or on the network. Other calls
 * overtake it between two steps, and its process may die there. Each port waits for a step wherever
 * its real adapter does.
 */
import { sleep } from '../../base/time.ts'
import type { Clock, Random, TimerHandle } from '../../runtime/ports.ts'

/** The result of a call whose process has died. */
export const never = (): Promise<never> => new Promise(() => undefined)

/** The duration of one step: at most `msMax`, and in half of the cases under a sixteenth of that. */
export function drawStepMs(random: Random, msMax: number): number {
  return msMax * random.next() ** 4
}

export class Timing {
  /** If not, calls must not wait for steps: even a settled promise would change the order of a test's events. */
  readonly takesTime: boolean
  readonly #clock: Clock
  readonly #stepMs: () => number
  readonly #timers = new Set<TimerHandle>()
  #stepsElsewhere = 0

  /** @param stepMs the duration of the next step. Absent: calls take no time */
  constructor(clock: Clock, stepMs?: () => number) {
    this.takesTime = stepMs !== undefined
    this.#clock = clock
    this.#stepMs = stepMs ?? (() => 0)
  }

  /** Whether a step is under way. */
  get isBusy(): boolean {
    return this.#timers.size + this.#stepsElsewhere > 0
  }

  /** A step of the node's process. It never ends if that dies. */
  step(): Promise<void> {
    return new Promise((resolve) => {
      const timer = this.#clock.setTimeout(() => {
        this.#timers.delete(timer)
        resolve()
      }, this.#stepMs())
      this.#timers.add(timer)
    })
  }

  /** A step of another process, which outlives the node's. */
  async stepElsewhere(): Promise<void> {
    this.#stepsElsewhere++
    await sleep(this.#clock, this.#stepMs())
    this.#stepsElsewhere--
  }

  /** Runs `effect` now, and reports its result or its error a step later. */
  async late<T>(effect: () => T): Promise<T> {
    try {
      return effect()
    } finally {
      if (this.takesTime) await this.step()
    }
  }

  /** Runs `effect` between two steps. */
  call<T>(effect: () => T): Promise<T> {
    return this.takesTime ? this.step().then(() => this.late(effect)) : this.late(effect)
  }

  /** The node's process dies. */
  endProcess(): void {
    for (const timer of this.#timers) this.#clock.clearTimeout(timer)
    this.#timers.clear()
  }
}
