/** Reverts a restore that fills a disk. Its load may hang there, or hide its errors and succeed. */
import { CheckRoom, reserveSuffix } from '../../../protocol/agent/volume-copies.ts'
import { fullDisksText } from '../../../protocol/work/index.ts'
import { bindingOf } from '../data/holders.ts'
import type { OpenRestore, Restore } from '../data/restore.ts'
import type { DataState } from '../data/state.ts'
import type { Data } from '../data/subjects.ts'
import { commit, reserveOf, revert } from './restore.ts'
import { request, type Steps } from './steps.ts'

/** An agent that is silent for this long ends the restore. */
export const SILENCE_MS = 15_000
const CHECK_MS = 1000

/**
 * Asks the agents whether a disk is full, and reverts the restore if so. Otherwise commits it, if
 * the caller waits for that. Call this while the instances have the new data.
 */
export function* watchRoom(state: DataState, restore: Restore, open: OpenRestore): Steps {
  const { cx } = state
  const wanted = restore.wantsCommit?.id === open.id ? restore.wantsCommit : undefined
  if (wanted === undefined && cx.monotonic() - (restore.roomCheckedMs ?? 0) < CHECK_MS) return
  const silent = yield* noteFullDisks(state, open, reserveOf(open) ? open.swaps : [])
  restore.roomCheckedMs = cx.monotonic()
  if (restore.record.open !== open) return
  if (open.full_disks !== undefined) return revert(state, restore, fullDisksText(open.full_disks))
  if (wanted === undefined) return
  if (silent.length === 0) commit(state, restore, wanted.discard)
  else if (cx.monotonic() - wanted.sinceMs > SILENCE_MS)
    revert(state, restore, `${silent[0]} does not answer`)
}

/** Adds to `full_disks`. Returns the hosts that did not answer. */
export function* noteFullDisks(
  state: DataState,
  restore: OpenRestore,
  all: readonly Data[],
): Steps<string[]> {
  const bindings = all.map(({ holder, binding }) => bindingOf(state, holder) ?? binding)
  const silent: string[] = []
  for (const [agent, hostname] of new Map(bindings.map(({ agent_id, host }) => [agent_id, host]))) {
    const reserve = restore.id + reserveSuffix
    const outcome = yield* request(state.cx, { agent }, CheckRoom, { reserve })
    if (!outcome.ok) silent.push(hostname)
    const path = outcome.ok ? outcome.value.full : undefined
    const others = (restore.full_disks ?? []).filter((each) => each.hostname !== hostname)
    if (path !== undefined) restore.full_disks = [...others, { hostname, path }]
  }
  return silent
}
