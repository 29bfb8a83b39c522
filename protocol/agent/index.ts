/**
 * Messages between agents and the leading master, in the order in which they occur. Field names and
 * documents match Mesos v1. Every command of a master carries its `epoch`. An agent drops
 * commands with a lower epoch than the highest it has seen.
 */
import Type, { type Static } from 'typebox'
import { Policy } from '../access/teams.ts'
import { UsageBatch } from '../master/usage.ts'
import { TaskFileCall, TaskPlace } from '../scheduler/task-files.ts'
import { message } from '../schemas/message.ts'
import { Bytes } from '../schemas/schema.ts'
import { AgentCapabilityType, AgentInfo, DrainConfig } from '../v1/agent.ts'
import { ExecutorInfo, KillPolicy } from '../v1/command.ts'
import { FrameworkInfo } from '../v1/framework.ts'
import { AgentId, ExecutorId, FrameworkId, OperationId, TaskId, Uuid } from '../v1/ids.ts'
import { OfferOperation, Operation } from '../v1/offer.ts'
import { Resource } from '../v1/resources.ts'
import { OperationStatus, TaskState, TaskStatus } from '../v1/status.ts'
import { Task, TaskInfo } from '../v1/task.ts'
import { DiskSpace } from './disk-space.ts'

const Epoch = Type.Integer({ minimum: 1 })

/** An executor that runs on an agent, as the master accounts for it. */
export const RunningExecutor = Type.Object({
  framework_id: FrameworkId,
  executor_info: ExecutorInfo,
})
export type RunningExecutor = Static<typeof RunningExecutor>

/** Identifies a task whose state the other side does not know. */
export const TaskReference = Type.Object({
  framework_id: FrameworkId,
  task_id: TaskId,
  /** The framework has the capability PARTITION_AWARE. Absent: false. */
  partition_aware: Type.Optional(Type.Boolean()),
})
export type TaskReference = Static<typeof TaskReference>

/** Identifies an operation whose state the other side does not know. */
export const OperationReference = Type.Object({
  /** Absent for an operator's operation. */
  framework_id: Type.Optional(FrameworkId),
  operation_uuid: Uuid,
  operation_id: Type.Optional(OperationId),
})
export type OperationReference = Static<typeof OperationReference>

/**
 * An agent's current resources. The `resources` of its info come from its flags. The version
 * changes at each registration, and after each operation that the agent refused. A master applies
 * operations in advance, so its view of the agent's resources may be wrong. The agent drops
 * operations that were based on an outdated version.
 */
const ResourceReport = {
  /**
   * The total after all operations, including revocable resources. Absent: the resources of the
   * info.
   */
  total_resources: Type.Optional(Type.Array(Resource)),
  resource_version: Type.Optional(Type.String()),
}

/**
 * The age of an agent's disk: a counter that the agent increases after each registration and from
 * time to time. A lower value than before means that the disk was replaced by an older copy.
 */
export const DiskAge = Type.Integer({ minimum: 0 })

/** Capabilities of the agent. Absent: all capabilities that agents of the master's version have. */
const Capabilities = Type.Optional(Type.Array(AgentCapabilityType))

// ---- agent -> master

/** Answered once the agent is in the registry. */
export const RegisterAgent = message(
  'REGISTER_AGENT',
  'Registers a new agent.',
  Type.Object({
    agent_info: AgentInfo,
    version: Type.String(),
    capabilities: Capabilities,
    /** Host names that its machine has had. It may take the place of an agent with one of them. */
    former_hostnames: Type.Optional(Type.Array(Type.String())),
    ...ResourceReport,
  }),
  Type.Object({
    agent_id: AgentId,
    epoch: Epoch,
    /** How long the master may be silent before the agent looks for the leader again. */
    total_ping_timeout_ms: Type.Number({ exclusiveMinimum: 0 }),
    policy: Policy,
  }),
)

export const ReregisterAgent = message(
  'REREGISTER_AGENT',
  'Registers a known agent again after a restart, a lost connection or a change of leader. Contains its complete state.',
  Type.Object({
    /** Includes its id. */
    agent_info: AgentInfo,
    version: Type.String(),
    capabilities: Capabilities,
    /** Absent: unknown. */
    disk_age: Type.Optional(DiskAge),
    ...ResourceReport,
    /** Operations under way, and those with an unacknowledged status. Absent: none. */
    operations: Type.Optional(Type.Array(Operation)),
    /**
     * All tasks that are not completed: pending, queued, running, and terminated but
     * unacknowledged.
     */
    tasks: Type.Array(Task),
    /** Live executors, except those that the agent made for command tasks. */
    executors: Type.Array(RunningExecutor),
    /** The frameworks of these tasks and executors. */
    frameworks: Type.Array(FrameworkInfo),
  }),
  Type.Object({
    agent_id: AgentId,
    epoch: Epoch,
    total_ping_timeout_ms: Type.Number({ exclusiveMinimum: 0 }),
    policy: Policy,
    /** Tasks that the master expected on the agent, but the agent did not list. */
    reconcile: Type.Array(TaskReference),
    /** Operations that the master sent, but the agent did not list. Absent: none. */
    reconcile_operations: Type.Optional(Type.Array(OperationReference)),
    /** The master had no tasks of the agent in its books, and now has only those of this request. */
    is_added: Type.Optional(Type.Boolean()),
  }),
)

