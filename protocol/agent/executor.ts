/**
 * Messages between executors and their agent: Mesos v1's executor API, field for field.
 *
 * Calls go to `executorCall(address)`, and events arrive on `executorEvent(address)` (see
 * subjects.ts). A call sent as a request is answered with an empty document when it is accepted, or
 * with an `ErrorReply`.
 */
import Type, { type TProperties } from 'typebox'
import { accepted } from '../schemas/calls.ts'
import { type AnyOf, type Member, member, validator } from '../schemas/family.ts'
import { Bytes } from '../schemas/schema.ts'
import { AgentInfo } from '../v1/agent.ts'
import { ExecutorInfo, KillPolicy } from '../v1/command.ts'
import { FrameworkInfo } from '../v1/framework.ts'
import {
  ContainerId,
  ExecutorId,
  FrameworkId,
  frameworkIdProblem,
  idProblem,
  TaskId,
} from '../v1/ids.ts'
import { type CheckStatusInfo, TaskStatus } from '../v1/status.ts'
import { TaskGroupInfo, TaskInfo } from '../v1/task.ts'

// --- Calls ---

const sender = { executor_id: ExecutorId, framework_id: FrameworkId }

function call<const Name extends string, Fields extends TProperties>(
  name: Name,
  doc: string,
  fields: Fields,
): Member<Name, typeof sender & Fields, typeof accepted> {
  return member(name, doc, { ...sender, ...fields }, accepted)
}

const update = Type.Object({ status: TaskStatus })

/** Meseta only, and opaque to programs. */
const Mark = Type.String({
  description:
    "The agent's position when it sent an event. SUBSCRIBE repeats the mark of the last event that " +
    'the executor received, or omits it if there was none.',
})

export const SubscribeCall = call(
  'SUBSCRIBE',
  'Registers an executor. After a reconnection the call includes everything that the agent has not acknowledged.',
  {
    subscribe: Type.Object({
      unacknowledged_tasks: Type.Optional(Type.Array(TaskInfo)),
      unacknowledged_updates: Type.Optional(Type.Array(update)),
      /**
       * The mark of the last received event. Tasks that were launched after it may be missing from
       * this call. Without a mark no task is considered lost.
       */
      mark: Type.Optional(Mark),
    }),
  },
)

export const UpdateCall = call(
  'UPDATE',
  'Reports the status of a task. Repeat it until ACKNOWLEDGED arrives.',
  { update },
)

export const MessageCall = call('MESSAGE', 'Sends data to the framework, delivered at most once.', {
  message: Type.Object({ data: Bytes }),
})

export const HeartbeatCall = call('HEARTBEAT', 'Keeps the connection alive. Ids are ignored.', {
  /**
   * Meseta only. True: the agent shuts the executor down, unless it has an unfinished task. An executor
   * that simply exits would fail a task that is on its way.
   */
  idle: Type.Optional(Type.Boolean()),
})

/** All calls, in the order in which an executor makes them. */
export const executorCalls = [SubscribeCall, UpdateCall, MessageCall, HeartbeatCall] as const

/** Any call; `type` tells which. */
export type Call = AnyOf<typeof executorCalls>

/** The call of one type: `CallOf<'UPDATE'>`. */
export type CallOf<Type extends Call['type']> = Extract<Call, { type: Type }>

/** Validates a decoded value of either format as a call. */
export const validateCall = validator(executorCalls, { noun: 'call', rule: callProblem })

function callProblem(call: Call): string | undefined {
  const executorProblem = idProblem(call.executor_id.value)
  if (executorProblem) return `executor_id.value: ${executorProblem}`
  const frameworkProblem = frameworkIdProblem(call.framework_id.value)
  if (frameworkProblem) return `framework_id.value: ${frameworkProblem}`

  if (call.type === 'UPDATE') {
    const problem = statusProblem(call.update.status, call.executor_id)
    return problem && `update.status.${problem}`
  }
  if (call.type === 'SUBSCRIBE') {
    for (const [index, { status }] of (call.subscribe.unacknowledged_updates ?? []).entries()) {
      const problem = statusProblem(status, call.executor_id)
      if (problem) return `subscribe.unacknowledged_updates.${index}.status.${problem}`
    }
  }
  return undefined
}

