/**
 * Answers and emitted events hold copies of an earlier state. They leave a record with its first write after they
 * have expired, and an idle entity may never write again. Then the sweep over the records removes them.
 */
import type { EntityAddress } from '../../../protocol/entities.ts'
import type { Hosted } from '../define/turn.ts'
import { Change } from './change.ts'
import { Receipts, sum } from './receipts.ts'
import type { EntityRecord } from './record.ts'

/** The number of answers and batches of events in a record. */
export function copiesIn({ callers, keys, emitted }: EntityRecord): number {
  return (
    sum(callers, ({ answers }) => answers.length) + keys.length + (emitted?.batches.length ?? 0)
  )
}

/** Releases up to 0.7 do not say so. Their last answer most likely shows the present state. */
export function hasOldAnswers(record: EntityRecord): boolean {
  const copies = copiesIn(record)
  if (record.snapshot === undefined || copies === 0) return false
  return record.format === undefined ? copies > 1 : record.has_old_answers === true
}

/** The record without what has expired. Undefined if that changes nothing. */
export function withoutExpired(
  address: EntityAddress,
  stored: EntityRecord,
  type: Hosted,
  nowMs: number,
): EntityRecord | undefined {
  const record = { ...stored, callers: [...stored.callers] }
  new Receipts(address, record, [], type).expire(nowMs, new Change(nowMs))
  const last = stored.emitted?.batches.at(-1)
  if (last !== undefined) record.emitted = { batches: [], dropped: last[0] }
  return copiesIn(record) < copiesIn(stored) ? record : undefined
}
