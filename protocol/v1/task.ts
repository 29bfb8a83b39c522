/** Tasks and task groups. */
import Type, { type Static } from 'typebox'
import { Bytes, mapOf, named } from '../schemas/schema.ts'
import { CheckInfo, CommandInfo, ExecutorInfo, HealthCheck, KillPolicy } from './command.ts'
import { ContainerInfo, DiscoveryInfo } from './container.ts'
import { AgentId, DurationInfo, ExecutorId, FrameworkId, TaskId } from './ids.ts'
import { Labels, Resource } from './resources.ts'
import { TaskState, TaskStatus } from './status.ts'

/** A limit for a resource; the text "Infinity" means unlimited. */
const Limit = Type.Object({ value: Type.Union([Type.Number(), Type.Literal('Infinity')]) })

const taskInfo = Type.Object({
  name: Type.String(),
  task_id: TaskId,
  agent_id: AgentId,
  resources: Type.Optional(Type.Array(Resource)),
  /** LAUNCH requires exactly one of `executor` and `command`. */
  executor: Type.Optional(ExecutorInfo),
  command: Type.Optional(CommandInfo),
  container: Type.Optional(ContainerInfo),
  health_check: Type.Optional(HealthCheck),
  check: Type.Optional(CheckInfo),
  kill_policy: Type.Optional(KillPolicy),
  data: Type.Optional(Bytes),
  labels: Type.Optional(Labels),
  discovery: Type.Optional(DiscoveryInfo),
  max_completion_time: Type.Optional(DurationInfo),
  /**
   * Meseta only: this long before `max_completion_time` is over, the processes of the command that
   * have a handler for the signal get it.
   */
  time_warning: Type.Optional(Type.Object({ signal: Type.String(), before: DurationInfo })),
  limits: Type.Optional(mapOf(Limit)),
  /**
   * Meseta only: set for all tasks of a group but the last, which is its main task. The tasks then
   * start one after the other and end in reverse. An init task must finish before the next task
   * starts. A sidecar must run, and be healthy if it has a check. The main task reports its end
   * last, and fails if another task has. Such a group needs a default executor of its own.
   */
  lifecycle: Type.Optional(
    Type.Object({
      type: Type.Enum(['INIT', 'SIDECAR']),
      /** The group goes on if this sidecar exits with 0. */
      may_finish: Type.Optional(Type.Boolean()),
      /** It also goes on if the program of this sidecar fails. */
      may_fail: Type.Optional(Type.Boolean()),
      /** Its turn comes after the main task's turn. The agent needs the feature `after_main`. */
      after_main: Type.Optional(Type.Boolean()),
    }),
  ),
})
export interface TaskInfo extends Static<typeof taskInfo> {}
export const TaskInfo = named<TaskInfo>('TaskInfo', taskInfo)

/** Tasks that are launched and killed together, in one executor. */
const taskGroupInfo = Type.Object({ tasks: Type.Optional(Type.Array(TaskInfo)) })
export interface TaskGroupInfo extends Static<typeof taskGroupInfo> {}
export const TaskGroupInfo = named<TaskGroupInfo>('TaskGroupInfo', taskGroupInfo)

/** A task, as the master and the agents store it. */
const task = Type.Object({
  name: Type.String(),
  task_id: TaskId,
  framework_id: FrameworkId,
  executor_id: Type.Optional(ExecutorId),
  agent_id: AgentId,
  /** The latest known state. May be ahead of the last status that the framework received. */
  state: TaskState,
  resources: Type.Optional(Type.Array(Resource)),
  /** The latest status of each series of equal states, without `data`. */
  statuses: Type.Optional(Type.Array(TaskStatus)),
  /** State and uuid of the last status forwarded to the framework. */
  status_update_state: Type.Optional(TaskState),
  status_update_uuid: Type.Optional(Bytes),
  labels: Type.Optional(Labels),
  discovery: Type.Optional(DiscoveryInfo),
  container: Type.Optional(ContainerInfo),
  health_check: Type.Optional(HealthCheck),
  kill_policy: Type.Optional(KillPolicy),
  user: Type.Optional(Type.String()),
  limits: Type.Optional(mapOf(Limit)),
})
export interface Task extends Static<typeof task> {}
export const Task = named<Task>('Task', task)

/** Tasks of one framework with the same value of this label end together. Meseta only. */
export const gangLabel = 'meseta.gang'

/**
 * Says that the task's framework never runs it again, and so may wait for an unreachable agent.
 * The cluster ignores it. Meseta only.
 */
export const atMostOnceLabel = 'meseta.at_most_once'
