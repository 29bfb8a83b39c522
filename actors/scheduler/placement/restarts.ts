/**
 * Claims the room of a crashed instance until the instance waits in the queue again.
 *
 * An instance of a service pauses before its restart, and is not in the queue during the pause.
 * Example: an instance of 4 cpus crashes at 0 s, and may restart at 1 s. Without the claim, a job
 * would take the 4 cpus at once, and the service would be down until a task of that job ends.
 */
import { toAmounts } from '../../../src/workloads/fit/amounts.ts'
import { takesSharedRoom } from '../core/books.ts'
import { rolesOfName } from '../core/roles.ts'
import { backoffMs, type TaskRecord } from '../core/task-records.ts'
import type { Workload } from '../core/workload.ts'
import type { PlacementState } from './state.ts'
import type { Waiter } from './waiter.ts'

/**
 * The claim lasts 2.5 s, which covers the pause of 1 s after a first failure and of 2 s after a
 * second. The pause after a third failure in a row is 4 s, so that instance loses its room.
 */
const RESTART_CLAIM_MS = backoffMs(2) + 500

/**
 * Call this for each task that has ended. Only a running instance of a service (`isLasting`) gets a
 * claim, and not if the instance was stopped or preempted. An instance on revocable resources, or
 * with its own storage, frees no room that a job could take.
 */
export function claimForRestart(state: PlacementState, workload: Workload, task: TaskRecord): void {
  if (!workload.isLasting || task.ending || task.preempted_for !== undefined) return
  const template = workload.templateOf(task)
  if (task.state !== 'running' || !takesSharedRoom(task, template)) return
  const restart = {
    record: workload.record,
    agentId: task.agent_id,
    role: rolesOfName(state.roles, workload.document.name).main,
    size: toAmounts(template),
    untilMs: state.cx.monotonic() + RESTART_CLAIM_MS,
  }
  state.restarts = [...state.restarts, restart]
}

/**
 * Drops the claims that have expired, and those of services that are in the queue by now, where
 * they compete by the usual rules. Returns the time until the next claim expires, ms.
 */
export function expireRestarts(state: PlacementState, waiters: readonly Waiter[]): number {
  if (state.restarts.length === 0) return Number.POSITIVE_INFINITY
  const nowMs = state.cx.monotonic()
  const waiting = new Set(waiters.map(({ workload }) => workload.record))
  state.restarts = state.restarts.filter(
    ({ record, untilMs }) => nowMs < untilMs && !waiting.has(record),
  )
  return (state.restarts[0]?.untilMs ?? Number.POSITIVE_INFINITY) - nowMs
}
