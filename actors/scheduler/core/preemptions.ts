/** What services and jobs remember of tasks that the master has taken back for another role. */
import type { TaskStatus } from '../../../protocol/v1/status.ts'

export interface Preemptions {
  /** Number of tasks. A gang counts as one. */
  readonly count: number
  /** For which the last one ended. Absent if its notice was lost. */
  readonly role?: string
  readonly last_ms: number
}

export function withPreemption(
  before: Preemptions | undefined,
  role: string | undefined,
  nowMs: number,
): Preemptions {
  return { count: (before?.count ?? 0) + 1, ...(role !== undefined && { role }), last_ms: nowMs }
}

/** An agent that reclaims revocable resources gives the same reason, with another state. */
export function isPreempted({ state, reason }: TaskStatus): boolean {
  return state === 'TASK_KILLED' && reason === 'REASON_CONTAINER_PREEMPTED'
}

/** As in `preempted for the role shop`. */
export function preemptionText(role: string | undefined, count = 1): string {
  const whom = role === undefined ? 'another role' : `the role ${role}`
  return count === 1 ? `preempted for ${whom}` : `preempted ${count} times, last for ${whom}`
}
