/**
 * Enforces the limits `runningMax` and `attemptsPerSecondMax` among all entities of one node.
 *
 * The invocations that share a limit form a *pool*, and a *slot* is the right to run one of them.
 * An invocation waits for a slot with a *ticket*: a variable whose name says which pool and entity
 * it is for, and when it is ready, and sorts in the order of the queue (store/queue.ts).
 *
 * This file keeps only the tickets, so a waiting entity need not be in memory. For example, with
 * `runningMax: 10` and 5,000 orders that want to charge a card, 10 tickets hold slots and 4,990
 * wait. When a charge ends, the first waiting ticket gets the slot, and its order is loaded.
 *
 * A ticket goes from `waiting` to `holding` and `unstarted` (`#fill`), leaves `unstarted` when its
 * invocation starts (`#pace`), and leaves `holding` when the invocation ends (`end`).
 */
import type { EntityAddress } from '../../../../protocol/entities/index.ts'
import type { Context } from '../../../../src/runtime/index.ts'
import { SortedNames } from '../../../state/index.ts'
import type { Hosted } from '../../define/turn.ts'
import { LEAD_MS, limitOfTicket, readyMsOf, ticketOf } from '../../store/queue.ts'
import { type EntityRecord, receiverOfDue } from '../../store/record.ts'

/**
 * The timer for the next start may be this late, and the starts that it has missed still happen. At
 * 200 a second, one start is due every 5 ms, so a timer that is 12 ms late starts 3. After a longer
 * delay only 1 starts, so that an idle pool saves up no burst.
 */
const CATCH_UP_MS = 20

interface Pool {
  /** The most tickets that hold slots at once. Infinity without a limit. */
  readonly runningMax: number
  /** The most starts in a second. Infinity without a limit. */
  readonly perSecond: number
  /** The tickets that have a slot. */
  readonly holding: Set<string>
  /**
   * The tickets in `holding` whose invocations have not started. A ticket gets its slot up to a
   * second before the rate allows its start, because its entity must be loaded first.
   */
  readonly unstarted: Set<string>
  /** The tickets without a slot, in the order of the queue. */
  readonly waiting: SortedNames
  /** When the rate allows the next start, by the monotonic clock. */
  nextStartMs: number
}

interface SlotsHost {
  readonly cx: Context
  /** Whether the entity runs on this node. */
  owns(address: EntityAddress): boolean
  /**
   * *Calls* an entity: loads it for its ticket. It must then `take`, `end` or `abandon` the ticket.
   */
  call(address: EntityAddress, ticket: string): void
}

export class Slots {
  readonly #host: SlotsHost
  /** By `LABEL/POOL`. */
  readonly #pools = new Map<string, Pool>()
  /** The tickets of the entities in memory, each with the function that starts its invocation. */
  readonly #starts = new Map<string, () => void>()
  /**
   * The tickets that have lost their slots because their entities left memory, as after a failed
   * commit. Such a failure may well repeat at once, so these tickets wait for the next `tick`.
   */
  #abandoned: string[] = []
  /** The last result of `nextPlace`. */
  #place = 0

