/**
 * Brings a new or shorter `after` to the entities that nobody asks. Their records get the new timers beside the
 * old ones, and an earlier time to wake. Version and state stay as they are until a timer fires, so a revert
 * still reads them.
 *
 * Releases up to 0.7 did not do this, and an upgrade must not make up for it all at once. So `@upgraded/LABEL`
 * names the code that first met their records, and only other code retimes those.
 */
import { CommitVariables, FetchVariable } from '../../../protocol/state.ts'
import type { Hosted } from '../define/turn.ts'
import { Change } from '../store/change.ts'
import type { StateAccess } from '../store/listing.ts'
import { type EntityRecord, plannedOf, type Timer, UPGRADED_PREFIX } from '../store/record.ts'
import { isAfter } from '../xstate/fit-timers.ts'
import { codeOf } from './rollout.ts'

/**
 * The stored record with the timers that it lacks. Undefined if it will wake in time.
 * @param fitted the same record, as this code has loaded it
 */
export function retimed(stored: EntityRecord, fitted: EntityRecord): EntityRecord | undefined {
  if (fitted.timers === stored.timers) return undefined
  const known = plannedOf(stored) ?? stored.timers.filter(isAfter)
  const wakeMs = stored.due_ms ?? Number.POSITIVE_INFINITY
  const isCovered = ({ set_ms, at_ms }: Timer) =>
    at_ms === undefined ||
    (wakeMs <= Math.ceil(at_ms) &&
      known.some((each) => each.set_ms === set_ms && each.at_ms! <= at_ms))
  const timers = fitted.timers.filter(isAfter)
  if (timers.every(isCovered)) return undefined
  const due_ms = Math.ceil(Math.min(wakeMs, ...timers.flatMap(({ at_ms }) => at_ms ?? [])))
  return { ...stored, planned: { stamp: stored.stamp, timers }, due_ms }
}

/** Whether the code of a type has changed since it first met the records of an earlier release. */
export async function isUpdatedSinceUpgrade(state: StateAccess, type: Hosted): Promise<boolean> {
  const name = UPGRADED_PREFIX + type.label
  const { value } = await state.ask(FetchVariable, { name })
  if (value !== undefined) return Buffer.from(value).toString() !== codeOf(type)
  const change = new Change(0)
  change.expected.push({ name, version: '' })
  change.store(name, Buffer.from(codeOf(type)))
  await state.ask(CommitVariables, change.request)
  return false
}
