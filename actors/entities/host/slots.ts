/**
 * Keeps each `runningMax` among all entities of a node. It holds only their tickets (store/queue.ts), in order, and
 * loads an entity when its ticket gets a slot.
 */
import type { EntityAddress } from '../../../protocol/entities.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { SortedNames } from '../../state/index.ts'
import type { Hosted } from '../define/turn.ts'
import { LEAD_MS, limitOfTicket, readyMsOf } from '../store/queue.ts'
import { receiverOfDue } from '../store/record.ts'

interface Pool {
  readonly runningMax: number
  readonly holding: Set<string>
  readonly waiting: SortedNames
}

interface Host {
  readonly cx: Context
  owns(address: EntityAddress): boolean
  /** Its entity must then `take`, `end` or `abandon` the ticket. */
  call(address: EntityAddress, ticket: string): void
}

export class Slots {
  readonly #host: Host
  /** By `LABEL/POOL`. */
  readonly #pools = new Map<string, Pool>()
  /** The tickets of the entities in memory, each with the function that starts its invocation. */
  readonly #starts = new Map<string, () => void>()
  /** They have lost their slot through a failure, which may well repeat at once. */
  #abandoned: string[] = []
  #place = 0

  constructor(host: Host, types: Iterable<Hosted>) {
    this.#host = host
    for (const { label, logic } of types)
      for (const [pool, runningMax] of logic.pools?.limits ?? []) {
        const empty = { holding: new Set<string>(), waiting: new SortedNames() }
        this.#pools.set(`${label}/${pool}`, { runningMax, ...empty })
      }
  }

  /** The time in microseconds. It rises with each call, unless the clock was set back. */
  readonly nextPlace = (): number => {
    const now = 1000 * Math.floor(this.#host.cx.now())
    const isAhead = this.#place >= now && this.#place < now + 1000 * LEAD_MS
    this.#place = isAhead ? this.#place + 1 : now
    return this.#place
  }

  /** The state has this ticket. */
  add(ticket: string): void {
    const pool = this.#poolOf(ticket)
    // An update has removed its limit.
    if (pool === undefined) return void this.#host.call(receiverOfDue(ticket), ticket)
    if (pool.holding.has(ticket) || pool.waiting.has(ticket)) return
    pool.waiting.add(ticket)
    if (pool.holding.size < pool.runningMax) this.#grantIn(0)
  }

  /** Calls `start` now if the ticket has a slot, and otherwise once it gets one. */
  take(ticket: string, start: () => void): void {
    this.#starts.set(ticket, start)
    if (this.#poolOf(ticket)?.holding.has(ticket)) start()
    else this.add(ticket)
  }

  isTaken(ticket: string): boolean {
    return this.#starts.has(ticket)
  }

  /** Gives up the slot or the wait for good. */
  end(ticket: string): void {
    const pool = this.#poolOf(ticket)
    this.#starts.delete(ticket)
    if (pool?.holding.delete(ticket)) this.#grantIn(0)
    else if (pool?.waiting.has(ticket)) pool.waiting.delete(ticket)
  }

  /** Its entity leaves memory. The ticket keeps its place. */
  abandon(ticket: string): void {
    this.#starts.delete(ticket)
    if (this.#poolOf(ticket)?.waiting.has(ticket)) return
    this.end(ticket)
    this.#abandoned.push(ticket)
  }

  /** Also makes up for a wall clock that has jumped. */
  tick(): void {
    for (const ticket of this.#abandoned.splice(0))
      if (this.#host.owns(receiverOfDue(ticket))) this.add(ticket)
    this.#grant()
  }

  /** In a turn of its own, so that nothing starts while the host ends. */
  #grantIn(delayMs: number): void {
    this.#host.cx.after('slots', delayMs, () => this.#grant())
  }

  #grant(): void {
    const nowMs = this.#host.cx.now()
    let nextMs = Number.POSITIVE_INFINITY
    const granted: string[] = []
    for (const { runningMax, holding, waiting } of this.#pools.values())
      while (holding.size < runningMax) {
        const [ticket] = waiting.from('')
        if (ticket === undefined) break
        if (readyMsOf(ticket) > nowMs) {
          nextMs = Math.min(nextMs, readyMsOf(ticket))
          break
        }
        waiting.delete(ticket)
        if (!this.#starts.has(ticket) && !this.#host.owns(receiverOfDue(ticket))) continue
        holding.add(ticket)
        granted.push(ticket)
      }
    // First, because what ends at once asks for an earlier turn.
    if (Number.isFinite(nextMs)) this.#grantIn(nextMs - nowMs)
    for (const ticket of granted) {
      const start = this.#starts.get(ticket)
      if (start !== undefined) start()
      else this.#host.call(receiverOfDue(ticket), ticket)
    }
  }

  #poolOf(ticket: string): Pool | undefined {
    return this.#pools.get(limitOfTicket(ticket))
  }
}
