/**
 * Completes the commit of an entity. The entity's turns have changed its record in memory. This
 * file adds that record to the commit, and updates the variables that follow from the record:
 * - the `@due` variable, whose name tells the nodes when to wake the entity;
 * - the tickets of the invocations that wait for a slot (store/queue.ts);
 * - the keys of its jobs (store/jobs.ts);
 * - the index by which entities are listed by state (store/state-index.ts).
 */

import { Change, EXCESS } from '../../store/change.ts'
import { dueMsOf, jobOf, matchJobs } from '../../store/jobs.ts'
import { placesOf, storeQueued, type Wanted } from '../../store/queue.ts'
import { storeEmitted } from '../../store/recent-views.ts'
import {
  dueName,
  ENTITY_PREFIX,
  type EntityRecord,
  encodeStored,
  FORMAT,
} from '../../store/record.ts'
import { expiryMsOf, updateIndex } from '../../store/state-index.ts'
import { failureOf, wantedRuns } from '../invocations/attempts.ts'
import type { Instance } from '../turns/instance.ts'

/**
 * Adds the record and its variables to a commit. If nothing has changed, nothing is added, and the
 * commit only proves that this copy of the entity is current.
 * @param variable the name of the record's variable
 * @param nextPlace returns the place at the end of the queues of tickets
 */
export function writeRecord(
  instance: Instance,
  variable: string,
  change: Change,
  nextPlace: () => number,
): void {
  const { name, record, original, receipts, nowMs } = instance
  if (original !== undefined) return void writeReceipts(instance, original, variable, change)
  const runs = wantedRuns(record).map((run) => ({
    run,
    pool: instance.kindOf(run)?.pool,
    againMs: failureOf(record, run)?.again_ms,
  }))
  if (runs.length > 0 || record.jobs) change.isWrite = updateJobs(instance, runs) || change.isWrite
  const former = record.queued ?? []
  const limited = runs.filter((each): each is Wanted => each.pool !== undefined)
  const queued = limited.length === 0 ? [] : placesOf(limited, former, nowMs, nextPlace)
  // A new place in a queue must be stored, even if no turn has changed anything.
  change.isWrite ||=
    queued.length !== former.length || queued.some((each, at) => each !== former[at])
  if (change.isWrite) {
    instance.nextStamp()
    storeEmitted(record, change.emitted)
    updateIndex(instance, change)
  }
  receipts.expire(nowMs, change)
  // The entity is due at the earliest of these times: its removal after `keepFinishedMs`, its
  // invocations, its timers, and the expiry of its receipts. A running invocation counts as time 0,
  // which is always overdue, so that another node starts it again if this node fails. A failed
  // invocation is due when its pause ends. An invocation with a ticket is woken by the ticket. A job
  // that is under way is due only at its time-out, because the scheduler reports its end.
  //
  // Example: a timer at 12:05 and a pause until 12:01 make the entity due at 12:01.
  const times = [
    expiryMsOf(instance),
    ...runs.flatMap(({ run, pool, againMs }) => (pool ? [] : runDueMs(instance, run, againMs))),
    ...(record.jobs?.some((job) => job.is_over) ? [0] : []),
    ...record.timers.flatMap(({ at_ms }) => at_ms ?? []),
  ]
  const dueMs = Math.ceil(Math.min(receipts.dueMs ?? Number.POSITIVE_INFINITY, ...times))
  const next = Number.isFinite(dueMs) ? dueMs : undefined
  // The host may have marked this `@due` variable as stale, but the entity still needs it.
  if (next !== undefined) change.expunged.delete(dueName(next, name))
  if (next !== record.due_ms) moveDue(instance, next, change)
  if (!change.isWrite) return
  if (queued.length + former.length > 0) storeQueued(record, queued, name, change)
  record.format = FORMAT
  // Planned timers (host/updates/retiming.ts) are only for an idle entity. This write stores the real ones.
  delete record.planned
  // An update has turned the option `history` off.
  if (record.history && instance.type.historyMax === 0) record.history = undefined
  // A removed entity keeps its record while it is due, which lasts until its receipts expire.
  const isEmpty = !record.snapshot && next === undefined && record.deferred.length === 0
  if (isEmpty) change.expunge(variable)
  else change.store(variable, encodeStored(record))
}

/** Returns whether the record has changed. */
function updateJobs(instance: Instance, runs: ReadonlyArray<{ readonly run: string }>): boolean {
  const wanted = runs.flatMap(({ run }) => (instance.kindOf(run)?.isJob ? run : []))
  const begin = () => ({ key: instance.env.cx.newId(), added_ms: instance.nowMs })
  return matchJobs(instance.record, wanted, begin)
}

function runDueMs(instance: Instance, run: string, againMs = 0): number {
  const kind = instance.kindOf(run)
  if (!kind?.isJob) return againMs
  return Math.max(againMs, dueMsOf(jobOf(instance.record, run)!, kind.timeoutMs))
}

/**
 * Stores only new receipts, and leaves the rest of the record as it was loaded. A node does this
 * while it is on trial after an update, and has only answered questions. The node may have migrated
 * the state in memory, but if the update is reverted, the older code must still read the record.
 * @param original the record as it was loaded
 */
function writeReceipts(
  instance: Instance,
  original: EntityRecord,
  variable: string,
  change: Change,
): void {
  if (!change.isWrite) return
  const { record, receipts } = instance
  const dueMs = Math.ceil(receipts.dueMs ?? Number.POSITIVE_INFINITY)
  // The time to wake may only move earlier, because the stored timers still need their time.
  if (dueMs < (record.due_ms ?? Number.POSITIVE_INFINITY)) moveDue(instance, dueMs, change)
  const { callers, forgotten_ms, keys, pages, due_ms } = record
  change.store(variable, encodeStored({ ...original, callers, forgotten_ms, keys, pages, due_ms }))
}

/**
 * Replaces the entity's `@due` variable. The time is part of the name, so the old variable is
 * removed.
 */
function moveDue({ name, record }: Instance, next: number | undefined, change: Change): void {
  if (record.due_ms !== undefined) change.expunge(dueName(record.due_ms, name))
  if (next !== undefined) change.store(dueName(next, name), new Uint8Array())
  record.due_ms = next
  change.isWrite = true
}

/**
 * A commit that replaces the stored record of an idle entity, without a turn. Background work uses
 * this to plan timers and to drop old answers. A turn would also store the migrated state, which
 * older code could not read after a revert. Nobody has asked for this commit, so it may add
 * variables only while a tenth of the replicated state is free.
 * @param version of the variable that holds `stored`
 */
export function amendment(
  name: string,
  version: string,
  stored: EntityRecord,
  amended: EntityRecord,
  nowMs: number,
): Change {
  const change = new Change(nowMs)
  change.excess = EXCESS.unasked
  change.expected.push({ name: ENTITY_PREFIX + name, version })
  change.store(ENTITY_PREFIX + name, encodeStored(amended))
  if (amended.due_ms === stored.due_ms) return change
  if (stored.due_ms !== undefined) change.expunge(dueName(stored.due_ms, name))
  if (amended.due_ms !== undefined) change.store(dueName(amended.due_ms, name), new Uint8Array())
  return change
}
