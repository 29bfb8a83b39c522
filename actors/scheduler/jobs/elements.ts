/**
 * The elements of a run: one for each index, with its own attempts and pauses. No operation that
 * happens for each task takes longer in a larger array.
 */
import type { FailureCause } from '../../../protocol/work/index.ts'
import type { PendingTask } from '../core/groups.ts'
import type { TaskRecord } from '../core/task-records.ts'
import type { StoredUsage } from './task-usage.ts'

/** An element with its last task that has ended. */
export interface Element extends FailureCause {
  readonly index: number
  /** Empty if it was stopped before it had a task. */
  readonly task_id: string
  readonly host: string
  /** The oldest stored records lack it. */
  readonly agent_id?: string
  /** `waiting`: it is to run again, or does so now. */
  readonly state: 'waiting' | 'finished' | 'failed'
  /** An operator has stopped it. Its state is then `failed`, so that no scheduler starts it again. */
  readonly stopped?: boolean
  readonly failures: number
  /** The failures before an operator's last retry. */
  readonly forgiven?: number
  /** How often it was preempted, unless it is in a gang. */
  readonly preemptions?: number
  /** Why it last failed. */
  readonly reason?: string
  readonly exit_code?: number
  readonly used?: StoredUsage
  /** No attempt starts before this time. */
  readonly retry_ms?: number
}

interface Retry {
  readonly index: number
  readonly atMs: number
}

export class Elements {
  readonly count: number
  finished = 0
  failed = 0
  /** Those among the failed ones that an operator has stopped. */
  stopped = 0
  readonly #elements = new Map<number, Element>()
  /** Every element below this one has had a task. */
  #fresh = 0
  /** Earliest first. An entry is void unless `#due` has it. */
  readonly #retries: Retry[] = []
  readonly #due = new Map<number, Retry>()
  #changed = new Set<number>()

  constructor(count: number, stored: Iterable<Element> = []) {
    this.count = count
    for (const element of stored) this.set(element)
    this.#changed.clear()
  }

  get(index: number): Element | undefined {
    return this.#elements.get(index)
  }

  values(): Iterable<Element> {
    return this.#elements.values()
  }

  set(element: Element): void {
    const { index, state, retry_ms = 0 } = element
    const before = this.#elements.get(index)
    if (before !== undefined && before.state !== 'waiting') this[before.state]--
    if (before?.stopped && before.state === 'failed') this.stopped--
    if (element.stopped && state === 'failed') this.stopped++
    this.#elements.set(index, element)
    this.#changed.add(index)
    if (state === 'waiting') this.requeue(index, retry_ms)
    else {
      this[state]++
      this.#due.delete(index)
    }
  }

  /** Lets an element start again. */
  requeue(index: number, atMs = 0): void {
    const retry = { index, atMs }
    this.#due.set(index, retry)
    let low = 0
    let high = this.#retries.length
    while (low < high) {
      const middle = (low + high) >> 1
      if ((this.#retries[middle] as Retry).atMs <= atMs) low = middle + 1
      else high = middle
    }
    this.#retries.splice(low, 0, retry)
  }

  /** Gives these elements new attempts, without a pause. */
  reset(isWanted: (element: Element) => boolean): void {
    const wanted = [...this.values()].filter(isWanted).sort((a, b) => a.index - b.index)
    for (const element of wanted) this.set(forgiven(element))
  }

  /**
   * Up to `limit` elements that may start now, and the end of the next pause.
   * @param onlyPaused leave out those that do not follow a pause
   */
  startable(
    members: readonly TaskRecord[],
    limit: number,
    nowMs: number,
    onlyPaused = false,
  ): { readonly pending: PendingTask[]; readonly nextMs: number } {
    const live = new Set(members.map(({ index }) => index))
    const pending: PendingTask[] = []
    let nextMs = Number.POSITIVE_INFINITY
    let read = 0
    let kept = 0
    for (; read < this.#retries.length && pending.length < limit; read++) {
      const retry = this.#retries[read] as Retry
      const { index, atMs } = retry
      if (this.#due.get(index) !== retry) continue
      if (atMs > nowMs) {
        nextMs = atMs
        break
      }
      this.#retries[kept++] = retry
      if (live.has(index) || (onlyPaused && atMs === 0)) continue
      pending.push({ index, version: (this.get(index)?.failures ?? 0) + 1 })
    }
    this.#retries.splice(kept, read - kept)
    if (onlyPaused) return { pending, nextMs }
    const isFresh = (index: number) =>
      !live.has(index) && !this.#elements.has(index) && !this.#due.has(index)
    while (this.#fresh < this.count && !isFresh(this.#fresh)) this.#fresh++
    for (let index = this.#fresh; index < this.count && pending.length < limit; index++)
      if (isFresh(index)) pending.push({ index, version: 1 })
    return { pending, nextMs }
  }

  /** The indices that have changed since the last call. */
  takeChanged(): ReadonlySet<number> {
    const changed = this.#changed
    this.#changed = new Set()
    return changed
  }
}

function forgiven(element: Element): Element {
  const { index, task_id, host, failures } = element
  // It never ran. An array may have 100,000 of these, and the general way is much slower.
  if (task_id === '') return { index, task_id, host, failures, state: 'waiting' }
  const { retry_ms: _, stopped: __, ...kept } = element
  return { ...kept, state: 'waiting', forgiven: failures }
}
