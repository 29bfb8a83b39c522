/**
 * What the commit of a machine stores beside its snapshot: an empty variable for each active state, by which
 * entities are listed, and the time when it finished. The record names its variables, so any node can correct them.
 */
import { createHash } from 'node:crypto'
import type { Instance } from '../host/instance.ts'
import type { StoredSnapshot } from '../xstate/stored.ts'
import type { Change } from './change.ts'
import { decodeData } from './data.ts'
import { addressOf, type EntityRecord, sortable } from './record.ts'

/** Where a machine stands. */
export interface Position {
  /** The paths of its active states, each after its parent. */
  readonly active: readonly string[]
  readonly isDone: boolean
}

const NOWHERE: Position = { active: [], isDone: false }
const EMPTY = new Uint8Array()

export function positionOf({ type }: Instance, { snapshot }: EntityRecord): Position {
  if (snapshot === undefined || type.machine === undefined) return NOWHERE
  const { value, status } = decodeData(snapshot) as StoredSnapshot
  return { active: pathsIn(value), isDone: status === 'done' }
}

/** Other paths are hashed, because a name has room for few characters beside the label and the id. */
export function indexPrefix(label: string, path: string): string {
  const isShort = /^[\w. -]{1,40}$/.test(path)
  const key = isShort ? path : `#${createHash('sha256').update(path).digest('hex').slice(0, 32)}`
  return `@state/${label}/${key}/`
}

/** Adds to a commit what has changed since the last one. */
export function updateIndex(instance: Instance, change: Change): void {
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

/** Whether the entity was stored with other options or states, or by a release without an index. */
export function isIndexOutdated(instance: Instance): boolean {
  if (!isTracked(instance) || instance.problem !== undefined) return false
  const { finished_ms, due_ms = Number.POSITIVE_INFINITY } = instance.record
  const { left, added, isFinished } = differenceOf(instance)
  if (left.length + added.length > 0) return true
  return isFinished !== (finished_ms !== undefined) || due_ms > expiryMsOf(instance)
}

/** When a finished entity is removed. Infinite for all others. */
export function expiryMsOf({ record, type }: Instance): number {
  if (record.finished_ms === undefined) return Number.POSITIVE_INFINITY
  return Math.ceil(record.finished_ms + (type.keepFinishedMs ?? Number.POSITIVE_INFINITY))
}

export function isExpired(instance: Instance, nowMs: number): boolean {
  if (expiryMsOf(instance) > nowMs || instance.problem !== undefined) return false
  // A migration may have revived it.
  return positionOf(instance, instance.record).isDone
}

function isTracked({ type, record }: Instance): boolean {
  const stored = record.entered ?? record.finished_ms
  return type.isIndexed || type.keepFinishedMs !== undefined || stored !== undefined
}

function differenceOf(instance: Instance) {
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

function pathsIn(value: unknown): string[] {
  if (typeof value === 'string') return [value]
  return Object.entries(value ?? {}).flatMap(([key, inner]) => [
    key,
    ...pathsIn(inner).map((path) => `${key}.${path}`),
  ])
}
