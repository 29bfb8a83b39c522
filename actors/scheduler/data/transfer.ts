/**
 * A save, restore or move of the storage of an instance, with the named storage that goes with it. Its
 * record says what to delete afterwards. A new leader gives up a transfer that has not begun to switch.
 */

import type { WorkTransfer } from '../../../protocol/work/index.ts'
import { type Holder, isSameHolder } from './colocation.ts'
import type { VolumeBinding } from './volumes/bindings.ts'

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
  readonly kind: 'save' | 'restore' | 'move' | 'adopt'
  readonly service: string
  readonly index: number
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

export interface Transfers {
  /** By id. */
  readonly all: Map<string, Transfer>
  /** Of tasks that do not name one. */
  defaultUser: string
  /** By id of a binding: why its waiting instance cannot have it (waiting.ts). */
  obstacles: ReadonlyMap<string, Obstacle>
  /** By the same ids: other volumes of that instance. */
  unrecorded: ReadonlyMap<string, readonly VolumeBinding[]>
  isWatching: boolean
  /** Only after a backup was restored. */
  choices?: VolumeChoices
}

/** Knows which volumes may be newer than the restored records (restore/volumes.ts). */
export interface VolumeChoices {
  /** An operator wants its present volumes, and no others. Calls `then` when that is written. */
  choose(holder: Holder, then: () => void): void
  /** These hold no data that the scheduler is unaware of. */
  settle(bindings: ReadonlyArray<VolumeBinding | undefined>): void
  /** Why its recorded volumes may be outdated, and how to choose. Undefined if they are not in doubt. */
  doubtOf(holder: Holder): string | undefined
  /** Undefined unless the data of this service or run is in doubt. */
  explain(group: string): string | undefined
}

export type Obstacle = 'silent' | 'replaced' | 'deleted' | 'inactive'

export function noTransfers(): Transfers {
  return {
    all: new Map(),
    defaultUser: '',
    obstacles: new Map(),
    unrecorded: new Map(),
    isWatching: false,
  }
}

export function newTransfer(record: TransferRecord, heardMs: number): Transfer {
  return { record, bytes: 0, total: 0, heardMs, piece: 0, listeners: new Set() }
}

/** The subject first. */
export function partsOf(record: TransferRecord): Part[] {
  return [...(record.of_storage ? [] : [record]), ...(record.others ?? [])]
}

export function subjectOf(record: TransferRecord): Holder {
  return partsOf(record)[0] as Holder
}

/** Whether its new data replaces the contents of the present volumes. */
export function isInPlace(record: TransferRecord): boolean {
  return partsOf(record).every(({ source, target }) => target?.id === source?.id)
}

export function transfersWith({ all }: Transfers, holders: readonly Holder[]): Transfer[] {
  return [...all.values()].filter(({ record }) =>
    partsOf(record).some((part) => holders.some((holder) => isSameHolder(part, holder))),
  )
}

/** Those whose tasks must not run now, each with the kind of its transfer. */
export function heldParts({ all }: Transfers): Array<readonly [Holder, TransferRecord['kind']]> {
  return [...all.values()].flatMap(({ heldMs, record }) =>
    heldMs === undefined ? [] : partsOf(record).map((part) => [part, record.kind] as const),
  )
}

export function heldIndexes(transfers: Transfers, service: string): number[] {
  return heldParts(transfers).flatMap(([part]) =>
    'service' in part && part.service === service ? part.index : [],
  )
}

export function heldStorage(transfers: Transfers): string[] {
  return heldParts(transfers).flatMap(([part]) => ('storage' in part ? part.storage : []))
}

export function notify({ listeners }: Transfer): void {
  const all = [...listeners]
  listeners.clear()
  for (const listener of all) listener()
}

export function transferState({ record, bytes, total }: Transfer): WorkTransfer {
  const { id, index, phase, failure, stopped_seconds, notes } = record
  const { source, target } = partsOf(record).find((part) => part.source ?? part.target) ?? {}
  return {
    ...{ id, index, phase, bytes, total, notes },
    ...(source && { from: source.host }),
    ...(target && { to: target.host }),
    ...(failure && { failure }),
    ...(stopped_seconds !== undefined && { stopped_seconds }),
  }
}
