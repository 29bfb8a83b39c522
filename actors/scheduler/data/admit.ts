/**
 * The one answer to "may this task have this data?". Placement, evaluation, transfers, restores and
 * `apply` all ask it, about the claims that claims.ts collects. Pure.
 */
import { isSecondWriter, mayMeet, type Write } from '../../../src/workloads/writes.ts'
import type { TaskRecord } from '../core/task-records.ts'
import type { Holder, Host } from './subjects.ts'
import type { TransferRecord } from './transfer.ts'

/** Who holds some data, and how. */
export type Claim = WriterClaim | TaskClaim | TransferClaim | RestoreClaim

/** A service that runs, or may start again, writes to the data. */
export interface WriterClaim {
  readonly by: 'writer'
  readonly write: Write
  /** The names of the hosts of its instances. */
  readonly hosts: readonly string[]
}

/** A task that may still write to data which its workload has given up. A database saves as it stops. */
export interface TaskClaim {
  readonly by: 'task'
  /** The full name of storage, or an absolute path on the task's host. */
  readonly data: string
  readonly task: TaskRecord
  /** The record of its workload, unless that is removed. */
  readonly record?: string
}

/** The data must not change, because it is being copied or replaced. */
export interface TransferClaim {
  readonly by: 'transfer'
  readonly holder: Holder
  readonly kind: TransferRecord['kind']
}

/** After a backup was restored, there may be newer data than the records describe. */
export type RestoreClaim =
  /** Something suggests that. An operator must choose. */
  | { readonly by: 'doubt'; readonly text: string }
  /** The scheduler has yet to look for this data, or for any. */
  | { readonly by: 'survey'; readonly isOfAll: boolean }

export type Want =
  | Start
  /** A task that runs wants to go on. */
  | { readonly to: 'run' }
  /** A copy of outdated data would pass for the current one. */
  | { readonly to: 'copy' }
  /** A document adds a writer. */
  | { readonly to: 'apply'; readonly write: Write }

export interface Start {
  readonly to: 'start'
  /** The record of the task's workload. */
  readonly record: string
  /** Its instances have worked with these paths, so it has shared them all along. */
  readonly isSteady?: boolean
  /** Where it would start. A path is other data on each host. */
  readonly on?: Host & { readonly isSingleHost: boolean }
}

/** The first of the claims on some data that stands against this use of it. Undefined: it is allowed. */
export function admit(claims: readonly Claim[], want: Want): Claim | undefined {
  return claims.find((claim) => excludes(claim, want))
}

function excludes(claim: Claim, want: Want): boolean {
  switch (claim.by) {
    case 'writer':
      return (
        want.to === 'apply' &&
        isSecondWriter(want.write, claim.write) &&
        mayMeet(want.write, claim.hosts)
      )
    case 'transfer':
      return want.to === 'start' || want.to === 'run'
    case 'doubt':
      return want.to === 'start' || want.to === 'copy'
    case 'survey':
      return want.to === 'start' || (want.to === 'copy' && claim.isOfAll)
    case 'task':
      return want.to === 'start' && mayCollide(claim, want)
  }
}

function mayCollide({ data, task, record }: TaskClaim, { on, ...start }: Start): boolean {
  if (record === start.record) return false
  if (!isPath(data)) return true
  // The update of the other may stay paused.
  if (on === undefined || (start.isSteady && record !== undefined && !task.ending)) return false
  if (task.agent_id === on.agent_id) return true
  // A host that has come back as a new agent must not wait for the old one, which never returns.
  return task.state !== 'unreachable' && (task.host === on.host || on.isSingleHost)
}

export function isPath(data: string): boolean {
  return data.startsWith('/')
}