/** Repeated with back-off until `ACKNOWLEDGE_UPDATE` arrives with the same uuid. */
export const StatusUpdate = message(
  'STATUS_UPDATE',
  'The oldest unacknowledged status of a task. It is durable on the agent.',
  Type.Object({
    framework_id: FrameworkId,
    /** Includes its `uuid`. */
    status: TaskStatus,
    /** May be ahead of `status`: the master frees resources as soon as it is terminal. */
    latest_state: TaskState,
  }),
)

/** Repeated with back-off until `ACKNOWLEDGE_OPERATION` arrives with the same uuids. */
export const OperationUpdate = message(
  'OPERATION_UPDATE',
  'The final status of an operation. The agent has stored it together with the changes.',
  Type.Object({
    ...OperationReference.properties,
    /** Terminal, with a `uuid`. */
    status: OperationStatus,
  }),
)

/** The master discards what it applied in advance, and uses these resources instead. */
export const UpdateResources = message(
  'UPDATE_RESOURCES',
  "Corrects the master's view of the agent's resources.",
  Type.Object({ total_resources: Type.Array(Resource), resource_version: Type.String() }),
)

/** May be sent while operations are pending, since it does not affect non-revocable resources. */
export const UpdateOversubscribed = message(
  'UPDATE_OVERSUBSCRIBED',
  'Sets the total of revocable resources that the agent offers.',
  Type.Object({ resources: Type.Array(Resource) }),
)

/**
 * Not sent for executors that the agent made for command tasks. Unreliable: re-registration
 * corrects the master.
 */
export const ExitedExecutor = message(
  'EXITED_EXECUTOR',
  'An executor has ended.',
  Type.Object({
    framework_id: FrameworkId,
    executor_id: ExecutorId,
    /** Exit code, 128 + signal, or -1 if unknown. */
    status: Type.Integer(),
  }),
)

export const ExecutorMessage = message(
  'EXECUTOR_MESSAGE',
  'Data from an executor to its scheduler, delivered at most once.',
  Type.Object({ framework_id: FrameworkId, executor_id: ExecutorId, data: Bytes }),
)

export const DiskAged = message(
  'DISK_AGED',
  "Reports the current age of the agent's disk.",
  Type.Object({ disk_age: DiskAge }),
)

export const Pong = message(
  'PONG',
  'The agent is alive.',
  Type.Object({
    /** Its clock, in ms since the Unix epoch. */
    time_ms: Type.Number(),
    /** The disk of its work directory, if that is full. */
    full_disk: Type.Optional(DiskSpace),
    /** Whether COLLECT_USAGE would get any. */
    has_usage: Type.Boolean(),
  }),
)

// ---- master -> agent

export const Ping = message(
  'PING',
  'Checks that the agent is alive. It answers PONG in every state.',
  Type.Object({
    epoch: Epoch,
    /** False: the master considers the agent disconnected, and it must register again. */
    connected: Type.Boolean(),
  }),
)

/**
 * Tasks for one executor. A group is launched as a whole or not at all; otherwise each task is
 * independent.
 */
export const RunTasks = message(
  'RUN_TASKS',
  'Launches tasks on the resources of an accepted offer.',
  Type.Object({
    epoch: Epoch,
    framework_info: FrameworkInfo,
    tasks: Type.Array(TaskInfo, { minItems: 1 }),
    /** Absent for command tasks, each of which gets its own executor. */
    executor: Type.Optional(ExecutorInfo),
    /** Whether the master believed that the executor was not running on the agent. */
    launch_executor: Type.Boolean(),
    group: Type.Boolean(),
  }),
)

/** Time after which the agent kills the whole executor with SIGKILL, whatever its grace periods. */
const MaxGrace = Type.Optional(Type.Number({ minimum: 0 }))

export const KillTask = message(
  'KILL_TASK',
  'Kills a task: SIGTERM, then SIGKILL after the grace period.',
  Type.Object({
    epoch: Epoch,
    ...TaskReference.properties,
    kill_policy: Type.Optional(KillPolicy),
    /** The role for which the task is preempted. Its last status says so. */
    preempted_for: Type.Optional(Type.String()),
    max_grace_ms: MaxGrace,
  }),
)

export const AcknowledgeUpdate = message(
  'ACKNOWLEDGE_UPDATE',
  'Acknowledges a status: the scheduler has processed it.',
  Type.Object({ epoch: Epoch, framework_id: FrameworkId, task_id: TaskId, uuid: Bytes }),
)

