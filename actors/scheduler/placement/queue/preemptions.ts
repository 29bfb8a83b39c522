/**
 * Decides when a waiter *preempts*: it kills tasks of a lower class in its role, the *victims*
 * (victims.ts). Between roles only the master preempts.
 *
 * A waiter that preempts *holds* the room that is coming free, so that other work neither takes it
 * nor counts on it. The room that it has killed for is held from the start of the next decision, also
 * against the waiters ahead. Otherwise they would get it, and the waiter would have to kill again.
 *
 * Example: a service of 12 instances has waited since 12:00, and spare tasks fill the cluster. At
 * 12:03 it kills 12 of them. Each later decision finds these ending, and kills no more.
 */
import { roleOfName } from '../../../../protocol/work/names.ts'
import type { Books } from '../../core/books.ts'
import type { Wait, Waiter } from '../waiter.ts'
import { type Accounts, onlyAgentOf } from './accounts.ts'
import { kindOf } from './claims.ts'
import type { Claim, Decision, Hold, PreemptingState, Prospect, Want } from './model.ts'
import { excludesSiblings, portsOf } from './slots.ts'
import { Victims } from './victims.ts'

/** How long a waiter waits for free room before it preempts. */
const PREEMPT_AFTER_MS = 180_000
/** Work that was submitted together chooses its victims in one decision, this long after it is due. */
const TOGETHER_MS = 1000
/** The pause after a waiter's kills. Another framework may take the room, and would do so again. */
const AGAIN_MS = 60_000
/** The pause between two searches of one waiter for victims. */
const SEARCH_MS = 10_000
/** Holds lapse if the waiter has not asked for room for this long. */
const HOLD_MS = 30_000
/** A decision begins no further search after it has gone through this many agents. */
const SEARCHED_MAX = 20_000

/** The waiters in whose role a lower class runs. */
export function preemptorsAmong(waiters: readonly Waiter[], books: Books): Waiter[] {
  const highest = waiters.reduce((rank, { workload }) => Math.max(rank, workload.rank), 0)
  const lowest = new Map<string | undefined, number>()
  for (const { rank, document } of highest > 0 ? books.byWorkload.keys() : []) {
    if (rank >= highest) continue
    const role = roleOfName(document.name)
    lowest.set(role, Math.min(rank, lowest.get(role) ?? rank))
  }
  return waiters.filter(
    ({ workload: { rank, document } }) => (lowest.get(roleOfName(document.name)) ?? rank) < rank,
  )
}

export class Preemptions {
  readonly #accounts: Accounts
  readonly #victims: Victims
  readonly #all = new Map<Waiter, PreemptingState>()
  /** The held room that waiters have claimed in this decision. It stays theirs until they start. */
  readonly #claimed: Hold[] = []
  readonly #prospects: Map<string, Prospect>
  #preemptors: ReadonlySet<Waiter> | undefined
  #searched = 0
  #nextMs = Number.POSITIVE_INFINITY

