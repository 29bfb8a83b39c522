/**
 * Removes agents from the registry that have been unreachable or gone for too long, and the oldest
 * ones if there are too many. Otherwise the registry would grow without limit.
 */
import type { TimeInfo } from '../../../protocol/v1/index.ts'
import { changesOf, isMember } from '../../../src/registry/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { store } from '../books/registry.ts'
import type { MasterState } from '../books/state.ts'
import { forgetUnreachable } from '../books/tasks.ts'

export function prunePeriodically(state: MasterState, cx: Context): void {
  cx.after('prune', state.options.registry_gc_interval_ms, () => {
    prune(state, cx)
    prunePeriodically(state, cx)
  })
}

function prune(state: MasterState, cx: Context): void {
  const { registry } = state
  const { registry_max_agent_age_ms: maxAgeMs, registry_max_agent_count: max } = state.options
  const idle = (id: string) => !state.transitions.has(id)
  const unreachable = overdue(registry.unreachable, cx.now() - maxAgeMs, max).filter(idle)
  const gone = overdue(registry.gone, cx.now() - maxAgeMs, max).filter(idle)
  const left = overdue(disksWithoutAgent(state), cx.now() - maxAgeMs, max).filter(idle)
  if (unreachable.length + gone.length + left.length === 0) return
  const ids = (list: readonly string[]) => list.map((value) => ({ value }))
  const lists = { unreachable: ids(unreachable), gone: ids(gone), left: ids(left) }
  store(state, [{ type: 'PRUNE', ...lists }], cx, ([decision]) => {
    if (decision === undefined) return
    // Agents that have returned in the meantime are not among the changes.
    const forgotten = changesOf(decision).filter(({ kind }) => kind === 'unreachable')
    for (const { id } of forgotten) forgetUnreachable(state, id)
    const details = { unreachable: unreachable.length, gone: gone.length, left: left.length }
    cx.log('info', 'removed old agents from the registry', details)
  })
}

/** Disks whose agents are no longer in the registry: id -> time of the last report of their age. */
function disksWithoutAgent({ registry }: MasterState): Map<string, TimeInfo> {
  const left = [...registry.disks].filter(
    ([id]) => !isMember(registry, id) && !registry.gone.has(id),
  )
  return new Map(left.map(([id, { timestamp }]) => [id, timestamp]))
}

/**
 * Ids of agents that left before a time (ms since the Unix epoch), and of the oldest ones beyond
 * `max`.
 * @param left id -> time
 */
function overdue(left: ReadonlyMap<string, TimeInfo>, beforeMs: number, max: number): string[] {
  const oldestFirst = [...left].sort(([, a], [, b]) => a.nanoseconds - b.nanoseconds)
  const surplus = oldestFirst.length - max
  return oldestFirst
    .filter(([, { nanoseconds }], index) => index < surplus || nanoseconds / 1e6 < beforeMs)
    .map(([id]) => id)
}
