/** What services and jobs have in common. */

import type { NameEntry } from '../../../protocol/network/names.ts'
import type { TaskStatus } from '../../../protocol/v1/index.ts'
import type { Reason, Unrestored, WorkChange } from '../../../protocol/work/index.ts'
import type { Place, Template } from '../../../src/workloads/spec.ts'
import type { TaskGroup, VolumeBinding, VolumeBindings } from './groups.ts'
import type { TaskRecord } from './task-records.ts'

export interface IdempotencyRecord {
  readonly id: string
  readonly at_ms: number
  readonly answer: object
}

/** A document that contains answers about itself. */
export interface HasIdempotencyRecords {
  answers?: IdempotencyRecord[]
}

/** A document that may come from a backup (adoption/documents.ts). */
interface Restorable {
  /** Present for as long as it names the storage that it had in the backup. */
  from_backup?: {
    /** An operator has applied it since, so only a running task can put it in doubt. */
    readonly applied?: boolean
    /** What suggests that its storage changed after the backup. */
    readonly hint?: string
  }
}

export interface EvaluationContext {
  readonly nowMs: number
  /** Ids of agents to vacate. */
  readonly leaving: ReadonlySet<string>
}

export const servicePrefix = 'service/'
export const jobPrefix = 'job/'

/** A service or a job, as the parts below them see it. */
export interface Workload extends HasData, HasNames {
  /** Name of its variable in the state. */
  readonly record: string
  readonly document: WorkloadRecord
  /** Its tasks run until they are stopped. */
  readonly isLasting: boolean
  /** Priority of its class; the highest goes first. */
  readonly rank: number
  /** Updates the document for the current time. Returns whether it changed. */
  settle(nowMs: number): boolean
  decide(context: EvaluationContext): Plan
  /** Its plan kills these, for its own reasons or for another part's. */
  willKill?(tasks: readonly TaskRecord[]): void
  ended(task: TaskRecord, status: TaskStatus, nowMs: number): void
  /** The master is going to kill the task for another role. It may end the task sooner. */
  giveBack(task: TaskRecord, nowMs: number, deadlineMs: number): void
  /** The master no longer wants the task back. */
  keep?(task: TaskRecord, nowMs: number): void
  /** The task has got `outranked_by`, so the next plan must kill it. */
  giveWay(task: TaskRecord, nowMs: number): void
  /** All tasks that would end with this one, if it is in a gang. */
  gangOf?(task: TaskRecord): readonly TaskRecord[] | undefined
  members(): Iterable<TaskRecord>
  templateOf(task: TaskRecord): Template
  /** The names of the secrets that it may still need, without their role. */
  secrets(): string[]
  /** The addresses of the sent files that it may still need. */
  sentFiles(): string[]
  /** The addresses of further ones, which it gives up when room is short. */
  spareFiles?(): string[]
  /** How long a task that gets no new requests may finish the current ones, ms. */
  drainMs?(task: TaskRecord): number
  /** Seconds between SIGTERM and SIGKILL, if they replace the value set at the task's launch. */
  killGrace?(task: TaskRecord): number | undefined
  /** When a time limit ends the task at the latest. */
  deadlineMs?(task: TaskRecord): number | undefined
  /** Whether an update that is under way is going to replace the task. */
  isOutdated?(task: TaskRecord): boolean
  /** Its work that waits for something other than resources, for the queue. */
  held?(nowMs: number): readonly HeldWork[]
}

/** The stored fields that other parts read. */
export interface WorkloadRecord extends HasIdempotencyRecords, Restorable {
  readonly name: string
  readonly created_ms: number
  /** The login that created it. Absent: an admin, a cluster without logins, or a record from before owners were stored. */
  readonly owner?: string
  /** Its last change came from the options of a command, so the next such command may replace it. */
  from_command?: boolean
  /** Of the folder that its Compose project was last applied from. As a label, it would replace the tasks. */
  folder_digest?: string
  /** The fields to which the migration has given their former default (migration/defaults.ts). */
  former_defaults?: readonly string[]
  /** For each template that it has changed, by the digest in the labels of older tasks: the present digest. */
  former_digests?: Readonly<Record<string, string>>
  /** Where its instances keep their data. */
  homes?: VolumeBindings
  /** Data whose restore from a backup has not finished (data/unrestored.ts). Never empty. */
  unrestored?: Unrestored[]
  /** When the backup was saved that its data was last restored from. */
  backup_ms?: number
  /** The ids of the last bindings that an operator has left since then, to adopt others. */
  left_homes?: readonly string[]
  /** Positions in the range of addresses: its own, then one for each instance (names/addresses.ts). */
  addresses?: readonly number[]
}

/** What data/ asks. Only a workload with instances has the optional ones. */
interface HasData {
  /** What its document wants, and then what its active runs do. `document`: one that is not applied yet. */
  wanted(document?: WorkloadRecord): readonly [Wanted, ...Wanted[]]
  /** The template that a missing task would get now. */
  templateToLaunch(): Template
  /** Its tasks' templates, or also the ones that it may launch without a new document. */
  templates(which: 'running' | 'all'): Template[]
  /** @param hasOtherData the instance's failures may have come from its former volumes */
  bind?(index: number, binding: VolumeBinding, hasOtherData?: boolean): void
  rollout?(): Rollout
}

export interface Wanted {
  readonly template: Template
  readonly place: Place
  /** How many of its tasks need room at once. */
  readonly count: number
}

/** How far the instances are from those that it wants. */
export interface Rollout {
  /** A version has worked, and no update is under way. */
  readonly isSteady: boolean
  /** It has all its instances. */
  readonly isComplete: boolean
  /** The tasks of other versions, and those that stop because it wants none. */
  outgoing(): TaskRecord[]
  isStopping(task: TaskRecord): boolean
  /** Whether it is to be replaced, even if the update stays as it is. */
  isOutdated(task: TaskRecord): boolean
  /** The records of the workloads that it waits for. */
  awaited(): string[]
}

/** What names/ asks. Only a workload with instances has the optional ones. */
interface HasNames {
  hasPrivatePort(): boolean
  /** Whether hosts need the table of names for it. */
  isNamed(): boolean
  namedInstances?(): number
  /** Whether hosts need the table to close its ports, or to know its project. */
  hasPolicy?(team: string | undefined): boolean
  nameEntries?(team: string | undefined): NameEntry[]
  /** Whether the task can serve requests. */
  isReady?(task: TaskRecord): boolean
}

/** What a document does to one service or job. */
export interface Change {
  readonly summary: WorkChange
  readonly warnings: readonly Reason[]
  readonly workload: Workload
  readonly document: WorkloadRecord
  readonly apply: () => void
}

export interface HeldWork {
  /** Number of the run. */
  readonly run?: number
  readonly tasks: number
  /** Number of its tasks that run meanwhile. */
  readonly running?: number
  readonly submittedMs: number
  readonly reasons: readonly Reason[]
}

/** The result of an evaluation: tasks to launch and to kill. It is never stored. */
export interface Plan {
  readonly groups: readonly TaskGroup[]
  readonly kills: readonly TaskRecord[]
  readonly nextEvaluationMs: number
}

const ranks = { spare: 0, normal: 1, preferred: 2 } as const

export function priorityOf(document: { readonly class?: keyof typeof ranks | undefined }): number {
  return ranks[document.class ?? 'normal']
}
