/**
 * Keeps two things up to date that a commit stores beside the snapshot of an entity's machine.
 *
 * The *index* lets callers list and count entities by state. It has one empty variable for each
 * active state, whose name holds the state's path and the time of entering. An order in
 * `open.unpaid` has two variables:
 *
 *     @state/order/open/TIME/ID
 *     @state/order/open.unpaid/TIME/ID
 *
 * The field `entered` of the entity's record lists these variables. So any node can correct them,
 * even after an update has renamed states or has turned the index off.
 *
 * The field `finished_ms` says when the machine finished. A type with `keepFinishedMs` removes its
 * entities that long afterwards.
 */
import { createHash } from 'node:crypto'
import type { AskError } from '../../../src/runtime/index.ts'
import type { Hosted } from '../define/turn.ts'
import type { StoredSnapshot } from '../xstate/stored.ts'
import type { Change } from './change.ts'
import { decodeData } from './data.ts'
import { addressOf, type EntityRecord, sortable } from './record.ts'

/** What the index needs of an entity in memory. */
interface Indexed {
  readonly name: string
  readonly type: Hosted
  readonly record: EntityRecord
  readonly nowMs: number
  readonly problem: AskError | undefined
}

/** Which states of a machine are active, and whether the machine has finished. */
export interface Position {
  /** The paths of the active states, each after its parent: `['open', 'open.unpaid']`. */
  readonly active: readonly string[]
  readonly isDone: boolean
}

const NOWHERE: Position = { active: [], isDone: false }
const EMPTY = new Uint8Array()

/**
 * The position in a record. An entity that does not exist, or has no machine, has no active states.
 */
export function positionOf({ type }: Indexed, { snapshot }: EntityRecord): Position {
  if (snapshot === undefined || type.machine === undefined) return NOWHERE
  const { value, status } = decodeData(snapshot) as StoredSnapshot
  return { active: pathsIn(value), isDone: status === 'done' }
}

/**
 * The prefix of the variables of all entities in one state. A path of more than 40 characters, or
 * with a character such as `/`, is replaced by a hash. A name has little room beside the label and
 * the id, and a slash would make one state's prefix match another state's variables.
 */
export function indexPrefix(label: string, path: string): string {
  const isShort = /^[\w. -]{1,40}$/.test(path)
  const key = isShort ? path : `#${createHash('sha256').update(path).digest('hex').slice(0, 32)}`
  return `${indexFolder(label)}${key}/`
}

/** The prefix of the whole index of a type. */
export function indexFolder(label: string): string {
  return `@state/${label}/`
}

/**
 * Adds the changes of the index to a commit, and updates `entered` and `finished_ms`. Example: an
 * order goes from `open.unpaid` to `open.paid`. One variable is removed and one is added, while the
 * variable of `open` stays with its time. A state that is left and entered again within one commit
 * keeps its time too.
 */
export function updateIndex(instance: Indexed, change: Change): void {
  if (!isTracked(instance)) return
  const { record } = instance
  const { left, added, isFinished } = differenceOf(instance)
  const { entity, id } = addressOf(instance.name)
  const variableOf = (path: string, ms: number) =>
    `${indexPrefix(entity, path)}${sortable(ms)}/${id}`
  const nowMs = Math.floor(instance.nowMs)
  const entered = (record.entered ?? []).filter((entry) => !left.includes(entry))
  for (const [path, sinceMs] of left) change.expunge(variableOf(path, sinceMs))
  for (const path of added) {
    change.store(variableOf(path, nowMs), EMPTY)
    entered.push([path, nowMs])
  }
  if (entered.length > 0) record.entered = entered
  else delete record.entered
  if (isFinished) record.finished_ms ??= nowMs
  else delete record.finished_ms
}

/**
 * Whether the record must be written again although no turn has changed it. That happens if the
 * entity was stored with other options or states, or in format 5, which has no index. For example,
 * after `keepFinishedMs` is lowered from 30 days to 1 day, the stored time to wake is too late. An
 * entity with a `problem` cannot be written, and so never counts.
 */
export function isIndexOutdated(instance: Indexed): boolean {
  if (!isTracked(instance) || instance.problem !== undefined) return false
  const { finished_ms, due_ms = Number.POSITIVE_INFINITY } = instance.record
  const { left, added, isFinished } = differenceOf(instance)
  if (left.length + added.length > 0) return true
  return isFinished !== (finished_ms !== undefined) || due_ms > expiryMsOf(instance)
}

/** Whether the index has a readable entity under other states than this code gives the entity. */
export function isMisfiled(instance: Indexed): boolean {
  if (instance.problem !== undefined) return false
  const { left, added } = differenceOf(instance)
  return left.length + added.length > 0
}

/**
 * When a finished entity is removed. Infinite if it has not finished, or without `keepFinishedMs`.
 */
export function expiryMsOf({ record, type }: Indexed): number {
  if (record.finished_ms === undefined) return Number.POSITIVE_INFINITY
  return Math.ceil(record.finished_ms + (type.keepFinishedMs ?? Number.POSITIVE_INFINITY))
}

/** Whether the entity has been finished for `keepFinishedMs`, and must be removed now. */
export function isExpired(instance: Indexed, nowMs: number): boolean {
  if (expiryMsOf(instance) > nowMs || instance.problem !== undefined) return false
  // A migration may have moved the machine out of its final state since `finished_ms` was stored.
  return positionOf(instance, instance.record).isDone
}

/**
 * Whether the type uses the index or `keepFinishedMs`, or the record has remains of either. For all
 * other entities, a commit saves the work of decoding the snapshot.
 */
function isTracked({ type, record }: Indexed): boolean {
  const stored = record.entered ?? record.finished_ms
  return type.isIndexed || type.keepFinishedMs !== undefined || stored !== undefined
}

/** Compares the stored index with the snapshot: which states were left, and which were entered. */
function differenceOf(instance: Indexed) {
  const { type, record } = instance
  const { active, isDone } = positionOf(instance, record)
  const wanted = type.isIndexed ? active : []
  const { entered = [] } = record
  return {
    left: entered.filter(([path]) => !wanted.includes(path)),
    added: wanted.filter((path) => !entered.some(([known]) => known === path)),
    isFinished: isDone && type.keepFinishedMs !== undefined,
  }
}

/** The paths in a state value of XState: `{ open: 'unpaid' }` gives `open` and `open.unpaid`. */
function pathsIn(value: unknown): string[] {
  if (typeof value === 'string') return [value]
  return Object.entries(value ?? {}).flatMap(([key, inner]) => [
    key,
    ...pathsIn(inner).map((path) => `${key}.${path}`),
  ])
}