  constructor(host: SlotsHost, types: Iterable<Hosted>) {
    this.#host = host
    for (const { label, logic } of types)
      for (const [pool, limits] of logic.pools ?? [])
        this.#pools.set(`${label}/${pool}`, {
          runningMax: limits.runningMax ?? Number.POSITIVE_INFINITY,
          perSecond: limits.attemptsPerSecondMax ?? Number.POSITIVE_INFINITY,
          holding: new Set(),
          unstarted: new Set(),
          waiting: new SortedNames(),
          nextStartMs: Number.NEGATIVE_INFINITY,
        })
  }

  /**
   * Returns the place at the end of the queues for a new ticket: the time in microseconds, made
   * unique. Three calls in millisecond 7 give 7,000, 7,001 and 7,002. The places rise with each
   * call, unless the clock was set back by a second (`LEAD_MS`) or more. They then follow the clock
   * again.
   */
  readonly nextPlace = (): number => {
    const now = 1000 * Math.floor(this.#host.cx.now())
    const isAhead = this.#place >= now && this.#place < now + 1000 * LEAD_MS
    this.#place = isAhead ? this.#place + 1 : now
    return this.#place
  }

  /** Queues a ticket that is stored in the replicated state. A known ticket is ignored. */
  add(ticket: string): void {
    const pool = this.#poolOf(ticket)
    // An update has removed the pool's limit, so the entity need not wait any more.
    if (pool === undefined) return void this.#host.call(receiverOfDue(ticket), ticket)
    if (pool.holding.has(ticket) || pool.waiting.has(ticket)) return
    pool.waiting.add(ticket)
    if (hasSlot(pool)) this.#grantIn(0)
  }

  /**
   * Calls `start` once the ticket has a slot and the rate allows a start. If the ticket has its
   * slot already and the pool has no rate, `start` is called before `take` returns.
   */
  take(ticket: string, start: () => void): void {
    const pool = this.#poolOf(ticket)
    this.#starts.set(ticket, start)
    if (!pool?.holding.has(ticket)) this.add(ticket)
    else if (Number.isFinite(pool.perSecond)) this.#grantIn(0)
    else if (pool.unstarted.delete(ticket)) start()
  }

  isHolding(ticket: string): boolean {
    return this.#poolOf(ticket)?.holding.has(ticket) === true
  }

  /**
   * Frees the slots of the tickets for which an entity was called, and which none of its
   * invocations has taken. Returns those of them that the entity's record does not list, so that
   * the entity can delete their stale variables.
   */
  endCalls(calls: readonly string[], { queued = [] }: EntityRecord, entity: string): string[] {
    const untaken = calls.filter((ticket) => !this.#starts.has(ticket))
    for (const ticket of untaken) this.end(ticket)
    return untaken.filter((ticket) => !queued.some((each) => ticketOf(each, entity) === ticket))
  }

  /** Ends a ticket for good: frees its slot for the next ticket, or takes it out of the queue. */
  end(ticket: string): void {
    const pool = this.#poolOf(ticket)
    this.#starts.delete(ticket)
    pool?.unstarted.delete(ticket)
    if (pool?.holding.delete(ticket)) this.#grantIn(0)
    else if (pool?.waiting.has(ticket)) pool.waiting.delete(ticket)
  }

  /**
   * Notes that the ticket's entity leaves memory. A waiting ticket stays in the queue. Any other
   * ticket frees its slot, and is queued again on the next `tick`. It keeps its place, since the
   * place is part of its name.
   */
  abandon(ticket: string): void {
    this.#starts.delete(ticket)
    if (this.#poolOf(ticket)?.waiting.has(ticket)) return
    this.end(ticket)
    this.#abandoned.push(ticket)
  }

  /**
   * Called every 2 s. Queues the abandoned tickets again, and grants slots. The latter makes up for
   * a wall clock that has jumped ahead, and has made tickets ready earlier than planned.
   */
  tick(): void {
    for (const ticket of this.#abandoned.splice(0))
      if (this.#host.owns(receiverOfDue(ticket))) this.add(ticket)
    this.#grant()
  }

  /**
   * Plans `#grant` for a later turn of the host, so that nothing starts while the host is ending.
   * There is one timer, so each call replaces the former plan.
   */
  #grantIn(delayMs: number): void {
    this.#host.cx.after('slots', delayMs, () => this.#grant())
  }

  /**
   * In every pool, gives out the free slots and starts what the rate allows. Then calls the
   * entities that got a slot and are not in memory.
   */
  #grant(): void {
    const granted: string[] = []
    const starts: Array<() => void> = []
    const delays = [...this.#pools.values()].flatMap((pool) => {
      const readyInMs = this.#fill(pool, granted)
      const count = starts.length
      const startInMs = this.#pace(pool, starts)
      // In a pool with a rate, each start makes room in `unstarted`, so grant again at once.
      const hasRoom = starts.length > count && Number.isFinite(pool.perSecond)
      return hasRoom ? 0 : [readyInMs, startInMs]
    })
    // The timer is set before the starts. An invocation that ends at once asks for a grant in 0 ms,
    // and a timer that was set afterwards would replace that request with a later one.
    if (delays.some(Number.isFinite)) this.#grantIn(Math.min(...delays))
    const unloaded = granted.filter((ticket) => !this.#starts.has(ticket))
    for (const start of starts) start()
    for (const ticket of unloaded) this.#host.call(receiverOfDue(ticket), ticket)
  }

  /**
   * Gives the free slots to the first waiting tickets, and adds those tickets to `granted`. If a
   * slot is free but the first ticket is ready only in 300 ms, returns 300. Otherwise returns
   * Infinity.
   */
  #fill(pool: Pool, granted: string[]): number {
    const nowMs = this.#host.cx.now()
    while (hasSlot(pool)) {
      const [ticket] = pool.waiting.from('')
      if (ticket === undefined) break
      if (readyMsOf(ticket) > nowMs) return readyMsOf(ticket) - nowMs
      pool.waiting.delete(ticket)
      // The entity has moved to another node, which queues the ticket itself.
      if (!this.#starts.has(ticket) && !this.#host.owns(receiverOfDue(ticket))) continue
      pool.holding.add(ticket)
      pool.unstarted.add(ticket)
      granted.push(ticket)
    }
    return Number.POSITIVE_INFINITY
  }

  /**
   * Adds to `starts` the invocations that may start now. At 4 a second, starts are 250 ms apart. A
   * ticket whose entity is still loading is passed over, so that it does not delay the others.
   * Returns the time until the rate allows the next start, or Infinity if nothing waits for the
   * rate.
   */
  #pace(pool: Pool, starts: Array<() => void>): number {
    const nowMs = this.#host.cx.monotonic()
    for (const ticket of pool.unstarted) {
      const start = this.#starts.get(ticket)
      if (start === undefined) continue
      if (pool.nextStartMs > nowMs) return Math.ceil(pool.nextStartMs - nowMs)
      const isOnTime = nowMs - pool.nextStartMs <= CATCH_UP_MS
      pool.nextStartMs = (isOnTime ? pool.nextStartMs : nowMs) + 1000 / pool.perSecond
      pool.unstarted.delete(ticket)
      starts.push(start)
    }
    return Number.POSITIVE_INFINITY
  }

  #poolOf(ticket: string): Pool | undefined {
    return this.#pools.get(limitOfTicket(ticket))
  }
}

/**
 * Whether another ticket may get a slot. Besides `runningMax`, only one second's worth of tickets
 * may be unstarted: at 4 a second, 4 entities are loaded ahead, and not all 5,000 that wait.
 */
function hasSlot({ holding, runningMax, unstarted, perSecond }: Pool): boolean {
  return holding.size < runningMax && unstarted.size < perSecond
}
