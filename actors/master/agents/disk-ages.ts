/**
 * The registry records the age of each agent's disk. Every leader refuses an agent whose disk was
 * restored from an older copy, because the copy's tasks, reservations and volumes are outdated.
 */
import type { DiskAged } from '../../../protocol/agent/index.ts'
import { failure } from '../../../protocol/errors.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { store } from '../books/registry.ts'
import { type Agent, type MasterState, toTimeInfo } from '../books/state.ts'

/** Refuses an agent whose disk is older than the recorded age. Returns whether it did. */
export function refuseOldCopy(
  state: MasterState,
  id: string,
  disk_age: number | undefined,
  cx: Context,
): boolean {
  const known = state.registry.disks.get(id)?.disk_age
  if (disk_age === undefined || known === undefined || disk_age >= known) return false
  // The agent is not shut down, because a later report may have overtaken this one.
  const refusal = failure('OLD_COPY', { agent_id: id, disk_age, known })
  cx.log('warn', 'refused an agent: its disk is an outdated copy', { agent: id, disk_age, known })
  cx.refuse(refusal)
  return true
}

/** DISK_AGED: an agent reports the current age of its disk. */
export function learnDiskAge(
  state: MasterState,
  { id }: Agent,
  { disk_age }: Payload<typeof DiskAged>,
  cx: Context,
): void {
  // An idle agent reports the same age to each new leader.
  if (disk_age <= (state.registry.disks.get(id)?.disk_age ?? 0)) return
  const record = { agent_id: { value: id }, disk_age, timestamp: toTimeInfo(cx.now()) }
  store(state, [{ type: 'RECORD_DISK_AGE', ...record }], cx, () => undefined)
}
