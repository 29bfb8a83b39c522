/**
 * The record of the restores of one service or named storage: the open one, what is left to revert or
 * delete, and the data that earlier ones have replaced. transfers/restore.ts has its state machine.
 */
import type { Payload } from '../../../protocol/schemas/message.ts'
import type { FullDisk, StartRestore, WorkRestore } from '../../../protocol/work/index.ts'
import type { Data } from './subjects.ts'

export const restorePrefix = 'data-restore/'

export type RestoreRequest = Payload<typeof StartRestore>['start_restore']

/** The name of the record. Named storage has an `@`, because a service may have the same name. */
export function restoreNameOf(subject: Pick<RestoreRequest, 'name' | 'named_storage'>): string {
  return subject.named_storage ? `@${subject.name}` : subject.name
}

/** Other contents of volumes, which their agent keeps beside them. */
export interface Snapshot extends Data {
  readonly name: string
}

/** Volumes get the contents of the snapshot `take`. Their present ones become the snapshot `keep`. */
export interface Swap extends Data {
  readonly take: string
  readonly keep: string
}

export interface OpenRestore
  extends Pick<RestoreRequest, 'source' | 'indexes' | 'number' | 'lost'> {
  /** The restore of a single transfer has that transfer's id. */
  readonly id: string
  readonly request_id?: string | undefined
  /** The login that started it. */
  readonly by?: string | undefined
  /** Why its instances could not start again after a stop. */
  readonly stop_problem?: string | undefined
  /** Why it must not switch. */
  readonly refusal?: string | undefined
  /** The data goes into empty storage, and not into a copy. */
  readonly is_empty: boolean
  /** The volumes are replicas of one log, so none may run beside one with the other contents. */
  readonly is_replicated: boolean
  phase: Exclude<WorkRestore['phase'], 'committed' | 'reverting' | 'reverted'>
  in_place?: boolean
  full_disks?: FullDisk[]
  /** Each is written before its agent hears of it. */
  swaps: Swap[]
  readonly notes: string[]
}

export interface Replaced {
  readonly number: number
  readonly replaced_ms: number
  /** How long the service has had it. */
  readonly used_ms: number
  readonly is_replicated: boolean
  readonly snapshots: readonly Snapshot[]
}

/** The lost volumes of a holder, which loads a dump or a state on provisional ones (provisional.ts). */
export interface LostData extends Data {
  readonly since_ms: number
  /** The restore goes on even if they come back. */
  readonly is_forced: boolean
  /** Why the holder gets them back. No task runs on its provisional volumes from then on. */
  failure?: string
}

export type Revert = Swap & { readonly is_replicated: boolean }

export interface RestoreRecord {
  /** See `restoreNameOf`. */
  readonly name: string
  /** The last restore of a backup of the cluster before this record was written. */
  readonly restored_ms?: number | undefined
  /** By title of a holder: since when it has had its present data, if that comes from a restore. */
  holders_since_ms?: Record<string, number>
  /** The same for all holders, as records before format 10 have it. */
  readonly since_ms?: number
  open?: OpenRestore | undefined
  /** How the last one has ended. */
  last?: OpenRestore & {
    readonly failure?: string | undefined
    readonly ended_ms: number
    /** Absent if it was stored before there were provisional volumes. */
    readonly knows_lost?: true
  }
  /** It stays the data of its holders until a restore commits. */
  lost?: LostData[]
  /** The swaps that bring the former data back. No task runs on their volumes meanwhile. */
  reverts: Revert[]
  /** Those whose volumes were given up first. They go on if the volumes are adopted. */
  abandoned?: Revert[]
  /** They are deleted when their volumes are reverted. */
  garbage: Snapshot[]
  /** Oldest first. */
  replaced: Replaced[]
}

/** A record in the memory of the leader. */
export interface Restore {
  readonly record: RestoreRecord
  /** When the caller of the open restore last called (monotonic). */
  heardMs: number
  /** When a caller last asked to keep the provisional volumes (monotonic). */
  keptMs: number
  /** By id of a binding: why its holder has got it back, for that caller. */
  readonly returned: Map<string, string>
  /** Its steps are running. */
  isActive: boolean
  /** What is left to revert waits for an agent that is away. */
  isWaiting: boolean
  /** The caller of the restore `id` waits for a commit, once the agents have confirmed their room. */
  wantsCommit?: { readonly id: string; readonly discard: boolean; readonly sinceMs: number }
  roomCheckedMs?: number
  /** When the scheduler last looked for the lost volumes (monotonic). */
  lookedMs?: number
}

export function restoreFrom(record: RestoreRecord, heardMs: number): Restore {
  const flags = { isActive: false, isWaiting: false }
  return { record, heardMs, keptMs: heardMs, returned: new Map(), ...flags }
}