  constructor(accounts: Accounts) {
    const { waiters, last, monotonicMs } = accounts.input
    this.#accounts = accounts
    this.#victims = new Victims(accounts)
    this.#prospects = new Map(
      last.prospects.entries().filter(([, each]) => monotonicMs < each.untilMs),
    )
    for (const waiter of last.preemptions.size > 0 ? waiters : []) {
      const known = last.preemptions.get(waiter.wait)
      if (known === undefined) continue
      const holds = monotonicMs - known.reviewedMs < HOLD_MS ? known.holds : []
      for (const { want, agentId } of holds) this.#victims.hold({ ...want, waiter }, agentId)
      this.#all.set(waiter, { ...known, holds })
    }
  }

  get holdsAny(): boolean {
    return this.#victims.holds.size > 0
  }

  /** A task that has room needs no hold, wherever it has found that room. Returns whether it had one. */
  release({ waiter }: Want, agentId: string): boolean {
    const holds = this.#victims.holdsOf(waiter)
    const hold = holds.find((each) => each.agentId === agentId) ?? holds.at(-1)
    if (hold !== undefined) this.#victims.release([hold])
    return hold !== undefined
  }

  noteClaim({ want, places }: Claim): void {
    for (const [agentId, tasks] of places)
      for (let task = 0; task < tasks; task++)
        if (this.release(want, agentId)) this.#claimed.push({ want, agentId })
  }

  /**
   * Makes room for a waiter that is due, and finds out for any other whether it could. Call this in
   * the order of the queue. Returns whether the waiter holds room.
   * @param blocked one want for each of its tasks without room, or one for its gang
   */
  review(waiter: Waiter, blocked: readonly Want[]): boolean {
    const { waiters, books, monotonicMs } = this.#accounts.input
    const victims = this.#victims
    const held = victims.holdsOf(waiter)
    this.#preemptors ??= new Set(preemptorsAmong(waiters, books))
    if (held.length === 0 && !this.#preemptors.has(waiter)) {
      if (this.#all.has(waiter)) this.#update(waiter, { isPossible: false })
      return false
    }
    const known = this.#update(waiter, { reviewedMs: monotonicMs })
    const isDue = monotonicMs >= known.dueMs
    const searches = isDue && monotonicMs >= known.searchMs && this.#searched < SEARCHED_MAX
    victims.release(held)
    const previous = held.map(({ agentId }) => agentId)
    const killed = victims.chosen.size
    let owed = held.length
    for (const wants of Map.groupBy(blocked, batchOf).values()) {
      const want = wants[0] as Want
      const tasks = wants.length * want.count
      if (searches && (held.length > 0 || (this.#isPossible(want) ?? true))) {
        this.#searched += this.#accounts.hostsFor(want).length
        if (victims.makeRoom(want, tasks, previous, true) === 0) this.#noteProspect(want, false)
      } else owed -= victims.makeRoom(want, Math.min(owed, tasks), previous, false)
    }
    const kills = victims.chosen.size > killed
    // Room that is free by the books is a matter for claims, which lapse if the books are wrong.
    if (!kills && !victims.holdsOf(waiter).some((hold) => victims.isAwaited(hold)))
      victims.release(victims.holdsOf(waiter))
    const holds = victims.holdsOf(waiter)
    const isPossible =
      !isDue && holds.length === 0 && (this.#isPossible(blocked[0] as Want) ?? known.isPossible)
    const searchMs = searches ? monotonicMs + SEARCH_MS : known.searchMs
    this.#update(waiter, { isPossible, searchMs })
    if (kills) this.#update(waiter, { holds, dueMs: monotonicMs + AGAIN_MS })
    this.#nextMs = Math.min(
      this.#nextMs,
      monotonicMs + SEARCH_MS,
      Math.max(known.dueMs + TOGETHER_MS, searchMs),
    )
    return holds.length > 0
  }

  /** Call this after the last turn. */
  finish(): Pick<Decision, 'preemptions' | 'prospects' | 'victims' | 'searchMs'> {
    const victims = this.#victims
    victims.spare()
    const claimed = Map.groupBy(this.#claimed, ({ want }) => want.waiter)
    const preemptions = new Map<Wait, PreemptingState>()
    for (const [waiter, preemption] of this.#all) {
      // Without kills, a waiter keeps no more room than it had.
      const all = [...(claimed.get(waiter) ?? []), ...victims.holdsOf(waiter)]
      const holds = all.slice(0, preemption.holds.length)
      const reviewedMs = claimed.has(waiter)
        ? this.#accounts.input.monotonicMs
        : preemption.reviewedMs
      preemptions.set(waiter.wait, { ...preemption, holds, reviewedMs })
    }
    const chosen = [...victims.chosen].flatMap(([{ workload, tasks }, preemptor]) =>
      tasks.map((task) => ({ workload, task, preemptor })),
    )
    return { preemptions, prospects: this.#prospects, victims: chosen, searchMs: this.#nextMs }
  }

  /**
   * Whether victims could make room for the want. Like tasks share the answer, or a long queue would
   * search all the time. Undefined if this decision has searched enough.
   */
  #isPossible(want: Want): boolean | undefined {
    const known = this.#prospects.get(prospectOf(want))
    if (known !== undefined || this.#searched >= SEARCHED_MAX) return known?.isPossible
    this.#searched += this.#accounts.hostsFor(want).length
    return this.#noteProspect(want, this.#victims.couldMakeRoom(want))
  }

  /** With many kinds of task and many agents, each answer is used for longer. */
  #noteProspect(want: Want, isPossible: boolean): boolean {
    const agents = this.#prospects.size * this.#accounts.hostsFor(want).length
    const untilMs =
      this.#accounts.input.monotonicMs + SEARCH_MS * Math.max(1, agents / SEARCHED_MAX)
    this.#prospects.set(prospectOf(want), { isPossible, untilMs })
    return isPossible
  }

  #update(waiter: Waiter, changes: Partial<PreemptingState>): PreemptingState {
    const dueMs = waiter.wait.beganMs + PREEMPT_AFTER_MS
    const first = { dueMs, searchMs: 0, reviewedMs: 0, isPossible: false, holds: [] }
    const preemption = { ...(this.#all.get(waiter) ?? first), ...changes }
    this.#all.set(waiter, preemption)
    return preemption
  }
}

/** Equal for tasks that the same victims would help. */
function prospectOf(want: Want): string {
  const { waiter, request } = want
  const own = request.barred !== undefined || excludesSiblings(want) ? waiter.group.name : ''
  const passing = [waiter.workload.rank, waiter.isLasting, waiter.group.timeLimit]
  return JSON.stringify([kindOf(want), request.features, portsOf(want), passing, own])
}

/** Equal for the tasks of one waiter that can use the same room. */
function batchOf(want: Want): string {
  return JSON.stringify([want.size, onlyAgentOf(want)])
}
