/** What services and jobs have in common, as evaluation and placement see them. */

import type { TaskStatus } from '../../../protocol/v1/index.ts'
import type { Reason } from '../../../protocol/work/index.ts'
import type { Template, WorkloadDocuments } from '../../../src/workloads/spec.ts'
import type { VolumeBinding } from '../data/volumes/bindings.ts'
import type { TaskGroup } from './groups.ts'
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

/** A document that may come from a backup (restore/documents.ts). */
export interface Restorable {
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

/** A service or a job. */
export interface Workload {
  /** Name of its variable in the state. */
  readonly record: string
  readonly document: HasIdempotencyRecords &
    Restorable & {
      readonly name: string
      readonly owner?: string | undefined
      readonly created_ms: number
    }
  /** Updates the document for the current time. Returns whether it changed. */
  settle(nowMs: number): boolean
  decide(context: EvaluationContext): Plan
  ended(task: TaskRecord, status: TaskStatus, nowMs: number): void
  /** The master is going to kill the task for another role. It may end the task sooner. */
  giveBack(task: TaskRecord, nowMs: number, deadlineMs: number): void
  /** The master no longer wants the task back. */
  keep?(task: TaskRecord, nowMs: number): void
  members(): Iterable<TaskRecord>
  /** Priority of its class; the highest goes first. */
  readonly rank: number
  templateOf(task: TaskRecord): Template
  /** Records where a task keeps its data. */
  onBound?(task: TaskRecord, binding: VolumeBinding): void
  /** How long a task that gets no new requests may finish the current ones, ms. */
  drainMs?(task: TaskRecord): number
  /** Seconds between SIGTERM and SIGKILL, if they replace those of the task's launch. */
  killGrace?(task: TaskRecord): number | undefined
  /** When a time limit ends the task at the latest. */
  deadlineMs?(task: TaskRecord): number | undefined
  /** Its work that waits for something other than resources, for the queue. */
  held?(nowMs: number): readonly HeldWork[]
}

export interface HeldWork {
  /** Number of the run. */
  readonly run?: number
  readonly tasks: number
  readonly submittedMs: number
  readonly reasons: readonly Reason[]
}

/** The result of an evaluation: tasks to launch and to kill. It is never stored. */
export interface Plan {
  readonly groups: readonly TaskGroup[]
  readonly kills: readonly TaskRecord[]
  readonly nextEvaluationMs: number
}

/** The documents of a call, services first. */
export function eachDocument({ service, job }: WorkloadDocuments) {
  return [
    ...Object.entries(service).map(([name, document]) => ({
      kind: 'service' as const,
      name,
      document,
    })),
    ...Object.entries(job).map(([name, document]) => ({ kind: 'job' as const, name, document })),
  ]
}