/** Durable, together with its outcome, before its OPERATION_UPDATE is sent. */
export const ApplyOperation = message(
  'APPLY_OPERATION',
  'Changes reservations or volumes. The master has already applied the change to its own view.',
  Type.Object({
    epoch: Epoch,
    ...OperationReference.properties,
    /** Resources without their allocation. */
    info: OfferOperation,
    /** The version in the agent's last report. The agent drops the operation if it differs. */
    resource_version: Type.String(),
  }),
)

export const AcknowledgeOperation = message(
  'ACKNOWLEDGE_OPERATION',
  'Acknowledges the status of an operation: its sender has processed it.',
  Type.Object({ epoch: Epoch, operation_uuid: Uuid, status_uuid: Uuid }),
)

export const FrameworkMessage = message(
  'FRAMEWORK_MESSAGE',
  'Data from a scheduler to its executor, delivered at most once.',
  Type.Object({ epoch: Epoch, framework_id: FrameworkId, executor_id: ExecutorId, data: Bytes }),
)

export const ServeTaskFile = message(
  'SERVE_TASK_FILE',
  "A framework's call for the files of a task. The agent confirms at once, and then answers the framework.",
  Type.Object({
    epoch: Epoch,
    call: TaskFileCall,
    /** Replaces the one in the call. */
    place: TaskPlace,
    /** The subject and the format for the answer. */
    reply: Type.String(),
    format: Type.Enum(['msgpack', 'json']),
    login: Type.Optional(Type.String()),
    /** The login may use any framework id, so it needs the permissions of an operator who reads files. */
    needs_access: Type.Boolean(),
    /** The framework has no principal, because it subscribed before there were logins. */
    is_anonymous: Type.Boolean(),
  }),
  Type.Object({}),
)

/** Makes the agent resend the first unacknowledged status of each of its tasks. */
export const UpdateFrameworkInfo = message(
  'UPDATE_FRAMEWORK_INFO',
  'A scheduler has subscribed, for the first time or again.',
  Type.Object({ epoch: Epoch, framework_info: FrameworkInfo }),
)

export const ShutdownExecutor = message(
  'SHUTDOWN_EXECUTOR',
  'Shuts down an executor and its tasks.',
  Type.Object({
    epoch: Epoch,
    framework_id: FrameworkId,
    executor_id: ExecutorId,
    max_grace_ms: MaxGrace,
  }),
)

export const ShutdownFramework = message(
  'SHUTDOWN_FRAMEWORK',
  'The framework was removed. Shut down its executors and discard their unacknowledged statuses.',
  Type.Object({ epoch: Epoch, framework_id: FrameworkId, max_grace_ms: MaxGrace }),
)

/** Repeated at each registration of a draining agent, because the agent does not store it. */
export const DrainAgent = message(
  'DRAIN_AGENT',
  'Kills all tasks, and refuses new ones.',
  Type.Object({
    epoch: Epoch,
    /** Absent: the agent is back in service. */
    config: Type.Optional(DrainConfig),
  }),
)

export const UpdatePolicy = message(
  'UPDATE_POLICY',
  'Teams or rules have changed since the agent registered.',
  Type.Object({ epoch: Epoch, policy: Policy }),
)

export const EndSessionsOf = message(
  'END_SESSIONS_OF',
  'Ends the sessions of a login that was revoked.',
  Type.Object({ epoch: Epoch, principal: Type.String() }),
)

export const CollectUsage = message(
  'COLLECT_USAGE',
  'Asks for the usage that no master has acknowledged, up to now.',
  Type.Object({
    epoch: Epoch,
    /** The leader's clock, which decides when a day ends. In ms since the Unix epoch. */
    time_ms: Type.Number(),
  }),
  /** Oldest first. They are durable on the agent. */
  Type.Object({ batches: Type.Array(UsageBatch) }),
)

export const AcknowledgeUsage = message(
  'ACKNOWLEDGE_USAGE',
  'The batches up to this one are in the registry.',
  Type.Object({ epoch: Epoch, sequence: UsageBatch.properties.sequence }),
)

export const ShutdownAgent = message(
  'SHUTDOWN_AGENT',
  'Tells the agent to kill its tasks and exit.',
  Type.Object({ epoch: Epoch, message: Type.String() }),
)

/** Messages that a master accepts from agents. */
export const agentToMaster = [
  RegisterAgent,
  ReregisterAgent,
  StatusUpdate,
  OperationUpdate,
  UpdateResources,
  UpdateOversubscribed,
  ExitedExecutor,
  ExecutorMessage,
  DiskAged,
  Pong,
] as const

/** Messages that an agent accepts from its master. */
export const masterToAgent = [
  Ping,
  RunTasks,
  KillTask,
  AcknowledgeUpdate,
  ApplyOperation,
  AcknowledgeOperation,
  FrameworkMessage,
  ServeTaskFile,
  UpdateFrameworkInfo,
  ShutdownExecutor,
  ShutdownFramework,
  DrainAgent,
  UpdatePolicy,
  EndSessionsOf,
  CollectUsage,
  AcknowledgeUsage,
  ShutdownAgent,
] as const
