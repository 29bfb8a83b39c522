/**
 * Chooses the instance for a request by the weights of the route. Unreachable instances are skipped
 * for a time that grows with each failure. So are those that have stopped answering, as with Envoy's
 * outlier detection. Pure, except for its own memory.
 */
import type { Route, RouteTarget } from '../../protocol/network/routes.ts'
import { backoff } from '../base/time.ts'

const PAUSE_MS = 1000
const PAUSE_MS_MAX = 30_000
/** An instance is ejected after this many requests in a row that it has not answered. */
const UNANSWERED_MAX = 3
/** A client that leaves sooner says nothing about the instance. */
const WAIT_MS_MIN = 1000
/** An ejected instance gets one request in this time, and returns with its first answer. */
const TRIAL_MS = 30_000

interface Health {
  readonly failures: number
  /** Skipped until then, unless there is no other. */
  readonly untilMs: number
}

interface Silence {
  /** Requests in a row that have ended without an answer. */
  count: number
  answeredMs: number
  trialMs: number
}

export interface PickOptions {
  /** Instances already tried for this request. */
  readonly tried?: ReadonlySet<string>
  /** Only instances of this version, if there are any. */
  readonly version?: number | undefined
  /** The instance that served the client before. */
  readonly taskId?: string | undefined
}

export class Balancer {
  /** Credit by task. The one with the most is next, as in smooth weighted round-robin. */
  #credit = new Map<string, number>()
  readonly #health = new Map<string, Health>()
  readonly #silences = new Map<string, Silence>()

  choose({ targets }: Route, nowMs: number, pick: PickOptions = {}): RouteTarget | undefined {
    const { tried, version, taskId } = pick
    const untried =
      tried === undefined ? targets : targets.filter((each) => !tried.has(each.task_id))
    const tested = untried.filter((each) => each.version === version)
    const eligible = tested.length > 0 ? tested : untried.filter((each) => each.weight > 0)
    const before = eligible.find((each) => each.task_id === taskId)
    if (before !== undefined && this.#healthy([before], nowMs, []).length > 0) return before
    const healthy = this.#healthy(eligible, nowMs)
    const answering = healthy.filter((each) => !this.#isEjected(each, nowMs))
    const equal = tested.length > 0 ? 1 : undefined
    const next = this.#next(answering.length > 0 ? answering : healthy, equal)
    const silence = next && this.#silences.get(next.task_id)
    if (silence !== undefined) silence.trialMs = nowMs + TRIAL_MS
    return next
  }

  /** The instance has begun to answer an HTTP request. */
  answered(target: RouteTarget, nowMs: number): void {
    const silence = this.#silenceOf(target)
    silence.count = 0
    silence.answeredMs = nowMs
    this.succeeded(target)
  }

  /** The client or the proxy has given up on a request. That counts only if the instance has answered no other meanwhile. */
  unanswered(target: RouteTarget, sentMs: number, nowMs: number): void {
    const silence = this.#silenceOf(target)
    if (nowMs - sentMs < WAIT_MS_MIN || silence.answeredMs > sentMs) return
    if (++silence.count === UNANSWERED_MAX) silence.trialMs = nowMs + TRIAL_MS
  }

  /** The instance was unreachable. */
  failed({ task_id }: RouteTarget, nowMs: number): void {
    const failures = (this.#health.get(task_id)?.failures ?? 0) + 1
    const pauseMs = backoff(PAUSE_MS, PAUSE_MS_MAX, failures - 1)
    this.#health.set(task_id, { failures, untilMs: nowMs + pauseMs })
  }

  succeeded({ task_id }: RouteTarget): void {
    if (this.#health.size > 0) this.#health.delete(task_id)
  }

  /** Forgets instances that have left the route. */
  forget({ targets }: Route): void {
    const present = new Set(targets.map(({ task_id }) => task_id))
    for (const known of [this.#credit, this.#health, this.#silences])
      for (const id of known.keys()) if (!present.has(id)) known.delete(id)
  }

  #silenceOf({ task_id }: RouteTarget): Silence {
    let silence = this.#silences.get(task_id)
    if (silence === undefined) {
      silence = { count: 0, answeredMs: Number.NEGATIVE_INFINITY, trialMs: 0 }
      this.#silences.set(task_id, silence)
    }
    return silence
  }

  #isEjected({ task_id }: RouteTarget, nowMs: number): boolean {
    const silence = this.#silences.get(task_id)
    return silence !== undefined && silence.count >= UNANSWERED_MAX && nowMs < silence.trialMs
  }

  /** Instances that are not skipped; `otherwise` if there are none. */
  #healthy(
    targets: readonly RouteTarget[],
    nowMs: number,
    otherwise = targets,
  ): readonly RouteTarget[] {
    if (this.#health.size === 0) return targets
    const healthy = targets.filter(
      (each) => (this.#health.get(each.task_id)?.untilMs ?? 0) <= nowMs,
    )
    return healthy.length > 0 ? healthy : otherwise
  }

  #next(targets: readonly RouteTarget[], equal?: number): RouteTarget | undefined {
    let best: RouteTarget | undefined
    let most = Number.NEGATIVE_INFINITY
    let sum = 0
    for (const target of targets) {
      const weight = equal ?? target.weight
      const credit = (this.#credit.get(target.task_id) ?? 0) + weight
      this.#credit.set(target.task_id, credit)
      sum += weight
      if (credit > most) {
        most = credit
        best = target
      }
    }
    if (best !== undefined) this.#credit.set(best.task_id, most - sum)
    return best
  }
}
