/**
 * Makes the claims of one decision of the queue. A *claim* books free room for a queued task until
 * an offer for the task's role arrives. Work behind the task leaves that room alone, and the
 * scheduler asks the master to offer the room again. So the order of the queue holds, whichever
 * role the master happens to make an offer to.
 *
 * Example: an agent has 4 free cpus, which the master offers to the role `lab`. A task of `eng`
 * that needs 4 is first in the queue. The task claims the cpus, so no task of `lab` may use the
 * offer. The scheduler declines the offer, and the master then offers the cpus to `eng`.
 *
 * The scheduler's view of what is free can be wrong, for example about room that the master keeps
 * for another framework. So a claim *lapses* if no task of its kind starts within 3 s, and tasks of
 * that kind then pause before they claim again.
 */
import { backoff } from '../../../../src/base/time.ts'
import {
  type Amounts,
  addAmounts,
  excessOf,
  noAmounts,
} from '../../../../src/workloads/fit/amounts.ts'
import type { Waiter } from '../waiter.ts'
import { type Account, placesIn } from './account.ts'
import { type Accounts, onlyAgentOf } from './accounts.ts'
import type { Host } from './capacity.ts'
import type { Claim, ClaimAttempt, Want } from './model.ts'
import { byAgentId, takeSlots, tasksIn } from './slots.ts'

/** A claim of a single task lapses after this time. */
export const CLAIM_MS = 3000
/**
 * The offer for a claim usually arrives within this time. An older claim is overdue (../demand.ts).
 */
export const OVERDUE_MS = 250
/**
 * A claim of a gang lapses after this time. A gang needs all its offers at once, and other
 * frameworks may get some of them first.
 */
const GANG_CLAIM_MS = 10_000
/**
 * The pause after a lapse doubles with each lapse in a row: 5 s, 10 s, 20 s, and at most 2 minutes.
 */
const PAUSE_MS = 5000
const PAUSE_MS_MAX = 120_000
/**
 * The most claims in one decision. With free room for so many tasks, their order hardly matters.
 */
const CLAIMS_MAX = 200

export class Claims {
  readonly all: Claim[] = []
  /** By kind of task (`kindOf`): what the next decision must know about its claims and lapses. */
  readonly attempts = new Map<string, ClaimAttempt>()
  readonly #accounts: Accounts
  /** The `attempts` of the previous decision. */
  readonly #last: ReadonlyMap<string, ClaimAttempt>
  /** The kinds of which a task has started in this decision. */
  readonly #started = new Set<string>()
  /** By waiter: the hosts of its last search that may still have room, the best one last. */
  readonly #found = new Map<Waiter, Host[]>()
  #open: OpenAgents | undefined

  constructor(accounts: Accounts) {
    this.#accounts = accounts
    this.#last = accounts.input.last.attempts
  }

  get isFull(): boolean {
    return this.all.length >= CLAIMS_MAX
  }

  /**
   * Call this when a task has got an offer. The room for its kind was real, so the kind's lapses
   * are forgotten.
   */
  noteStart(want: Want): void {
    if (this.#last.size > 0) this.#started.add(kindOf(want))
  }

  /** Whether the want could claim room on hosts without GPUs. This makes no claim. */
  fitsWithoutGpus(want: Want): boolean {
    if (this.isFull || this.#isPaused(this.#attemptOf(kindOf(want)))) return false
    return this.#find(want, (host) => !host.hasGpus) !== undefined
  }

  /**
   * Claims room for the want. Returns false if the want has no room, if its kind pauses, if the
   * decision has `CLAIMS_MAX` claims, or if the claim lapses now.
   *
   * Each decision makes its claims anew, and `attempts` carries the times over. Example: a task
   * first claims at 0 s, and gets no offer. The decision at 3 s notes a lapse, and the task may
   * claim again at 8 s.
   */
  claim(want: Want): boolean {
    const { monotonicMs } = this.#accounts.input
    const kind = kindOf(want)
    const { sinceMs = monotonicMs, ...attempt } = this.#attemptOf(kind)
    if (attempt.lapses > 0 && !this.attempts.has(kind)) this.attempts.set(kind, attempt)
    const places = this.isFull || this.#isPaused(attempt) ? undefined : this.#find(want)
    if (places === undefined) return false
    if (monotonicMs - sinceMs >= (want.waiter.group.together ? GANG_CLAIM_MS : CLAIM_MS)) {
      const pausedUntilMs = monotonicMs + backoff(PAUSE_MS, PAUSE_MS_MAX, attempt.lapses)
      this.attempts.set(kind, { lapses: attempt.lapses + 1, pausedUntilMs })
      return false
    }
    this.attempts.set(kind, { ...attempt, sinceMs })
    for (const [{ id }, tasks] of places)
      for (let task = 0; task < tasks; task++)
        for (const account of this.#accounts.take(want, id)) account.isClaimed = true
    this.all.push({ want, places: byAgentId(places), sinceMs })
    return true
  }

  #attemptOf(kind: string): ClaimAttempt {
    const last = this.#started.has(kind) ? undefined : this.#last.get(kind)
    const now = this.attempts.get(kind)
    // A lapse in this decision counts at once. Otherwise the previous decision's record holds, so
    // that one task that has found no room does not end the claim of its whole kind.
    if (now !== undefined && now.lapses > (last?.lapses ?? 0)) return now
    return last ?? { lapses: 0, pausedUntilMs: 0 }
  }

  #isPaused({ pausedUntilMs }: ClaimAttempt): boolean {
    return this.#accounts.input.monotonicMs < pausedUntilMs
  }

  /**
   * Chooses free room for all tasks of the want, and returns their number on each host. Undefined
   * if the quotas or the agents have too little.
   */
  #find(want: Want, admits?: (host: Host) => boolean): Map<Host, number> | undefined {
    if (this.#accounts.placesInQuotas(want) < want.count) return undefined
    const isPlain = want.count === 1 && admits === undefined && onlyAgentOf(want) === undefined
    const slots = isPlain ? this.#nextSlot(want) : this.#slotsFor(want, admits)
    const places = takeSlots(slots, want, want.count)
    return tasksIn(places) === want.count ? places : undefined
  }

  /**
   * The best slot for a single task, or none. The waiter's tasks use up the agents of one search
   * before the next search, so 200 claims of an array need a few searches, and not 200.
   */
  #nextSlot(want: Want): Host[] {
    const accounts = this.#accounts
    const fits = (host: Host) =>
      placesIn(accounts.leftFor(want, accounts.agent(host)), want.size) > 0 &&
      accounts.suits(want, host)
    let found = this.#found.get(want.waiter) ?? []
    while (found.length > 0 && !fits(found.at(-1) as Host)) found.pop()
    if (found.length === 0) found = this.#slotsFor(want).reverse()
    this.#found.set(want.waiter, found)
    return found.slice(-1)
  }

