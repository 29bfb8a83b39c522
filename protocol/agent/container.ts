/**
 * Messages between an agent and the actors of its executors, in the order in which they occur. Each
 * such actor owns one container, either of a command task or of a custom executor. For a custom
 * executor it also serves Mesos' executor API.
 */
import Type from 'typebox'
import { message } from '../schemas/message.ts'
import { Bytes } from '../schemas/schema.ts'
import { KillPolicy } from '../v1/command.ts'
import { ExecutorId, FrameworkId, TaskId } from '../v1/ids.ts'
import { TaskState, TaskStatus, TaskStatusReason } from '../v1/status.ts'
import { TaskInfo } from '../v1/task.ts'

const executor = { framework_id: FrameworkId, executor_id: ExecutorId }

// ---- executor actor -> agent

/** Custom executors only: the program has called SUBSCRIBE. */
export const ExecutorSubscribed = message(
  'EXECUTOR_SUBSCRIBED',
  'The executor has subscribed. Contains everything that the agent has not acknowledged.',
  Type.Object({
    ...executor,
    unacknowledged_tasks: Type.Array(TaskInfo),
    unacknowledged_updates: Type.Array(TaskStatus),
    /**
     * How many launches from this instance of the actor the program had received, or had lost, when
     * it subscribed. Absent if it has received nothing from this instance.
     */
    launches_seen: Type.Optional(Type.Integer()),
  }),
)

/** Includes its `uuid`. Answered with `STATUS_TAKEN` once it is durable. */
export const ReportStatus = message(
  'REPORT_STATUS',
  'Reports the status of a task.',
  Type.Object({ ...executor, status: TaskStatus }),
)

export const ReportData = message(
  'REPORT_DATA',
  'Data for the scheduler, delivered at most once.',
  Type.Object({ ...executor, data: Bytes }),
)

export const ExecutorIdle = message(
  'EXECUTOR_IDLE',
  'The program asks to be shut down, unless it has an unfinished task.',
  Type.Object(executor),
)

/** The actor's last message. It ends all tasks without a terminal status. */
export const ExecutorEnded = message(
  'EXECUTOR_ENDED',
  'The container has ended.',
  Type.Object({
    ...executor,
    /** Exit code, 128 + signal, or -1 if unknown. */
    status: Type.Integer(),
    /** The reason, if the agent caused the end. */
    cause: Type.Optional(
      Type.Object({
        /**
         * Default: TASK_FAILED. GONE means TASK_GONE, or TASK_LOST for frameworks without the
         * capability.
         */
        state: Type.Optional(TaskState),
        reason: Type.Optional(TaskStatusReason),
        message: Type.String(),
      }),
    ),
  }),
)

export const executorToAgent = [
  ExecutorSubscribed,
  ReportStatus,
  ReportData,
  ExecutorIdle,
  ExecutorEnded,
] as const

// ---- agent -> executor actor

export const StatusTaken = message(
  'STATUS_TAKEN',
  'A reported status is durable.',
  Type.Object({ task_id: TaskId, uuid: Bytes }),
)

/** Command tasks only. A custom executor gets the event KILL instead. */
export const EndTask = message(
  'END_TASK',
  'Kills the task: SIGTERM, then SIGKILL after the grace period.',
  Type.Object({ kill_policy: Type.Optional(KillPolicy) }),
)

/** Custom executors only. */
export const SendEvent = message(
  'SEND_EVENT',
  'An event of the executor API (see executor.ts). It is lost if the program is not subscribed.',
  Type.Object({ event: Type.Unknown() }),
)

export const EndExecutor = message(
  'END_EXECUTOR',
  'Ends the tasks and the container, by force after the grace period.',
  Type.Object({
    /** Upper limit for the grace period. */
    max_grace_ms: Type.Optional(Type.Number({ minimum: 0 })),
  }),
)

export const agentToExecutor = [StatusTaken, EndTask, SendEvent, EndExecutor] as const
