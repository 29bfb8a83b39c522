/**
 * Removes copies of an entity's earlier states from its stored record.
 *
 * The record keeps answers, for repeated requests, and emitted events, for watchers. Both may hold
 * data that the entity's state no longer has. Such answers and events are called *old*. They
 * normally leave the record with the first write after they have expired, but an idle entity may
 * never write again. So host/record-sweep.ts finds such records, and cleans them with these
 * functions.
 *
 * Example: a request at 12:00 is answered with a customer's address, and a timer deletes the
 * address from the entity's state at 12:01. The answer expires at 12:10, but without the sweep it
 * would stay for ever.
 */
import type { EntityAddress } from '../../../protocol/entities/index.ts'
import type { Hosted } from '../define/turn.ts'
import { Change } from './change.ts'
import { Receipts, sum } from './receipts.ts'
import type { EntityRecord } from './record.ts'

/**
 * The number of items in a record that may hold a copy: answers, keys, and batches of emitted
 * events.
 */
export function copiesIn({ callers, keys, emitted }: EntityRecord): number {
  return (
    sum(callers, ({ answers }) => answers.length) + keys.length + (emitted?.batches.length ?? 0)
  )
}

/**
 * Whether the record may hold old answers or events. A removed entity does not count, because it
 * wakes by itself to delete its record.
 *
 * Records of format 7 or lower have neither `format` nor `has_old_answers`. There, a single copy
 * most likely shows the present state, so only two or more copies count as old.
 */
export function hasOldAnswers(record: EntityRecord): boolean {
  const copies = copiesIn(record)
  if (record.snapshot === undefined || copies === 0) return false
  return record.format === undefined ? copies > 1 : record.has_old_answers === true
}

/**
 * A copy of an idle entity's record without the expired answers and keys, and without any emitted
 * events. Undefined if there is nothing to remove. The pages of keys are left alone, because an
 * entity wakes by itself for those.
 */
export function withoutExpired(
  address: EntityAddress,
  stored: EntityRecord,
  type: Hosted,
  nowMs: number,
): EntityRecord | undefined {
  const record = { ...stored, callers: [...stored.callers] }
  new Receipts(address, record, [], type).expire(nowMs, new Change(nowMs))
  const last = stored.emitted?.batches.at(-1)
  // `dropped` tells a watcher that is behind that it has missed events.
  if (last !== undefined) record.emitted = { batches: [], dropped: last[0] }
  return copiesIn(record) < copiesIn(stored) ? record : undefined
}
