/** The state of a command task's actor, and the status for its end. */

import type { KillPolicy } from '../../protocol/v1/command.ts'
import {
  exitStatusLabel,
  type TaskState,
  type TaskStatus,
  type TaskUsage,
  unknownExitMessage,
} from '../../protocol/v1/status.ts'
import type { TaskInfo } from '../../protocol/v1/task.ts'
import { mebibyte } from '../../src/base/bytes.ts'
import {
  type Container,
  type ContainerTermination,
  type ExitStatus,
  newContainer,
} from '../containers/index.ts'
import { type CheckResults, emptyCheckResults } from './checks.ts'
import { durationMs, type ExecutorArgs, hasCapability } from './environment.ts'

export interface CommandArgs extends ExecutorArgs {
  readonly task: TaskInfo
  /** Absent for a new task; otherwise the last state stored before the agent restarted. */
  readonly recovered?: TaskState | 'NONE'
  /**
   * When the agent found it running before its restart, ms since the epoch, because monotonic time
   * does not survive.
   */
  readonly runningSinceMs?: number
}

export interface CommandState {
  readonly args: CommandArgs
  readonly container: Container
  /** Reported statuses that are not durable yet, by uuid in hex. */
  readonly unstored: Set<string>
  kill: Kill | undefined
  /** It is being killed because its health checks failed. */
  unhealthy: boolean
  readonly results: CheckResults
  /** It exceeded its `max_completion_time`. */
  timedOut: boolean
  exit: ContainerTermination | undefined
}

interface Kill {
  /** Monotonic time of the first kill, once SIGTERM was sent. */
  sinceMs: number | undefined
  graceMs: number
}

/** Default grace period, as in Docker, ms. */
export const killGraceMs = 10_000

export function newCommandState(args: CommandArgs): CommandState {
  return {
    args,
    container: newContainer(args.run, args.context.support),
    unstored: new Set(),
    // A kill that was in progress when the agent died continues.
    kill:
      args.recovered === 'TASK_KILLING'
        ? { sinceMs: undefined, graceMs: graceOf(args.task, undefined) }
        : undefined,
    timedOut: false,
    unhealthy: false,
    results: emptyCheckResults(args.task),
    exit: undefined,
  }
}

/** The grace period of a kill, ms. */
export function graceOf(task: TaskInfo, policy: KillPolicy | undefined): number {
  return (
    durationMs(policy?.grace_period) ?? durationMs(task.kill_policy?.grace_period) ?? killGraceMs
  )
}

/** Whether the state has been reported, possibly before the agent restarted. */
export function isPast(recovered: CommandArgs['recovered'], state: TaskState): boolean {
  const order: readonly string[] = ['TASK_STARTING', 'TASK_RUNNING', 'TASK_KILLING']
  return recovered !== undefined && order.indexOf(recovered) >= order.indexOf(state)
}

/** The task's last status, determined by its exit status and the reason for its end. */
export function terminalStatus(
  state: Pick<CommandState, 'exit' | 'kill' | 'timedOut'> & {
    readonly unhealthy?: boolean
    readonly args: Pick<CommandArgs, 'context' | 'recovered'>
  },
): Pick<TaskStatus, 'state' | 'message' | 'reason' | 'labels' | 'limitation' | 'usage'> {
  const status = state.exit?.status
  const usage = state.exit && usageOf(state.exit)
  const end = { ...endOf(state), ...(usage && { usage }) }
  if (status === undefined) return end
  const labels = { labels: [{ key: exitStatusLabel, value: String(status) }] }
  return { ...end, labels }
}

/** Samples may have missed the memory for which the agent ended the task. */
function usageOf({ usage, limitation }: ContainerTermination): TaskUsage | undefined {
  const exceeded = limitation?.limitation?.resources?.find(({ name }) => name === 'mem')?.scalar
  if (!usage?.mem_estimated || exceeded === undefined) return usage
  const bytes = Math.round(exceeded.value * mebibyte)
  return { ...usage, mem_peak_bytes: Math.max(usage.mem_peak_bytes ?? 0, bytes) }
}

function endOf(
  state: Parameters<typeof terminalStatus>[0],
): Pick<TaskStatus, 'state' | 'message' | 'reason' | 'limitation'> {
  const { exit, kill, timedOut, args } = state
  const message = exit?.failure ?? exitMessage(exit?.status)
  if (timedOut) {
    return {
      state: 'TASK_FAILED',
      reason: 'REASON_MAX_COMPLETION_TIME_REACHED',
      message: 'Command ran longer than its max_completion_time',
    }
  }
  if (state.unhealthy) {
    const reason = 'REASON_TASK_HEALTH_CHECK_STATUS_UPDATED'
    return { state: 'TASK_KILLED', reason, message: 'Command was killed because it was unhealthy' }
  }
  if (kill !== undefined) return { state: 'TASK_KILLED', message }
  if (exit?.limitation !== undefined) return { state: 'TASK_FAILED', ...exit.limitation }
  if (exit?.failure === undefined) {
    if (exit?.status === 0) return { state: 'TASK_FINISHED', message }
    const lost = exit?.status === undefined && { reason: 'REASON_EXECUTOR_TERMINATED' as const }
    return { state: 'TASK_FAILED', ...lost, message }
  }
  if (args.recovered === undefined) {
    return { state: 'TASK_FAILED', reason: 'REASON_CONTAINER_LAUNCH_FAILED', message }
  }
  const never = args.recovered === 'NONE' || args.recovered === 'TASK_STARTING'
  const aware = hasCapability(args.context.framework, 'PARTITION_AWARE')
  if (!never) return { state: 'TASK_FAILED', reason: 'REASON_EXECUTOR_TERMINATED', message }
  return { state: aware ? 'TASK_DROPPED' : 'TASK_LOST', reason: 'REASON_AGENT_RESTARTED', message }
}

/** Like a shell, this cannot distinguish `exit 137` from death by signal 9. */
function exitMessage(status: ExitStatus): string {
  if (status === undefined) return unknownExitMessage
  return status > 128 && status <= 192
    ? `Command terminated by signal ${status - 128}`
    : `Command exited with status ${status}`
}
