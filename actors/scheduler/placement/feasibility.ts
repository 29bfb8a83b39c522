/**
 * Finds tasks that no agent can ever run, by asking the master. It asks when something new is
 * wanted, and again from time to time, since new agents may join. Offers are not restricted to the
 * needs, because good placement has to see all agents.
 */

import type { Need, Unsatisfiable } from '../../../src/framework/index.ts'
import { usesStorage } from '../../../src/workloads/storage.ts'
import type { TaskGroup } from '../core/groups.ts'
import { rolesOfName } from '../core/roles.ts'
import { groupsOf } from '../core/state.ts'
import { NEEDS_MAX, needOf } from './demand.ts'
import type { PlacementState } from './state.ts'
import type { Waiter } from './waiter.ts'

interface GroupNeed extends Need {
  readonly group: string
}

const AGAIN_MS = 10_000

/** @param isNew something is wanted that was not wanted before */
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
  const needs = waiters.flatMap(({ group }) => needsOf(state, group))
  for (let at = 0; at < needs.length; at += NEEDS_MAX) {
    driver.request(needs.slice(at, at + NEEDS_MAX), { dryRun: true })
  }
}

/** A later group may have the same name, if a job is made again or a run is retried. */
function forgetEndedGroups(state: PlacementState): void {
  const { feasibility, placementFailures } = state
  if (feasibility.reasons.size + placementFailures.size === 0) return
  const names = new Set(groupsOf(state).map(({ name }) => name))
  for (const reasons of [feasibility.reasons, placementFailures])
    for (const name of reasons.keys()) if (!names.has(name)) reasons.delete(name)
}

export function onUnsatisfiable(
  { feasibility }: PlacementState,
  all: readonly Unsatisfiable[],
): void {
  // The needs of demand.ts belong to no single group.
  for (const { need, reason } of all)
    if ('group' in need) feasibility.reasons.set((need as GroupNeed).group, reason)
}

/** One for each wanted version. Storage is left out, because it ties a task to one agent. */
function needsOf({ roles, workloads }: PlacementState, group: TaskGroup): GroupNeed[] {
  const role = rolesOfName(roles, group.name).main
  if (!roles.has(role)) return []
  const versions = [...new Set(group.pending.map(({ version }) => version))]
  return versions.flatMap((version) => {
    const template = group.template(version)
    if (usesStorage(template)) return []
    const need: GroupNeed = {
      group: group.name,
      ...needOf(template, group.place, role),
      ...(workloads.get(group.record)?.rank === 0 && { revocable: true }),
      ...(group.together && { together: true, count: group.pending.length }),
    }
    return [need]
  })
}
