/**
 * Finds the waiters: the groups that are in the queue. A service that wants 3 instances and runs 2
 * has one `pending` task, and so is a waiter.
 */

import { rolesOfName } from '../core/roles.ts'
import { groupsOf } from '../core/state.ts'
import type { Workload } from '../core/workload.ts'
import type { PlacementState } from './state.ts'
import type { Waiter } from './waiter.ts'

/**
 * Returns the groups that want tasks, in no particular order, and replaces `state.waits` and
 * `state.excluded`.
 *
 * A group that was a waiter at the last call keeps its `Wait`, and with that its position in the
 * queue. Any other group begins a new wait. A group that a launch hook holds back, for example for
 * a missing secret, is not a waiter, so it blocks no other work.
 */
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
