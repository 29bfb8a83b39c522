/**
 * Decides which waiting work starts next. One decision goes through the waiters in the order of the
 * queue (order.ts). In its *turn*, a waiter does the first of these that is possible:
 * 1. The waiter takes an offer for its role, as far as the waiters before it have left room.
 * 2. The waiter claims room that is free but not offered to its role, until the offer arrives
 *    (claims.ts).
 * 3. The waiter *preempts* a lower class of its role, if it has waited long enough
 *    (preemptions.ts).
 * 4. The waiter *reserves* room that running tasks will free (reservations.ts).
 *
 * Example: an agent of 8 cpus runs a task of 5, and the other 3 cpus are on offer. A gang that
 * needs 6 there is first, and reserves. A job behind the gang has tasks of 1 cpu. Two of them
 * start, because 2 cpus will be left beside the gang. The third task waits.
 *
 * A job *passes* a waiter if it starts a task although the waiter is ahead and has no room. The
 * `QueueEntry` of each waiter carries such facts to the next decision.
 *
 * The decision reads no clock, sends nothing, and changes nothing in its input. Only the placer
 * uses up its own copies of the offers.
 */
import { type Amounts, excessOf, noAmounts } from '../../../../src/workloads/fit/amounts.ts'
import type { TaskGroup } from '../../core/groups.ts'
import type { Wait, Waiter } from '../waiter.ts'
import { Accounts, onlyAgentOf } from './accounts.ts'
import { Claims } from './claims.ts'
import {
  type Claim,
  type Decision,
  type DecisionInput,
  NO_DECISION,
  type QueueEntry,
  type Want,
} from './model.ts'
import { demotedBy, hasFixedOrder, inOrder, LAST_POSITION } from './order.ts'
import { Preemptions } from './preemptions.ts'
import { Reservations } from './reservations.ts'
import { Shares } from './shares.ts'

/**
 * The most starts in one decision. The scheduler does nothing else during a decision, and must
 * extend its lease in time. Of 5,000 tasks that fit, 2,000 start, and the decision is marked
 * `isIncomplete`, so that another one follows.
 */
export const STARTS_MAX = 2000

/**
 * Fits tasks into offers (../assign.ts). The placer knows ports, volumes and spreading, but not the
 * order of the queue.
 */
export interface Placer {
  /**
   * Places up to `most` further tasks of the waiter, or its whole gang, and calls `gate.noteStart`
   * for each task.
   */
  place(waiter: Waiter, most: number, gate: Gate): Placing
  /**
   * The waiter's tasks that have found no offer, in their order. The first want of a gang stands
   * for the whole gang.
   */
  unplaced(waiter: Waiter): Iterable<Want>
}

/**
 * The result of `Placer.place`:
 * - `more`: `most` tasks are placed, and further ones may fit;
 * - `blocked`: a task has found no offer, so the waiter may claim or reserve;
 * - `done`: the waiter wants nothing more from this decision.
 */
export type Placing = 'more' | 'blocked' | 'done'

/** Tells the placer what the claims and reservations of earlier waiters leave to a task. */
export interface Gate {
  /**
   * What the task may take on the agent. Undefined if nothing is claimed or reserved there: then
   * the offer alone decides, and wrong figures about the agent cannot stop a launch.
   */
  leftOn(want: Want, agentId: string): Amounts | undefined
  /** False if the task needs room in a quota that an earlier waiter has claimed or reserved. */
  fitsQuotas(want: Want): boolean
  /**
   * Whether the task could claim room on a host without GPUs. The task then leaves an offer of a
   * host with GPUs.
   */
  fitsWithoutGpus(want: Want): boolean
  noteStart(want: Want, agentId: string): void
}

export function decide(input: DecisionInput, placer: Placer): Decision {
  return new Decider(input, placer).run()
}

