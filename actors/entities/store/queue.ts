/**
 * The stored queues of invocations. Invocations with a `runningMax` or an `attemptsPerSecondMax`
 * wait in the replicated state, so that their entities need not stay in memory.
 *
 * - A *pool* is the invocations of one type of entity that share such a limit.
 * - The *place* of an invocation is the time, in microseconds, from which it may run.
 * - A *ticket* is an empty variable whose name has the pool, the place and the entity. So a listing
 *   of a pool's tickets gives the order of the queue.
 *
 *     @due/!POOLTIME/LABEL/ID   POOL has 4 digits and TIME has 11, both in base 36
 *
 * The record lists the places of all the entity's invocations, but the entity has a ticket only for
 * its first place in each pool. An entity with 50 invocations in one pool needs one variable.
 *
 * With the `!`, pool and time have the 16 characters of a timer's time, and sort before every
 * timer.
 */
import { crc32 } from 'node:zlib'
import type { InvokeLimits } from '../define/definition.ts'
import type { Change } from './change.ts'
import { DUE_PREFIX, type EntityRecord, type Queued, receiverOfDue } from './record.ts'

export const QUEUE_PREFIX = `${DUE_PREFIX}!`
/** A name that sorts after all tickets, and before all timers. */
export const QUEUE_END = `${DUE_PREFIX}0`
/**
 * A node gives out places one microsecond apart, so in a burst its places run ahead of its clock.
 * They run ahead by at most this much.
 */
export const LEAD_MS = 1_000
const POOL_LENGTH = 4
const TIME_LENGTH = 11
const EMPTY = new Uint8Array()

export function needsTicket(limits: InvokeLimits | undefined): boolean {
  return (limits?.runningMax ?? limits?.attemptsPerSecondMax) !== undefined
}

/**
 * The pool of a limit, as a hash of a fixed length.
 * @param name a key of the option `invokes`
 */
export function poolOf(name: string): string {
  return (crc32(name) % 36 ** POOL_LENGTH).toString(36).padStart(POOL_LENGTH, '0')
}

/** @param entity the entity's name, as `LABEL/ID` */
export function ticketOf({ pool, place }: Queued, entity: string): string {
  return `${QUEUE_PREFIX}${pool}${place.toString(36).padStart(TIME_LENGTH, '0')}/${entity}`
}

/** The limit that a ticket waits for, as `LABEL/POOL`. Two types never share a limit. */
export function limitOfTicket(ticket: string): string {
  const pool = ticket.slice(QUEUE_PREFIX.length, QUEUE_PREFIX.length + POOL_LENGTH)
  return `${receiverOfDue(ticket).entity}/${pool}`
}

/** The time in milliseconds from which the ticket's invocation may run. */
export function readyMsOf(ticket: string): number {
  const start = QUEUE_PREFIX.length + POOL_LENGTH
  return Math.floor(Number.parseInt(ticket.slice(start, start + TIME_LENGTH), 36) / 1000)
}

/** An invocation that needs a place. */
export interface Wanted {
  readonly run: string
  readonly pool: string
  /** If the invocation has failed, the time at which its pause ends. */
  readonly againMs: number | undefined
}

/**
 * Gives each invocation a place. An invocation keeps its former place while that is still right, so
 * other turns of its entity do not send it to the back of the queue. A new invocation goes to the
 * back. A failed invocation gets the end of its pause as its place.
 *
 * Example: two invocations of an entity both pause until 5,000 ms. Their places are 5,000,000 and
 * 5,000,001, because no two places of an entity are equal.
 * @param nextPlace returns the place at the back of the queue
 */
export function placesOf(
  wanted: readonly Wanted[],
  former: readonly Queued[],
  nowMs: number,
  nextPlace: () => number,
): Queued[] {
  const taken = new Set(former.map(({ place }) => place))
  const byRun = new Map(former.map((each) => [each.run, each]))
  return wanted.map(({ run, pool, againMs }) => {
    const known = byRun.get(run)
    const readyMs = Math.floor((known?.place ?? 0) / 1000)
    // An invocation without a pause can have a place far in the future, if its pause was ended
    // early, as by an operator's retry. That place is wrong now.
    const holds = againMs === undefined ? readyMs <= nowMs + LEAD_MS : readyMs === againMs
    if (known?.pool === pool && holds) return known
    let place = againMs === undefined ? nextPlace() : 1000 * againMs
    while (taken.has(place)) place++
    taken.add(place)
    return { run, pool, place }
  })
}

/**
 * Puts the new places into the record, and replaces the entity's tickets. Unchanged tickets are
 * stored again too, because a record that was last written in format 7 may have the field `queued`
 * without its tickets.
 */
export function storeQueued(
  record: EntityRecord,
  next: Queued[],
  entity: string,
  change: Change,
): void {
  for (const ticket of firstTickets(record.queued ?? [], entity)) change.expunge(ticket)
  for (const ticket of firstTickets(next, entity)) change.store(ticket, EMPTY)
  if (next.length > 0) record.queued = next
  else delete record.queued
}

/** The ticket for the entity's earliest place in each pool. */
function firstTickets(queued: readonly Queued[], entity: string): string[] {
  const first = new Map<string, Queued>()
  for (const each of queued)
    if (each.place <= (first.get(each.pool) ?? each).place) first.set(each.pool, each)
  return [...first.values()].map((each) => ticketOf(each, entity))
}
