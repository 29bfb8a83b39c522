/**
 * How a backup gets into the scheduler of services and jobs. Its records are variables of a state,
 * which `meseta backup restore` replaces one by one. One more variable keeps every scheduler from
 * using them in the meantime, and later reports what the scheduler has found on the agents.
 */
import Type from 'typebox'
import { message } from '../schemas/message.ts'

/** Ids of actors on each node of the scheduler. */
export const schedulerStateId = 'scheduler-state'
export const schedulerLogId = 'scheduler-log'
export const schedulerLeaderId = 'scheduler-leader'

/** Names of variables. A scheduler that has never had work has only the first. */
export const frameworkRecord = 'framework'
export const restoreRecord = 'restore'

/** A task that began after the backup, and that the restored records do not describe. */
export interface NewerTask {
  readonly task_id: string
  readonly hostname: string
  /** `service/web` or `job/report`. Absent if the task has no such label. */
  readonly workload?: string
  /** It counts as an instance of its service, although it runs another version. */
  readonly adopted: boolean
}

export interface RestoreRecord {
  /**
   * writing: the other variables are incomplete. written: no scheduler has read them yet.
   * adopting: the scheduler waits for the agents, and neither launches nor kills.
   */
  readonly phase: 'writing' | 'written' | 'adopting' | 'done'
  /** The checksum of the backup. */
  readonly backup: string
  readonly saved_ms: number
  /** When the scheduler first read the records. */
  readonly restored_ms?: number
  /** Number of running tasks of services and jobs when the phase became `done`, or their agent returned. */
  readonly adopted?: number
  /** Hosts of the agents that have not returned. Like `newer`, the list may be shortened. */
  readonly absent?: readonly string[]
  readonly newer?: readonly NewerTask[]
  readonly newer_count?: number
  /** Says which instances and named storage may have newer data elsewhere, and what to do. */
  readonly doubts?: readonly string[]
}

/** Operator -> `schedulerLeaderId` on every node of the scheduler. */
export const ReloadRecords = message(
  'RELOAD_RECORDS',
  'Makes the leading scheduler stop, and read its records again when their restore is complete.',
  Type.Object({}),
  Type.Object({ leading: Type.Boolean() }),
)
