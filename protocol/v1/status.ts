/** Statuses of tasks and operations, and their terminal states. */
import Type, { type Static } from 'typebox'
import { Bytes, Double, Int32, named, Uint32, Uint64 } from '../schemas/schema.ts'
import { CheckType } from './command.ts'
import { ContainerStatus } from './container.ts'
import { AgentId, ExecutorId, OperationId, TaskId, TimeInfo, Uuid } from './ids.ts'
import { Labels, Resource, ResourceProviderId } from './resources.ts'

export const TaskState = Type.Enum([
  'TASK_STAGING',
  'TASK_STARTING',
  'TASK_RUNNING',
  'TASK_KILLING',
  'TASK_FINISHED',
  'TASK_FAILED',
  'TASK_KILLED',
  'TASK_ERROR',
  'TASK_LOST',
  'TASK_DROPPED',
  'TASK_UNREACHABLE',
  'TASK_GONE',
  'TASK_GONE_BY_OPERATOR',
  'TASK_UNKNOWN',
])
export type TaskState = Static<typeof TaskState>

/** The terminal states. TASK_UNREACHABLE and TASK_UNKNOWN are not among them. */
export const terminalTaskStates: ReadonlySet<TaskState> = new Set<TaskState>([
  'TASK_FINISHED',
  'TASK_FAILED',
  'TASK_KILLED',
  'TASK_ERROR',
  'TASK_LOST',
  'TASK_DROPPED',
  'TASK_GONE',
  'TASK_GONE_BY_OPERATOR',
])

export function isTerminal(state: TaskState): boolean {
  return terminalTaskStates.has(state)
}

/**
 * Label with which a built-in executor reports how the command ended: the exit code, or 128 + n for
 * signal n. Meseta only: Mesos reports it only in the message.
 */
export const exitStatusLabel = 'exit_status'

/** The message of a task whose command has ended, if its exit status was not recorded. */
export const unknownExitMessage = 'Command exited with an unknown status'

export const TaskStatusSource = Type.Enum(['SOURCE_MASTER', 'SOURCE_AGENT', 'SOURCE_EXECUTOR'])
export type TaskStatusSource = Static<typeof TaskStatusSource>

export const TaskStatusReason = Type.Enum([
  'REASON_COMMAND_EXECUTOR_FAILED',
  'REASON_CONTAINER_LAUNCH_FAILED',
  'REASON_CONTAINER_LIMITATION',
  'REASON_CONTAINER_LIMITATION_DISK',
  'REASON_CONTAINER_LIMITATION_MEMORY',
  'REASON_CONTAINER_PREEMPTED',
  'REASON_CONTAINER_UPDATE_FAILED',
  'REASON_MAX_COMPLETION_TIME_REACHED',
  'REASON_EXECUTOR_REGISTRATION_TIMEOUT',
  'REASON_EXECUTOR_REREGISTRATION_TIMEOUT',
  'REASON_EXECUTOR_TERMINATED',
  'REASON_EXECUTOR_UNREGISTERED',
  'REASON_FRAMEWORK_REMOVED',
  'REASON_GC_ERROR',
  'REASON_INVALID_FRAMEWORKID',
  'REASON_INVALID_OFFERS',
  'REASON_IO_SWITCHBOARD_EXITED',
  'REASON_MASTER_DISCONNECTED',
  'REASON_RECONCILIATION',
  'REASON_RESOURCES_UNKNOWN',
  'REASON_AGENT_DISCONNECTED',
  'REASON_AGENT_DRAINING',
  'REASON_AGENT_REMOVED',
  'REASON_AGENT_REMOVED_BY_OPERATOR',
  'REASON_AGENT_REREGISTERED',
  'REASON_AGENT_RESTARTED',
  'REASON_AGENT_UNKNOWN',
  'REASON_TASK_KILLED_DURING_LAUNCH',
  'REASON_TASK_CHECK_STATUS_UPDATED',
  'REASON_TASK_HEALTH_CHECK_STATUS_UPDATED',
  'REASON_TASK_GROUP_INVALID',
  'REASON_TASK_GROUP_UNAUTHORIZED',
  'REASON_TASK_INVALID',
  'REASON_TASK_UNAUTHORIZED',
  'REASON_TASK_UNKNOWN',
])
export type TaskStatusReason = Static<typeof TaskStatusReason>

