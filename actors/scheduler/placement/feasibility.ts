/**
 * Finds the groups whose tasks no agent could run even if it were idle, such as a task of 64 cpus
 * among agents of 8. Such a group neither reserves room nor preempts tasks, and users see
 * `FITS_NOWHERE`.
 *
 * The scheduler sends the master the *need* of each task, its resources and rules, as a dry run.
 * The master answers only for the needs that it cannot satisfy. A dry run does not restrict the
 * offers, which matters because a good choice of agents needs to see all of them.
 */

import type { Need, Unsatisfiable } from '../../../src/framework/index.ts'
import { usesStorage } from '../../../src/workloads/storage.ts'
import { groupsOf } from '../core/state.ts'
import { NEEDS_MAX, needOf } from './demand.ts'
import type { PlacementState } from './state.ts'
import type { Waiter } from './waiter.ts'

interface GroupNeed extends Need {
  readonly group: string
}

/**
 * While a group fits nowhere, the check is repeated this often, because a larger agent may join.
 */
const AGAIN_MS = 10_000

/**
 * Asks the master about all waiting groups, if there is new work or a repetition is due. The
 * answers arrive at `onUnsatisfiable`.
 * @param isNew a task is wanted that was not wanted before
 */
export function checkFeasibility(
  state: PlacementState,
  waiters: readonly Waiter[],
  isNew: boolean,
): void {
  const { feasibility, driver, cx } = state
  const nowMs = cx.monotonic()
  forgetEndedGroups(state)
  if (!isNew && (feasibility.reasons.size === 0 || nowMs < feasibility.nextCheckMs)) return
  feasibility.nextCheckMs = nowMs + AGAIN_MS
  feasibility.reasons.clear()
  const needs = waiters.filter(({ role }) => state.roles.has(role)).flatMap(needsOf)
  for (let at = 0; at < needs.length; at += NEEDS_MAX) {
    driver.request(needs.slice(at, at + NEEDS_MAX), { dryRun: true })
  }
}

/**
 * Forgets the reasons of groups that no longer exist. A later group may have the same name, if a
 * job is created again or a run is retried.
 */
function forgetEndedGroups(state: PlacementState): void {
  const { reasons } = state.feasibility
  if (reasons.size === 0) return
  const names = new Set(groupsOf(state).map(({ name }) => name))
  for (const name of reasons.keys()) if (!names.has(name)) reasons.delete(name)
}

export function onUnsatisfiable(
  { feasibility }: PlacementState,
  all: readonly Unsatisfiable[],
): void {
  // The master also reports the needs of demand.ts. Those needs belong to no single group, and are
  // ignored.
  for (const { need, reason } of all)
    if ('group' in need) feasibility.reasons.set((need as GroupNeed).group, reason)
}

/**
 * One need for each version that the group wants to start. A gang asks for all its tasks at once.
 * Versions with storage are left out, because storage ties a task to one agent.
 */
function needsOf({ group, role, workload }: Waiter): GroupNeed[] {
  const versions = [...new Set(group.pending.map(({ version }) => version))]
  return versions.flatMap((version) => {
    const template = group.template(version)
    if (usesStorage(template)) return []
    return {
      group: group.name,
      ...needOf(template, group.place, role),
      ...(workload.rank === 0 && { revocable: true }),
      ...(group.together && { together: true, count: group.pending.length }),
    }
  })
}