/** Why an executor may not report this status. `source` has no safe default, so it is required. */
function statusProblem(status: TaskStatus, executor: ExecutorId): string | undefined {
  if (status.uuid?.length !== 16) return 'uuid: must have 16 bytes'
  if (status.executor_id && status.executor_id.value !== executor.value) {
    return 'executor_id: must be the executor that sends this, or absent'
  }
  if (status.source !== 'SOURCE_EXECUTOR') return 'source: must be SOURCE_EXECUTOR'
  // The master does not count the resources of an unreachable task, so it would run beyond its role's quota.
  if (status.state === 'TASK_STAGING' || status.state === 'TASK_UNREACHABLE')
    return `state: must not be ${status.state}`
  const taskProblem = idProblem(status.task_id.value)
  if (taskProblem) return `task_id.value: ${taskProblem}`
  if (depthOf(status.container_status?.container_id) > NESTING_MAX) {
    return `container_status.container_id: must not have more than ${NESTING_MAX} levels`
  }
  return status.check_status && checkStatusProblem(status.check_status)
}

/** Messages have at most 64 levels, and those that pass a status on add some. */
const NESTING_MAX = 48

function depthOf(id: ContainerId | undefined): number {
  return id === undefined ? 0 : 1 + depthOf(id.parent)
}

function checkStatusProblem(check: CheckStatusInfo): string | undefined {
  if (check.type === undefined || check.type === 'UNKNOWN') {
    return 'check_status.type: must be one of COMMAND, HTTP, TCP'
  }
  const payload = ({ COMMAND: 'command', HTTP: 'http', TCP: 'tcp' } as const)[check.type]
  return check[payload] ? undefined : `check_status.${payload}: is missing`
}

// --- Events ---

const marked = { mark: Type.Optional(Mark) }

function event<const Name extends string, Fields extends TProperties>(
  name: Name,
  doc: string,
  fields: Fields,
): Member<Name, typeof marked & Fields, undefined> {
  return member(name, doc, { ...marked, ...fields })
}

export const SubscribedEvent = event('SUBSCRIBED', 'The executor is registered.', {
  subscribed: Type.Object({
    executor_info: ExecutorInfo,
    framework_info: FrameworkInfo,
    agent_info: AgentInfo,
    container_id: Type.Optional(ContainerId),
  }),
})

export const LaunchEvent = event('LAUNCH', 'Tells the executor to start a task.', {
  launch: Type.Object({ task: TaskInfo }),
})

export const LaunchGroupEvent = event(
  'LAUNCH_GROUP',
  'Tells the executor to start a group of tasks.',
  {
    launch_group: Type.Object({ task_group: TaskGroupInfo }),
  },
)

export const KillEvent = event('KILL', 'Tells the executor to kill a task.', {
  kill: Type.Object({ task_id: TaskId, kill_policy: Type.Optional(KillPolicy) }),
})

export const AcknowledgedEvent = event(
  'ACKNOWLEDGED',
  'The agent has stored this update. The framework may not have received it yet.',
  { acknowledged: Type.Object({ task_id: TaskId, uuid: Bytes }) },
)

export const MessageEvent = event('MESSAGE', 'Data from the framework, delivered at most once.', {
  message: Type.Object({ data: Bytes }),
})

export const ShutdownEvent = event(
  'SHUTDOWN',
  'Tells the executor to end all tasks and exit. The container is destroyed after a grace period.',
  {},
)

export const ErrorEvent = event('ERROR', 'Tells the executor to exit because of an error.', {
  error: Type.Object({ message: Type.String() }),
})

export const HeartbeatEvent = event(
  'HEARTBEAT',
  'Sent regularly, so that both sides notice a lost connection.',
  {
    /**
     * Meseta only. True: the agent waits for SUBSCRIBE, because it was restarted or does not know
     * which events reached the executor. Absent: nothing to do.
     */
    resubscribe: Type.Optional(Type.Boolean()),
  },
)

/** All events. */
export const executorEvents = [
  SubscribedEvent,
  LaunchEvent,
  LaunchGroupEvent,
  KillEvent,
  AcknowledgedEvent,
  MessageEvent,
  ShutdownEvent,
  ErrorEvent,
  HeartbeatEvent,
] as const

/** Any event; `type` tells which. */
export type Event = AnyOf<typeof executorEvents>

/** The event of one type: `EventOf<'LAUNCH'>`. */
export type EventOf<Type extends Event['type']> = Extract<Event, { type: Type }>