/** The payload for `type` is always present, and empty until the first result. */
const checkStatusInfo = Type.Object({
  type: Type.Optional(CheckType),
  command: Type.Optional(Type.Object({ exit_code: Type.Optional(Int32) })),
  http: Type.Optional(Type.Object({ status_code: Type.Optional(Uint32) })),
  tcp: Type.Optional(Type.Object({ succeeded: Type.Optional(Type.Boolean()) })),
})
export interface CheckStatusInfo extends Static<typeof checkStatusInfo> {}
export const CheckStatusInfo = named<CheckStatusInfo>('CheckStatusInfo', checkStatusInfo)

const Seconds = Type.Number({ minimum: 0 })

const taskUsage = Type.Object({
  /** From the start of its command to the end. Downloads and image pulls come before. */
  duration_secs: Type.Optional(Seconds),
  /** User and system time of its processes. */
  cpu_secs: Type.Optional(Seconds),
  /** A control group also counts the files that it has cached. */
  mem_peak_bytes: Type.Optional(Uint64),
  /** No control group has counted this figure. It comes from samples of the processes. */
  cpu_estimated: Type.Optional(Type.Boolean()),
  mem_estimated: Type.Optional(Type.Boolean()),
})
/** What a task used. A figure that its agent could not measure is absent. */
export interface TaskUsage extends Static<typeof taskUsage> {}
export const TaskUsage = named<TaskUsage>('TaskUsage', taskUsage)

const taskStatus = Type.Object({
  task_id: TaskId,
  state: TaskState,
  message: Type.Optional(Type.String()),
  source: Type.Optional(TaskStatusSource),
  reason: Type.Optional(TaskStatusReason),
  data: Type.Optional(Bytes),
  agent_id: Type.Optional(AgentId),
  executor_id: Type.Optional(ExecutorId),
  /** Seconds since the Unix epoch. */
  timestamp: Type.Optional(Double),
  /**
   * Not in Mesos. In a task's list of statuses, one that repeats a state replaces its predecessor:
   * this is the time of the first.
   */
  first_timestamp: Type.Optional(Double),
  /** 16 bytes. Present if and only if the status must be acknowledged. */
  uuid: Type.Optional(Bytes),
  healthy: Type.Optional(Type.Boolean()),
  check_status: Type.Optional(CheckStatusInfo),
  labels: Type.Optional(Labels),
  container_status: Type.Optional(ContainerStatus),
  unreachable_time: Type.Optional(TimeInfo),
  limitation: Type.Optional(Type.Object({ resources: Type.Optional(Type.Array(Resource)) })),
  /** Not in Mesos. Only in the terminal status of a task whose command has run. */
  usage: Type.Optional(TaskUsage),
})
export interface TaskStatus extends Static<typeof taskStatus> {}
export const TaskStatus = named<TaskStatus>('TaskStatus', taskStatus)

export const OperationState = Type.Enum([
  'OPERATION_UNSUPPORTED',
  'OPERATION_PENDING',
  'OPERATION_FINISHED',
  'OPERATION_FAILED',
  'OPERATION_ERROR',
  'OPERATION_DROPPED',
  'OPERATION_UNREACHABLE',
  'OPERATION_GONE_BY_OPERATOR',
  'OPERATION_RECOVERING',
  'OPERATION_UNKNOWN',
])
export type OperationState = Static<typeof OperationState>

const operationStatus = Type.Object({
  operation_id: Type.Optional(OperationId),
  state: OperationState,
  message: Type.Optional(Type.String()),
  converted_resources: Type.Optional(Type.Array(Resource)),
  /** Present if and only if the status must be acknowledged. */
  uuid: Type.Optional(Uuid),
  agent_id: Type.Optional(AgentId),
  resource_provider_id: Type.Optional(ResourceProviderId),
})
export interface OperationStatus extends Static<typeof operationStatus> {}
export const OperationStatus = named<OperationStatus>('OperationStatus', operationStatus)

/** An executor may change between two states without end. */
const STATUSES_MAX = 100

/** A task's statuses after another one, which replaces the last if it has the same state. */
export function withStatus(statuses: readonly TaskStatus[], status: TaskStatus): TaskStatus[] {
  const last = statuses.at(-1)
  if (last?.state !== status.state) {
    // A spread would leave room for 16 more in the list of each task.
    return (statuses.length < STATUSES_MAX ? statuses : statuses.toSpliced(-2, 1)).concat([status])
  }
  const first_timestamp = enteredAt(last)
  const isLater = first_timestamp !== undefined && first_timestamp !== status.timestamp
  return statuses.with(-1, isLater ? { ...status, first_timestamp } : status)
}

/** When a task entered the state of one of its statuses, in seconds since the Unix epoch. */
export function enteredAt(status: TaskStatus | undefined): number | undefined {
  return status?.first_timestamp ?? status?.timestamp
}
