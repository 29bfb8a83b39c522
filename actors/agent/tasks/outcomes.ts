/**
 * Determines the final status of a task, with the states that its framework knows, and the most
 * important reason.
 */

import type { ExecutorEnded } from '../../../protocol/agent/container.ts'
import type { TaskReference } from '../../../protocol/agent/index.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import type { FrameworkInfo } from '../../../protocol/v1/framework.ts'
import { isTerminal, type TaskState, type TaskStatus } from '../../../protocol/v1/status.ts'
import { hasCapability } from '../../executor/index.ts'
import type { AgentState, AgentTask, Executor } from '../state.ts'

type Outcome = Pick<TaskStatus, 'state' | 'reason' | 'message'>

/** Frameworks without support for the newer states get TASK_LOST. */
export function forFramework(info: FrameworkInfo, state: TaskState): TaskState {
  const newer = state === 'TASK_DROPPED' || state === 'TASK_GONE'
  return newer && !hasCapability(info, 'PARTITION_AWARE') ? 'TASK_LOST' : state
}

/** For a task that never reached the agent, which may then not know its framework either. */
export function unknownTask(
  { frameworks }: AgentState,
  { framework_id, task_id, partition_aware }: TaskReference,
  reason: NonNullable<TaskStatus['reason']>,
): Outcome & Pick<TaskStatus, 'task_id'> {
  const info = frameworks.get(framework_id.value)?.info
  const isAware = partition_aware || (info !== undefined && hasCapability(info, 'PARTITION_AWARE'))
  const state = isAware ? 'TASK_DROPPED' : 'TASK_LOST'
  return { task_id, state, reason, message: 'the agent does not know this task' }
}

/** For tasks of an executor that must return its revocable resources. */
export function preemption({ framework }: Executor): Outcome {
  return {
    state: forFramework(framework.info, 'TASK_GONE'),
    reason: 'REASON_CONTAINER_PREEMPTED',
    message: 'its revocable resources were reclaimed',
  }
}

/** For tasks of an executor that has filled the disk. */
export function eviction({ eviction: message }: Executor): Outcome | undefined {
  if (message === undefined) return undefined
  return { state: 'TASK_FAILED', reason: 'REASON_CONTAINER_LIMITATION_DISK', message }
}

/** For tasks that end with their executor. */
export function endedWith(
  executor: Executor,
  { status, cause }: Pick<Payload<typeof ExecutorEnded>, 'status' | 'cause'>,
): Outcome {
  if (executor.preempted) return preemption(executor)
  return (
    eviction(executor) ?? {
      state: forFramework(executor.framework.info, cause?.state ?? 'TASK_FAILED'),
      reason: cause?.reason ?? 'REASON_EXECUTOR_TERMINATED',
      message: cause?.message ?? `the executor exited with status ${status}`,
    }
  )
}

/** The status of a task that the master has preempted says for whom, however its executor ends it. */
export function whilePreempted(
  task: AgentTask | undefined,
  { state }: Pick<TaskStatus, 'state'>,
): Outcome | undefined {
  const role = task?.preemptedFor
  const isEnd = isTerminal(state) && state !== 'TASK_FINISHED'
  if (role === undefined || !(isEnd || state === 'TASK_KILLING')) return undefined
  return {
    state: isEnd ? 'TASK_KILLED' : state,
    reason: 'REASON_CONTAINER_PREEMPTED',
    message: `preempted for role '${role}'`,
  }
}

/** The status of a task that ends while the agent drains or stops says so, because it has not failed. */
export function whileDraining<Status extends Pick<TaskStatus, 'state' | 'reason'>>(
  { drain, stop }: AgentState,
  info: FrameworkInfo | undefined,
  status: Status,
): Status {
  // A task that was killed before its start keeps that reason.
  if (drain === undefined && (stop === undefined || status.reason !== undefined)) return status
  if (status.state !== 'TASK_KILLING' && status.state !== 'TASK_KILLED') return status
  const gone =
    status.state === 'TASK_KILLED' &&
    drain?.config.mark_gone === true &&
    info !== undefined &&
    hasCapability(info, 'PARTITION_AWARE')
  const reason = 'REASON_AGENT_DRAINING'
  return { ...status, reason, ...(gone && { state: 'TASK_GONE_BY_OPERATOR' }) }
}
