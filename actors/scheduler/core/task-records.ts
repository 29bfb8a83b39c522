/** The scheduler's records of tasks. */

import type { TaskLogin } from '../../../protocol/access/task-logins.ts'
import { taskUser } from '../../../protocol/agent/task-user.ts'
import type { TaskStatus } from '../../../protocol/v1/status.ts'
import type { FailureCause } from '../../../protocol/work/index.ts'
import { splitTaskId } from '../../../protocol/work/names.ts'
import { statusLabels } from '../../../protocol/work/reasons.ts'
import { defined } from '../../../src/base/defined.ts'
import { backoff } from '../../../src/base/time.ts'
import { hasFailedByItself } from '../../../src/sandbox/task.ts'
import type { Template } from '../../../src/workloads/spec.ts'
import { writtenPaths } from '../../../src/workloads/written-paths.ts'

/** A task from the moment it is recorded until it has ended. */
export interface TaskRecord {
  readonly task_id: string
  /** Within its service or run, from 0. */
  index: number
  /**
   * Of the service; it follows a new version that restarts nothing. For a run, the number of the
   * attempt.
   */
  version: number
  readonly agent_id: string
  readonly host: string
  /** The agent's attributes that matter for placement. */
  places: Readonly<Record<string, string>>
  readonly ports: Readonly<Record<string, number>>
  readonly launched_ms: number
  /** IP address for its ports, once it has started. */
  address?: string
  /** It has a network of its own, to which ports of its host lead. */
  readonly mapped?: boolean
  /** Its IP address in that network, which only its own host can reach. */
  inner_address?: string
  /** It runs on revocable resources, whose owner may reclaim them. */
  readonly borrowed?: boolean
  state: 'starting' | 'running' | 'unreachable'
  /** The init task or sidecar that its main task waits for, as in `the sidecar web.proxy`. */
  waits_for?: string
  running_ms?: number
  /** Result of its last health check. */
  healthy?: boolean
  /** Since when its health checks have passed. */
  healthy_ms?: number
  /** An instance that has been available at some time. */
  was_available?: boolean
  /** An instance that is to move to a less crowded host, if that succeeds before this time. */
  moves_until_ms?: number
  /** It is loading restored data into such storage, so it gets no traffic yet. */
  restoring?: 'copy' | 'empty'
  /** Its agent drains. */
  leaving?: boolean
  /** The role for which the master last wanted it back. */
  preempted_for?: string
  /** The service or job of a higher class that it ends for. */
  outranked_by?: string
  /** Its run has had other values since its launch. */
  launched_with?: { readonly mem: number; readonly task_time_limit?: number }
  /** The brokers accept it until the task ends. */
  login?: TaskLogin
  /** An operator has stopped this task of an array, so it does not start again. */
  stopped?: boolean
  /** It was launched before its version had all digests, and ends if it gets another image. */
  lacks_digest?: boolean
  /** Its agent has told which images it has. */
  has_digests?: boolean
  /** It is about to end. */
  ending?: boolean
}

/** Whether its end is decided. A victim gets `ending` only with the next plan of its workload. */
export function isEnding({ ending, outranked_by }: TaskRecord): boolean {
  return ending === true || outranked_by !== undefined
}

const reportedStates: Partial<Record<TaskStatus['state'], TaskRecord['state']>> = {
  TASK_RUNNING: 'running',
  TASK_UNREACHABLE: 'unreachable',
}

/** Applies a status that is not terminal. Returns whether anything changed. */
export function applyStatus(task: TaskRecord, status: TaskStatus, nowMs: number): boolean {
  const state =
    reportedStates[status.state] ?? (task.state === 'unreachable' ? 'starting' : task.state)
  const isLeaving = status.reason === 'REASON_AGENT_DRAINING' && task.leaving !== true
  if (isLeaving) task.leaving = true
  const awaited = labelOf(status, statusLabels.waitsFor)?.value
  const hasMoved = awaited !== task.waits_for
  if (awaited === undefined) delete task.waits_for
  else task.waits_for = awaited
  if (state === task.state && status.healthy === task.healthy) return isLeaving || hasMoved
  // If it was unreachable, it has been running all along.
  if (state === 'running') task.running_ms ??= nowMs
  task.state = state
  if (status.healthy === true && task.healthy !== true) task.healthy_ms = nowMs
  if (status.healthy !== undefined) task.healthy = status.healthy
  return true
}

/** What the last status of a failed task says beside its message. */
export function causeOfFailure(status: TaskStatus): FailureCause {
  const isChecked = status.reason === 'REASON_TASK_HEALTH_CHECK_STATUS_UPDATED'
  return defined({
    unhealthy: isChecked || labelOf(status, statusLabels.unhealthy) ? true : undefined,
    failed_part: splitTaskId(labelOf(status, statusLabels.failedTask)?.value ?? '').part,
    missing_volume: labelOf(status, statusLabels.missingVolume)?.value,
    out_of_memory: status.reason === 'REASON_CONTAINER_LIMITATION_MEMORY' || undefined,
  })
}

/** Adds a hint to the reason of a failure, because the default user can write to few folders of a host. */
export function withUserHint(
  reason: string,
  { user, volumes }: Pick<Template, 'user' | 'volumes'>,
  status: TaskStatus,
): string {
  const isOwnExit = status.reason === undefined && hasFailedByItself(status)
  if (user !== taskUser.name || !isOwnExit || causeOfFailure(status).failed_part) return reason
  const paths = writtenPaths({ volumes }).map(({ path }) => path)
  return paths.length === 0
    ? reason
    : `${reason}. If ${user} may not write to ${paths.join(' or ')}, set a user, as in user = "root"`
}

function labelOf({ labels }: TaskStatus, key: string) {
  return labels?.labels?.find((each) => each.key === key)
}

/** Back-off before a failed task is launched again, ms. */
const PAUSE_MS = 1000
const PAUSE_MS_MAX = 300_000

export function backoffMs(failures: number): number {
  return backoff(PAUSE_MS, PAUSE_MS_MAX, Math.min(failures - 1, 20))
}

/** What services and jobs remember of tasks that the master has taken back for another role. */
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

export function outrankedText(name: string): string {
  return `preempted for ${name}, which is of a higher class`
}

/** As in `preempted for the role shop`. */
export function preemptionText(role: string | undefined, count = 1): string {
  const whom = role === undefined ? 'another role' : `the role ${role}`
  return count === 1 ? `preempted for ${whom}` : `preempted ${count} times, last for ${whom}`
}
