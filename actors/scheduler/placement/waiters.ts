/** Finds the groups that wait in the queue. */

import { rolesOfName } from '../core/roles.ts'
import { groupsOf } from '../core/state.ts'
import type { Workload } from '../core/workload.ts'
import type { PlacementState } from './state.ts'
import type { Waiter } from './waiter.ts'

/** The groups that want tasks, in no order. Forgets those that no longer do. */
export function waitersOf(state: PlacementState): Waiter[] {
  const waiters: Waiter[] = []
  const before = state.waits
  state.waits = new Map()
  state.excluded.clear()
  for (const group of groupsOf(state).filter(({ pending }) => pending.length > 0)) {
    const [obstacle] = state.hooks.flatMap((hook) => hook.obstacleOf(group) ?? [])
    if (obstacle !== undefined) {
      state.excluded.set(group.name, obstacle)
      continue
    }
    const workload = state.workloads.get(group.record) as Workload
    const wait = before.get(group.name) ?? {
      group,
      submittedMs: group.submittedMs ?? state.cx.now(),
      beganMs: state.cx.monotonic(),
      running: 0,
    }
    wait.group = group
    state.waits.set(group.name, wait)
    const role = rolesOfName(state.roles, group.name).main
    waiters.push({ group, workload, role, isLasting: workload.isLasting, wait })
  }
  return waiters
}
