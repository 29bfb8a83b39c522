/**
 * A save, restore or move of the storage of an instance, with the named storage that goes with it. Its
 * record says what to delete afterwards. The folder transfers/ carries it out.
 */

import type { WorkTransfer } from '../../../protocol/work/index.ts'
import type { VolumeBinding } from '../core/groups.ts'
import { restoreNameOf } from './restore.ts'
import { type Holder, includesHolder, nameOf } from './subjects.ts'

export const transferPrefix = 'transfer/'

interface Sides {
  /** The volumes that it had, if their agent was there. */
  source?: VolumeBinding
  /** Those that get the data. A restore may use the source. */
  target?: VolumeBinding
}

export type Part = Holder & Sides

export interface TransferRecord extends Sides {
  readonly id: string
  readonly request_id?: string | undefined
  readonly kind: 'save' | 'restore' | 'move' | 'adopt' | 'chown'
  readonly service: string
  readonly index: number
  /** The id of the restore that it brings files for (restore.ts). */
  readonly restore?: string
  /** The login that started it. */
  readonly by?: string | undefined
  readonly started_ms: number
  /** The last restore of a backup before it began. After another one, the record is out of date. */
  readonly restored_ms?: number | undefined
  phase: WorkTransfer['phase']
  /** Its subject is named storage, the first of `others`. `service` is then empty. */
  readonly of_storage?: boolean
  /** What it copies beside the data of the instance. */
  readonly others?: readonly Part[]
  /** All new volumes are complete, and the records of their holders are being written. */
  is_binding?: boolean
  isDone?: boolean
  failure?: NonNullable<WorkTransfer['failure']>
  stopped_seconds?: number
  notes: string[]
}

/** A transfer in the memory of the leader. */
export interface Transfer {
  readonly record: TransferRecord
  /** Since when it keeps the instance from running (monotonic). */
  heldMs?: number | undefined
  bytes: number
  total: number
  /** When its caller last called (monotonic). */
  heardMs: number
  /** Why it must end at its next step. */
  cancelled?: string
  /** The number of the next piece to exchange with the caller. */
  piece: number
  /** That piece, from when one side has given it until the other has taken it. */
  data?: Uint8Array | undefined
  /** Called once, at the next change. */
  readonly listeners: Set<() => void>
}

/** The subject first. */
export function partsOf(record: TransferRecord): Part[] {
  return [...(record.of_storage ? [] : [record]), ...(record.others ?? [])]
}

export function subjectOf(record: TransferRecord): Holder {
  return partsOf(record)[0] as Holder
}

/** The name of the record that has the restores of its subject. */
export function restoreNameFor(record: TransferRecord): string {
  return restoreNameOf({
    name: nameOf(subjectOf(record)),
    named_storage: record.of_storage === true,
  })
}

/** The id of the restore that it brings files for. A transfer without a restore opens its own. */
export function restoreIdOf({ restore, id }: TransferRecord): string {
  return restore ?? id
}

export function isUnderWay({ record: { phase } }: Transfer): boolean {
  return phase !== 'cleaning' && phase !== 'ended'
}

/** Whether its new data replaces the contents of the present volumes. */
export function isInPlace(record: TransferRecord): boolean {
  return partsOf(record).every(({ source, target }) => target?.id === source?.id)
}

export function transfersWith(
  all: ReadonlyMap<string, Transfer>,
  holders: readonly Holder[],
): Transfer[] {
  return [...all.values()].filter(({ record }) =>
    partsOf(record).some((part) => includesHolder(holders, part)),
  )
}