/** The working state of one decision. */
class Decider implements Gate {
  readonly #input: DecisionInput
  readonly #placer: Placer
  readonly #shares: Shares
  /**
   * Absent without a recent survey of the agents. Waiters then take offers in order, and do not
   * claim, preempt or reserve.
   */
  readonly #accounting:
    | { accounts: Accounts; claims: Claims; preemptions: Preemptions; reservations: Reservations }
    | undefined
  readonly #entries = new Map<Wait, QueueEntry>()
  /**
   * By waiter: `#served` counts its tasks that have started or claimed, and `#claimed` only those
   * that have claimed.
   */
  readonly #served = new Map<Waiter, number>()
  readonly #claimed = new Map<Waiter, number>()
  /** The waiters that have had their last turn of this decision, in the order of the queue. */
  readonly #finished: Waiter[] = []
  /**
   * The finished waiters that have no room, and that no job has passed yet. The next start of a job
   * passes them all.
   */
  readonly #unpassed: Waiter[] = []
  #starts = 0

  constructor(input: DecisionInput, placer: Placer) {
    const { waiters, capacity } = input
    this.#input = input
    this.#placer = placer
    this.#shares = new Shares(input)
    const accounts = capacity && new Accounts(input, capacity, this.#shares)
    this.#accounting = accounts && {
      accounts,
      claims: new Claims(accounts),
      preemptions: new Preemptions(accounts),
      reservations: new Reservations(accounts),
    }
    for (const waiter of waiters) this.#entries.set(waiter.wait, this.#lastEntry(waiter))
  }

