/** Completes a commit with the record of its entity, and with the variables that list it and say when to wake it. */
import { wantedRuns } from '../host/attempts.ts'
import type { Instance } from '../host/instance.ts'
import type { Change } from './change.ts'
import { storeEmitted } from './history.ts'
import { dueName, encodeStored } from './record.ts'
import { expiryMsOf, updateIndex } from './state-index.ts'

export function writeRecord(instance: Instance, variable: string, change: Change): void {
  const { name, record, receipts, nowMs } = instance
  if (change.isWrite) {
    instance.nextStamp()
    storeEmitted(record, change.emitted)
    updateIndex(instance, change)
  }
  receipts.expire(nowMs, change)
  // An entity with invocations is always due, so that a node resumes them after any failure.
  const times = [
    expiryMsOf(instance),
    ...wantedRuns(record).map(() => 0),
    ...record.timers.flatMap(({ at_ms }) => at_ms ?? []),
  ]
  const dueMs = Math.ceil(Math.min(receipts.dueMs ?? Number.POSITIVE_INFINITY, ...times))
  const next = Number.isFinite(dueMs) ? dueMs : undefined
  if (next !== undefined) change.expunged.delete(dueName(next, name))
  if (next !== record.due_ms) {
    if (record.due_ms !== undefined) change.expunge(dueName(record.due_ms, name))
    if (next !== undefined) change.store(dueName(next, name), new Uint8Array())
    record.due_ms = next
    change.isWrite = true
  }
  if (!change.isWrite) return
  const isEmpty = !record.snapshot && next === undefined && record.deferred.length === 0
  if (isEmpty) change.expunge(variable)
  else change.store(variable, encodeStored(record))
}
