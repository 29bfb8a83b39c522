/**
 * Events that the leading master publishes for anyone, on `events(kind, id)` (see subjects.ts).
 * They are Mesos v1's operator events where there is one, each under the id of its task, agent or
 * framework.
 *
 * Events are published at most once and never answered. For a complete picture, subscribe, read
 * GET_STATE, and read it again after a gap: `sequence` counts the events of an epoch one by one, and
 * `last_event` of GET_STATE names the last one that the state includes.
 */
import Type, { type TProperties } from 'typebox'
import { type AnyOf, member, validator } from '../schemas/family.ts'
import { Double, Uint64 } from '../schemas/schema.ts'
import { AgentInfo, DrainInfo, MasterInfo } from '../v1/agent.ts'
import { FrameworkInfo } from '../v1/framework.ts'
import { AgentId, FrameworkId, TaskId, TimeInfo } from '../v1/ids.ts'
import { AgentState, FrameworkState } from '../v1/state.ts'
import { TaskState, TaskStatus } from '../v1/status.ts'
import { Task } from '../v1/task.ts'

function event<const Name extends string, Fields extends TProperties>(
  name: Name,
  doc: string,
  fields: Fields,
) {
  return member(name, doc, {
    /** The epoch of the master that published it. */
    epoch: Uint64,
    /** Counts the events of the epoch, of all kinds together. The first one is 1. */
    sequence: Uint64,
    /** Time of the event in seconds since the Unix epoch. */
    timestamp: Double,
    ...fields,
  })
}

// --- Kind `task` ---

export const TaskAdded = event('TASK_ADDED', 'A task was accepted, or its agent reported it.', {
  task_added: Type.Object({ task: Task }),
})

export const TaskUpdated = event(
  'TASK_UPDATED',
  'The state of a task, a check or its health changed.',
  {
    task_updated: Type.Object({
      framework_id: FrameworkId,
      status: TaskStatus,
      /** The latest known state; may be ahead of the status. */
      state: TaskState,
    }),
  },
)

// --- Kind `agent` ---

export const AgentAdded = event(
  'AGENT_ADDED',
  'An agent registered. Follows the events of its tasks.',
  {
    agent_added: Type.Object({ agent: AgentState }),
  },
)

export const AgentRemoved = event('AGENT_REMOVED', 'An agent was removed.', {
  agent_removed: Type.Object({ agent_id: AgentId }),
})

/** Meseta only: Mesos has no such event. */
export const AgentGone = event('AGENT_GONE', 'An operator marked an agent as gone.', {
  agent_gone: Type.Object({ agent_id: AgentId }),
})

/** Meseta only: Mesos has no such event. */
export const AgentUnreachable = event('AGENT_UNREACHABLE', 'An agent no longer answers.', {
  agent_unreachable: Type.Object({ agent_id: AgentId, unreachable_time: TimeInfo }),
})

/** Meseta only. */
export const AgentDraining = event('AGENT_DRAINING', 'An agent started or finished draining.', {
  agent_draining: Type.Object({ agent_id: AgentId, drain_info: DrainInfo }),
})

/** Meseta only. */
export const AgentUpdated = event('AGENT_UPDATED', 'An agent was deactivated or reactivated.', {
  agent_updated: Type.Object({ agent: AgentState }),
})

/** Meseta only. */
export const AgentDisconnected = event(
  'AGENT_DISCONNECTED',
  'An agent disconnected, and has some time to return.',
  { agent_disconnected: Type.Object({ agent_id: AgentId }) },
)

/** Meseta only. */
export const AgentReregistered = event('AGENT_REREGISTERED', 'A disconnected agent has returned.', {
  agent_reregistered: Type.Object({ agent_info: AgentInfo }),
})

// --- Kind `framework` ---

export const FrameworkAdded = event(
  'FRAMEWORK_ADDED',
  'A framework subscribed, or an agent reported it.',
  { framework_added: Type.Object({ framework: FrameworkState }) },
)

export const FrameworkUpdated = event(
  'FRAMEWORK_UPDATED',
  'A framework subscribed again or changed.',
  { framework_updated: Type.Object({ framework: FrameworkState }) },
)

/** Meseta only: Mesos has no such event. */
export const FrameworkDisconnected = event(
  'FRAMEWORK_DISCONNECTED',
  'A framework disconnected, and its failover time-out started.',
  { framework_disconnected: Type.Object({ framework_id: FrameworkId }) },
)

export const FrameworkRemoved = event('FRAMEWORK_REMOVED', 'A framework ended.', {
  framework_removed: Type.Object({ framework_info: FrameworkInfo }),
})

const preemption = {
  /** The framework that loses resources. */
  framework_id: FrameworkId,
  agent_id: AgentId,
  /** The role that waits for them. */
  role: Type.String(),
  task_ids: Type.Array(TaskId),
}

/** Meseta only. */
export const PreemptionStarted = event(
  'PREEMPTION_STARTED',
  'A framework was asked to give resources back. Otherwise these tasks are killed at the deadline.',
  { preemption_started: Type.Object({ ...preemption, deadline: TimeInfo }) },
)

/** Meseta only. */
export const PreemptionEnded = event('PREEMPTION_ENDED', 'A preemption is over.', {
  preemption_ended: Type.Object({
    ...preemption,
    /** RELEASED: the tasks ended in time. WITHDRAWN: they need not end any more. */
    outcome: Type.Enum(['KILLED', 'RELEASED', 'WITHDRAWN']),
  }),
})

// --- Kind `leader` ---

/** Meseta only. The id in the subject is the master's id. */
export const LeaderElected = event(
  'LEADER_ELECTED',
  'A master leads. Repeated after events may have been lost.',
  {
    leader_elected: Type.Object({ master_info: MasterInfo }),
  },
)

/** All events, kind by kind. */
export const clusterEvents = [
  TaskAdded,
  TaskUpdated,
  AgentAdded,
  AgentRemoved,
  AgentGone,
  AgentDraining,
  AgentUpdated,
  AgentUnreachable,
  AgentDisconnected,
  AgentReregistered,
  FrameworkAdded,
  FrameworkUpdated,
  FrameworkDisconnected,
  FrameworkRemoved,
  PreemptionStarted,
  PreemptionEnded,
  LeaderElected,
] as const

/** Any event; `type` tells which. */
export type ClusterEvent = AnyOf<typeof clusterEvents>

/** The event of one type: `ClusterEventOf<'TASK_ADDED'>`. */
export type ClusterEventOf<Type extends ClusterEvent['type']> = Extract<
  ClusterEvent,
  { type: Type }
>

/** Validates a decoded value of either format as an event. */
export const validateClusterEvent = validator(clusterEvents, { noun: 'event' })
