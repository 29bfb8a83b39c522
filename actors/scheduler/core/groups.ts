/** What launching needs to know about a service, or a run of a job. */

import type { TaskInfo } from '../../../protocol/v1/index.ts'
import type { Reason } from '../../../protocol/work/index.ts'
import type { Digests } from '../../../src/workloads/images.ts'
import type { PolicySettings } from '../../../src/workloads/network-policy.ts'
import type { Place, Template } from '../../../src/workloads/spec.ts'
import type { TaskTimeLimit } from '../../../src/workloads/time-limit.ts'
import type { TaskRecord } from './task-records.ts'

/** The tasks of one service, or of one run of a job. */
export interface TaskGroup {
  /** The record to write before a task is launched. */
  readonly record: string
  /** Prefix of its task ids. */
  readonly name: string
  /** Number of the run. Absent if its workload is lasting. */
  readonly run?: number
  /** The login that created the service. */
  readonly owner?: string | undefined
  readonly pending: readonly PendingTask[]
  /** Its tasks. Launching adds to them. */
  readonly members: TaskRecord[]
  readonly place: Place
  /** What its document says about connections. */
  readonly access: PolicySettings
  readonly killGrace: number | undefined
  /** How long a draining agent waits for the replacement of a task, s; default: 0. */
  readonly drainDelay?: number
  /** A draining agent ends its tasks after all others. */
  readonly drainsLast?: boolean
  /** A gang: all wanted tasks are launched at once, or none. */
  readonly together: boolean
  /** A task on an unreachable agent is replaced on another. */
  readonly replacesUnreachable?: boolean
  /** Its place among the waiting work of its role, as a time. Default: when it began to wait. */
  readonly submittedMs?: number
  /** Its tasks end at most this long after their launch, s. They may then pass a waiting gang. */
  readonly timeLimit?: number | undefined
  /** What the agent enforces for each main task. */
  readonly taskTimeLimit?: TaskTimeLimit
  /** Number of all its tasks that wait, if `pending` has only the first ones. */
  readonly waiting?: number
  /** Says that it has lost tasks to another role, if it has. */
  readonly preempted?: string | undefined
  /** Number of its first instances that hold a replica of its state. */
  readonly replicas?: number | undefined
  template(version: number): Template
  /** What its record says about its reservation. Undefined if it has none. */
  reserved?(): StoredReservation | undefined
  /** Stores whether it reserves, so that the next scheduler goes on with the reservation. */
  storeReserved?(reserved: StoredReservation | undefined): void
  /** Where its wanted instances have data, by index. */
  homes?(): ReadonlyMap<number, VolumeBinding>
  /** Ids of the agents that get this task only if no other fits. */
  agentsToAvoid?(pendingTask: PendingTask): readonly string[]
  /** Until this time, the task would rather wait for a busy agent than go to one of those. */
  avoidsUntilMs?(pendingTask: PendingTask): number
  imageChoice?(version: number, name: string): ImageChoice
  /** Versions of one generation share their instances, and the values of their secrets. */
  generationOf?(version: number): number
  /** For the launches of one evaluation: gives each new task the variables about the others. */
  newPeers?(): (task: TaskRecord) => Record<string, string>
  /** Environment variables that tell a task who it is. */
  variables(pendingTask: PendingTask): Readonly<Record<string, string>>
}

export interface StoredReservation {
  /** When the wait began, on the wall clock. */
  readonly began_ms: number
  /** Which running tasks the reservation may wait for (placement/queue/model.ts). */
  readonly awaits: 'later' | 'limited' | 'all'
}

/** Which image of a name a task gets. */
export interface ImageChoice {
  /** The document's `pull_policy`. */
  readonly policy: string
  readonly digest?: string
  /** It must be the newest one. */
  readonly isFresh?: boolean
  /** It should be, but the agent's will do if the registry refuses. */
  readonly prefersNewest?: boolean
  /** The digest to take in place of the newest one while the registry is down. */
  readonly fallback?: string | undefined
  /** The digests of the version that a revert returns to. Absent for a job. */
  readonly former?: Digests
}

/** The tasks that count for `place`. One that is to be replaced must not keep its successor out. */
export function siblingsOf({ members, replacesUnreachable }: TaskGroup): readonly TaskRecord[] {
  return replacesUnreachable ? members.filter(({ state }) => state !== 'unreachable') : members
}

export interface PendingTask {
  readonly index: number
  readonly version: number
  /** The only agent for it, in a global service. */
  readonly agentId?: string
  /** Where its data is, if it has any. */
  readonly binding?: VolumeBinding
}

/** What data keeps of the removed services and jobs that had it. */
export interface LeftBehind {
  /** Of the folder that their Compose project was last applied from. */
  readonly folder_digest?: string
  /** The full names of the services' secrets. The data may be unusable without their values. */
  readonly secrets?: readonly string[]
}

/** The agent and the volumes that hold the data of an instance, or of named storage. */
export interface VolumeBinding extends LeftBehind {
  /** In the label of its reservations, and at the beginning of its volume ids. */
  readonly id: string
  /** The principal of its reservations and volumes, by which the masters guard them. */
  readonly owner?: string
  readonly agent_id: string
  readonly host: string
  /** Sizes in MB, by directory. */
  readonly volumes: Readonly<Record<string, number>>
  /** There may be data. Before that, any other agent will do. */
  used: boolean
  /** When its data began on empty volumes. A move keeps this, and a restore deletes it. */
  created_ms?: number
  /** The value of a removed service. Its group still prefers this host. */
  readonly same_host?: string
  /** The labels of a removed service that name its volumes. */
  readonly labels?: Readonly<Record<string, string>>
}

/** By index of the instance. */
export type VolumeBindings = Readonly<Record<string, VolumeBinding>>

/** The template of the next task of a group. */
export function nextTemplateOf(group: TaskGroup): Template {
  return group.template(group.pending[0]?.version ?? 0)
}

/** How a part gives tasks something at their launch. Placement calls a list of these, in its order. */
export interface LaunchHook {
  /** Why the pending tasks cannot have it now. They stay out of the queue meanwhile. */
  obstacleOf(group: TaskGroup): Reason | undefined
  /** Leaves out the placed tasks for which there is not enough. */
  select?<T extends GroupTask>(placed: readonly T[]): readonly T[]
  /** An estimate of what it adds to each task of an instance. */
  bytesOf?(placed: GroupTask): number
  /** Called for the main task, and for each init task and sidecar. It may add to the record. */
  addTo(info: TaskInfo, group: TaskGroup, task: TaskRecord): TaskInfo
  /** Holds the launch back until what it has added works, or refuses the tasks for which it does not. */
  whenUsable?(
    tasks: readonly TaskRecord[],
    refuse: (tasks: readonly TaskRecord[]) => void,
    then: () => void,
  ): void
}

export interface GroupTask {
  readonly group: TaskGroup
  readonly pendingTask: PendingTask
}