  /** Each host once for every task of the want that it has free room for, the best slot first. */
  #slotsFor(want: Want, admits: (host: Host) => boolean = () => true): Host[] {
    const accounts = this.#accounts
    const slots = this.#fittingAgents(want).flatMap((account) => {
      const host = account.host as Host
      const places = Math.min(want.count, placesIn(accounts.leftFor(want, account), want.size))
      if (places === 0 || !admits(host) || !accounts.suits(want, host)) return []
      const offers = accounts.input.offered.get(host.id)
      const own = offers?.get(want.role)
      // The task has just seen an offer of all the free room on this agent, and has not taken the
      // offer. The cause is unknown to the accounts, such as a lack of ports, so a claim would only
      // bring the same offer again.
      if (own && !want.waiter.group.together && !excessOf(account.freeFor(want.role), own))
        if (offers?.size === 1 && account.taken.length === 0) return []
      // The lowest number wins. 0: the agent has an offer for the task's role. 1: the agent has no
      // offer. 2: the agent has offers only for other roles, which would lose them. A host with
      // GPUs adds 3 for a task without GPUs. Among equals the agent with the fewest free cpus wins,
      // which leaves the emptier agents for large tasks.
      const preference = 3 * Number(host.hasGpus && !want.size.gpus) + (own ? 0 : offers ? 2 : 1)
      return Array<Slot>(places).fill({ host, preference, cpus: account.free.cpus })
    })
    slots.sort((a, b) => a.preference - b.preference || a.cpus - b.cpus)
    return slots.map(({ host }) => host)
  }

  /**
   * The agents that have room for one task if reservations are ignored. The search stops when it
   * has `want.count + SAMPLE` suitable agents without claims or reservations: 51 for a single task.
   */
  #fittingAgents(want: Want): Account[] {
    const accounts = this.#accounts
    if (onlyAgentOf(want) !== undefined)
      return accounts.hostsFor(want).map((host) => accounts.agent(host))
    this.#open ??= openAgents(accounts)
    const { hosts, most } = this.#open
    if (placesIn(most, want.size) === 0) return []
    const fitting: Account[] = []
    let left = want.count + SAMPLE
    for (const host of hosts) {
      const account = accounts.agent(host)
      const free = host.exclusive.length > 0 ? account.freeFor(want.role) : account.free
      if (placesIn(free, want.size) === 0) continue
      fitting.push(account)
      if (!account.isClaimedOrReserved && accounts.suits(want, host) && --left === 0) break
    }
    return fitting
  }
}

/** Number of agents that a claim compares, beyond the number that it needs. */
const SAMPLE = 50

/** Room for one task on a host, with the two values by which `#slotsFor` sorts. */
interface Slot {
  readonly host: Host
  readonly preference: number
  readonly cpus: number
}

interface OpenAgents {
  /** The hosts without GPUs come first. Within both halves, the hosts with an offer come first. */
  readonly hosts: readonly Host[]
  /**
   * For each resource, the largest free amount on any of the hosts. A task that exceeds this needs
   * no search.
   */
  readonly most: Amounts
}

/** The agents that have free cpus. Every task needs some, so no other agent can be claimed. */
function openAgents(accounts: Accounts): OpenAgents {
  const { books, offered } = accounts.input
  const byPreference: Host[][] = [[], [], [], []]
  const most = noAmounts()
  const none = noAmounts()
  for (const host of accounts.capacity.hosts) {
    const isOffered = offered.has(host.id)
    const used = books.byAgent.get(host.id)?.used ?? none
    // Opening an account is slow. Without offers and exclusive room, a subtraction gives the same
    // result.
    const isPlain = !isOffered && host.exclusive.length === 0
    const free = isPlain
      ? addAmounts({ ...host.size }, used, -1)
      : accounts.agent(host).freeForAny()
    if (free.cpus <= 0) continue
    byPreference[2 * Number(host.hasGpus) + Number(!isOffered)]!.push(host)
    most.cpus = Math.max(most.cpus, free.cpus)
    most.mem = Math.max(most.mem, free.mem)
    most.disk = Math.max(most.disk, free.disk)
    most.gpus = Math.max(most.gpus, free.gpus)
  }
  return { hosts: ([] as Host[]).concat(...byPreference), most }
}

/**
 * Tasks are of one *kind* if they have the same role, size, gang size, `place` rules and fixed
 * agent. A kind shares its lapses. Otherwise 1,000 equal jobs would claim the same room in vain one
 * after the other, for 3 s each.
 */
export function kindOf(want: Want): string {
  const { role, size, count, waiter } = want
  return JSON.stringify([role, size, count, waiter.group.place, onlyAgentOf(want)])
}