  /**
   * Gives turns until no waiter can get more. `line` is the queue in reverse, so `pop` returns the
   * first waiter.
   */
  run(): Decision {
    const sorted = (waiters: readonly Waiter[]) =>
      inOrder(waiters, this.#shares, this.#entries).reverse()
    let line = sorted(this.#input.waiters)
    let isIncomplete = false
    let isOrderFixed = false
    while (line.length > 0 && this.#starts < STARTS_MAX) {
      const waiter = line.pop() as Waiter
      const { group, isLasting } = waiter
      const before = this.#served.get(waiter) ?? 0
      // A job gets one task in a turn, because each task raises its share and may change the order.
      // With 4 free cpus, two equal jobs with tasks of 1 cpu get 2 each. A service, or the last
      // waiter in the line, gets all its tasks at once.
      const most = isLasting || line.length === 0 ? STARTS_MAX - this.#starts : 1
      const mayGoOn = this.#takeTurn(waiter, Math.min(most, group.pending.length - before))
      const served = this.#served.get(waiter) ?? 0
      const isDone = served >= group.pending.length
      if (mayGoOn && !isDone) line.push(waiter)
      else this.#finished.push(waiter)
      // A large array lists only its first tasks in `pending`. If all of those have started and
      // `group.waiting` counts more, another decision must follow.
      isIncomplete ||= isDone && !this.#claimed.has(waiter) && (group.waiting ?? 0) > served
      if (served === before || isLasting) continue
      if (isOrderFixed && line.at(-1) !== waiter) continue
      for (const { wait } of demotedBy(waiter, line, this.#entries))
        this.#update(wait, { position: LAST_POSITION })
      line = sorted(line.reverse())
      isOrderFixed = hasFixedOrder(line, this.#entries)
    }
    for (const [position, { wait }] of [...this.#finished, ...line.toReversed()].entries())
      this.#update(wait, { position })
    return {
      ...NO_DECISION,
      ...this.#accounting?.preemptions.finish(),
      entries: this.#entries,
      claims: this.#accounting?.claims.all ?? [],
      attempts: this.#accounting?.claims.attempts ?? new Map(),
      reservations: this.#accounting?.reservations.all ?? [],
      isIncomplete: isIncomplete || line.length > 0,
    }
  }

  leftOn(want: Want, agentId: string): Amounts | undefined {
    if (this.#accounting === undefined) return undefined
    const { accounts, claims, preemptions, reservations } = this.#accounting
    const booked = claims.all.length + reservations.all.length + this.#input.restarts.length
    if (booked === 0 && !preemptions.holdsAny) return undefined
    const host = accounts.capacity.byId.get(agentId)
    const account = host && accounts.agent(host)
    return account?.isClaimedOrReserved ? accounts.leftFor(want, account) : undefined
  }

  fitsQuotas(want: Want): boolean {
    const { accounts } = this.#accounting ?? {}
    const contended =
      accounts?.quotas(want.role).filter(({ isClaimedOrReserved }) => isClaimedOrReserved) ?? []
    return contended.length === 0 || accounts!.placesInQuotas(want, contended) >= want.count
  }

  fitsWithoutGpus(want: Want): boolean {
    return this.#accounting?.claims.fitsWithoutGpus(want) ?? false
  }

  noteStart(want: Want, agentId: string): void {
    const { waiter } = want
    this.#starts++
    this.#accounting?.accounts.take(want, agentId)
    this.#accounting?.claims.noteStart(want)
    this.#accounting?.preemptions.release(want, agentId)
    this.#noteServed(want, 1)
    const passedMs = this.#input.monotonicMs
    if (!waiter.isLasting)
      for (const { wait } of this.#unpassed.splice(0)) this.#update(wait, { passedMs })
    const { reserving } = this.#entries.get(waiter.wait) as QueueEntry
    // A waiter that has reserved for 3 tasks and starts one keeps its position and its reservation
    // for the other 2. After the last of them the waiter gets a new entry, so its further tasks
    // queue by their share again.
    if (reserving !== undefined && reserving.tasks > want.count)
      this.#update(waiter.wait, { reserving: { ...reserving, tasks: reserving.tasks - 1 } })
    else this.#entries.set(waiter.wait, this.#newEntry())
  }

  /**
   * Lets the waiter take offers, else claim, else preempt or reserve. Returns whether the waiter
   * may get another turn.
   */
  #takeTurn(waiter: Waiter, most: number): boolean {
    const placing = this.#placer.place(waiter, most, this)
    if (placing !== 'blocked') return placing === 'more'
    if (this.#accounting === undefined) return this.#leaveWaiting(waiter)
    const { claims, preemptions } = this.#accounting
    const blocked: Want[] = []
    for (const want of this.#placer.unplaced(waiter)) {
      const isTied = onlyAgentOf(want) !== undefined
      // An instance that has all it needs reserved with its storage has the size 0, and competes
      // with nobody.
      if (excessOf(want.size, noAmounts()) === undefined) continue
      // Once a task that may run anywhere has found no room, only tasks with a fixed agent try.
      const tries = isTied || blocked.every((each) => onlyAgentOf(each) !== undefined)
      if (tries && claims.claim(want)) {
        preemptions.noteClaim(claims.all.at(-1) as Claim)
        this.#claimed.set(waiter, want.count + (this.#claimed.get(waiter) ?? 0))
        this.#noteServed(want, want.count)
        if (!waiter.isLasting) return true
      } else blocked.push(want)
      if (!waiter.isLasting || claims.isFull) break
    }
    const [first] = blocked
    if (first === undefined || claims.isFull) return this.#leaveWaiting(waiter)
    // All tasks of an array are like its first.
    const isArray = !waiter.isLasting && !waiter.group.together
    const waiting = waiter.group.pending.length - (this.#served.get(waiter) ?? 0)
    const holds = preemptions.review(waiter, isArray ? Array<Want>(waiting).fill(first) : blocked)
    return this.#leaveWaiting(waiter, holds ? undefined : first)
  }

  /**
   * Ends the turns of a waiter in this decision: notes which reservations are in its way, and lets
   * it reserve.
   * @param want the waiter's first task without room. Without a want, the waiter reserves nothing.
   */
  #leaveWaiting(waiter: Waiter, want?: Want): false {
    const { wait, group } = waiter
    const entry = this.#entries.get(wait) as QueueEntry
    if (entry.passedMs === undefined && !this.#claimed.has(waiter)) this.#unpassed.push(waiter)
    if (want === undefined || this.#accounting === undefined) return false
    const { reservations } = this.#accounting
    const obstacle = reservations.obstacleOf(want)
    const barriers = reservations.barriersOf(want)
    const claimed = this.#claimed.get(waiter) ?? 0
    const waiting = onlyAgentOf(want) ? 1 : group.pending.length - (this.#served.get(waiter) ?? 0)
    // The right to reserve does not pass from tasks that have claimed to further tasks. If a waiter
    // has reserved for 3 tasks and 2 of them have now claimed, it reserves for 1, even if 100 wait.
    const rest = Math.min(waiting, (entry.reserving?.tasks ?? Number.POSITIVE_INFINITY) - claimed)
    const reserving = rest > 0 ? reservations.reserve(want, entry, rest) : undefined
    const tasks = Math.max(reserving?.tasks ?? 0, (claimed > 0 && entry.reserving?.tasks) || 0)
    this.#update(wait, {
      obstacle,
      barriers,
      ...(reserving && { reserving: { ...reserving, tasks } }),
    })
    return false
  }

  #noteServed({ waiter, request }: Want, tasks: number): void {
    this.#served.set(waiter, tasks + (this.#served.get(waiter) ?? 0))
    this.#shares.add(waiter, request.template, tasks)
  }

  /**
   * The waiter's entry from the previous decision, without the findings that this decision makes
   * anew.
   *
   * The reservation of a single task or a service times out after `timeoutMs`, by default a day.
   * The waiter then gets a new entry, and so loses its reservation and its position. Only `sinceMs`
   * stays, which keeps a service from reserving as a first service again. A gang never times out.
   */
  #lastEntry({ wait, group }: Waiter): QueueEntry {
    const { last, timeoutMs, monotonicMs } = this.#input
    const entry = last.entries.get(wait)
    if (entry === undefined) return this.#inheritedEntry(group) ?? this.#newEntry()
    const { reserving, sinceMs } = entry
    if (reserving === undefined || group.together || monotonicMs - reserving.madeMs < timeoutMs)
      return { ...entry, obstacle: undefined, barriers: undefined }
    return { ...this.#newEntry(), sinceMs }
  }

  /**
   * For a job that reserved under an earlier scheduler. Such jobs go first, and choose their agents
   * again. Among them, one that may await more tasks has been the first job, and so stays ahead.
   * Otherwise the longest wait is ahead.
   */
  #inheritedEntry(group: TaskGroup): QueueEntry | undefined {
    const { nowMs, monotonicMs, timeoutMs } = this.#input
    const stored = group.reserved?.()
    if (stored === undefined || (timeoutMs === 0 && !group.together)) return undefined
    const { began_ms: inheritedMs, awaits } = stored
    const reserving = {
      awaits,
      tasks: group.together ? group.pending.length : 1,
      places: new Map(),
      isBounded: false,
      madeMs: monotonicMs,
      chosenMs: monotonicMs,
    }
    const position = inheritedMs - nowMs * (awaits === 'later' ? 1 : 2)
    return { ...this.#newEntry(), inheritedMs, position, passedMs: monotonicMs, reserving }
  }

  /**
   * For a waiter that begins to wait now. All tasks that have started so far count as older than
   * this wait.
   */
  #newEntry(): QueueEntry {
    const { books, monotonicMs } = this.#input
    const serial = books.serial + this.#starts
    return { sinceMs: monotonicMs, serial, position: Number.POSITIVE_INFINITY }
  }

  #update(wait: Wait, changes: Partial<QueueEntry>): void {
    this.#entries.set(wait, { ...(this.#entries.get(wait) as QueueEntry), ...changes })
  }
}
