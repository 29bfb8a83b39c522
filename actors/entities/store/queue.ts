/**
 * The invocations that have a `runningMax` or an `attemptsPerSecondMax` wait in the state, so that their entities need
 * not stay in memory. Each has a ticket, and tickets sort by the time from which they may run. An entity stores its
 * first one for each limit:
 *
 *     @due/!POOLTIME/LABEL/ID   empty; POOL names the limit, and TIME is in microseconds, both in base 36
 *
 * To a node of release 0.7, that is an overdue timer. It loads the entity, and runs its invocations.
 */
import { crc32 } from 'node:zlib'
import type { InvokeLimits } from '../define/definition.ts'
import type { Change } from './change.ts'
import { DUE_PREFIX, type EntityRecord, type Queued, receiverOfDue } from './record.ts'

export const QUEUE_PREFIX = `${DUE_PREFIX}!`
/** Sorts after all tickets, and before all timers. */
export const QUEUE_END = `${DUE_PREFIX}0`
/** The next places of a node may run ahead of its clock by this much, if many are taken at once. */
export const LEAD_MS = 1_000
const POOL_LENGTH = 4
const TIME_LENGTH = 11
const EMPTY = new Uint8Array()

export function needsTicket(limits: InvokeLimits | undefined): boolean {
  return (limits?.runningMax ?? limits?.attemptsPerSecondMax) !== undefined
}

/** @param name a key of the option `invokes` */
export function poolOf(name: string): string {
  return (crc32(name) % 36 ** POOL_LENGTH).toString(36).padStart(POOL_LENGTH, '0')
}

export function ticketOf({ pool, place }: Queued, entity: string): string {
  return `${QUEUE_PREFIX}${pool}${place.toString(36).padStart(TIME_LENGTH, '0')}/${entity}`
}

/** `LABEL/POOL`. */
export function limitOfTicket(ticket: string): string {
  const pool = ticket.slice(QUEUE_PREFIX.length, QUEUE_PREFIX.length + POOL_LENGTH)
  return `${receiverOfDue(ticket).entity}/${pool}`
}

export function readyMsOf(ticket: string): number {
  const start = QUEUE_PREFIX.length + POOL_LENGTH
  return Math.floor(Number.parseInt(ticket.slice(start, start + TIME_LENGTH), 36) / 1000)
}

export interface Wanted {
  readonly run: string
  readonly pool: string
  /** The end of its pause, if it has failed. */
  readonly againMs: number | undefined
}

/** Gives each of these invocations a place, and keeps the places that still hold. */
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
    // Without a pause, a place in the future is from before an operator's retry.
    const holds = againMs === undefined ? readyMs <= nowMs + LEAD_MS : readyMs === againMs
    if (known?.pool === pool && holds) return known
    let place = againMs === undefined ? nextPlace() : 1000 * againMs
    while (taken.has(place)) place++
    taken.add(place)
    return { run, pool, place }
  })
}

/** Stores all tickets with each write, because a node of release 0.7 removes them and keeps the field. */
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

function firstTickets(queued: readonly Queued[], entity: string): string[] {
  const first = new Map<string, Queued>()
  for (const each of queued)
    if (each.place <= (first.get(each.pool) ?? each).place) first.set(each.pool, each)
  return [...first.values()].map((each) => ticketOf(each, entity))
}
