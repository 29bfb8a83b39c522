/**
 * Delays the periodic run while declines pour in, so that the run makes few large events of offers.
 *
 * An event and its answer cost as much as dozens of offers. Take 200 frameworks that decline
 * everything, and an allocation interval of 10 ms, which is shorter than their answers take. Each
 * run would find only a few agents free and divide them among all frameworks, so most work would go
 * into tiny events. With the default interval of 1 s, the run never waits.
 */
import type { Cluster } from '../cluster.ts'

/** An event with this many offers is large enough. */
export const OFFERS_PER_EVENT = 80
/** The run does not wait for the last quarter of the agents, so that frameworks always have work. */
const AGENTS_PART = 0.75
/** Declines pour in while more than 3 arrive in each ms. They may pause for up to `QUIET_MS`. */
const DECLINES_PER_MS = 3
const QUIET_MS = 10
/**
 * The wait delays offers, and saves only a few events for each framework. So 200 frameworks wait
 * 50 ms.
 */
const WAIT_MS_PER_FRAMEWORK = 0.25
/** The interval and the wait together are never longer than this. */
const WAIT_MS_MAX = 250
/** The time between two checks during the wait. */
export const LOOK_MS = 2

/** Times are monotonic. */
export class DeclineWait {
  /** The values of `Cluster.declines` at the last periodic run, and at the last check. */
  #atRun = 0
  #atLook = 0
  #lookedMs = 0
  /** When declines last poured in. */
  #pouredMs = Number.NEGATIVE_INFINITY

  /**
   * Whether the periodic run that was due at `dueMs` should wait another `LOOK_MS`. The wait ends
   * when its time is up, when declines no longer pour in, or when enough have arrived. With 10,000
   * agents and 200 frameworks, enough is min(7,500, 80 × 199). Also records this check.
   */
  waits(
    { declines, agents, frameworks, settings }: Cluster,
    dueMs: number,
    nowMs: number,
  ): boolean {
    if (declines - this.#atLook > DECLINES_PER_MS * (nowMs - this.#lookedMs)) this.#pouredMs = nowMs
    this.#atLook = declines
    this.#lookedMs = nowMs
    const enough = Math.min(AGENTS_PART * agents.size, OFFERS_PER_EVENT * (frameworks.size - 1))
    const waitMs = Math.min(
      WAIT_MS_PER_FRAMEWORK * frameworks.size,
      WAIT_MS_MAX - settings.allocationIntervalMs,
    )
    const hasTime = nowMs - dueMs < waitMs
    if (hasTime && declines - this.#atRun < enough && nowMs - this.#pouredMs < QUIET_MS) return true
    this.#atRun = declines
    return false
  }
}
