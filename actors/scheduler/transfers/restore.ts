/**
 * The state machine of a restore. Each function changes the record, and snapshots.ts then makes the
 * agents follow what is written. So a service ends with all of its old data or all of the new,
 * whenever the caller, a scheduler or an agent dies.
 *
 *   preparing ─ switch → checking → switching → switched ─ load → loading ─ commit → committed
 *       └─── any failure, a full disk, or a silent caller ───→ reverting → reverted
 */

import { reserveSuffix } from '../../../protocol/agent/volume-copies.ts'
import type { Failure } from '../../../protocol/errors.ts'
import { err, ok, type Result } from '../../../protocol/result.ts'
import { replacedDataMax, type WorkRestore } from '../../../protocol/work/index.ts'
import { defined } from '../../../src/base/defined.ts'
import { invariant } from '../../../src/base/invariant.ts'
import { conflict, notFound } from '../core/reasons.ts'
import { saveWorkload, scheduleEvaluation } from '../core/state.ts'
import { markDirty } from '../core/tables.ts'
import { noteRestored, usersOf } from '../data/holders.ts'
import {
  type OpenRestore,
  type Replaced,
  type Restore,
  type RestoreRequest,
  restoreFrom,
  restoreNameOf,
  restorePrefix,
  type Snapshot,
  type Swap,
} from '../data/restore.ts'
import {
  describeReplaced,
  hasSwitched,
  isCurrent,
  isOnFormerVolumes,
  isProvisional,
  lostDataOf,
  usableSnapshots,
} from '../data/restores.ts'
import { addRestore, type DataState } from '../data/state.ts'
import { type Data, type Holder, isSameHolder, titleOf } from '../data/subjects.ts'
import { restoreIdOf, type Transfer } from '../data/transfer.ts'
import { endMarks } from '../data/unrestored.ts'
import { serviceOf } from '../services/workload.ts'
import { writesTo } from './restore-scope.ts'

/**
 * A caller that is silent for this long counts as dead, and a new restore may revert its restore.
 */
const DEAD_MS = 5000

type Asker = Pick<OpenRestore, 'request_id' | 'by' | 'stop_problem'> &
  Partial<Pick<OpenRestore, 'id'>>

/** A repeated request gets the restore that it has started before. */
export function startRestore(
  state: DataState,
  request: RestoreRequest,
  asker: Asker,
): Result<Restore, Failure> {
  const { named_storage, source, indexes, number, lost } = request
  const name = restoreNameOf(request)
  const service = serviceOf(state, name)?.document
  if (named_storage ? !state.namedStorage.has(request.name) : service === undefined)
    return err(notFound(named_storage ? 'storage' : 'service', request.name))
  const restore = restoreOf(state, name)
  const { record } = restore
  if (asker.request_id !== undefined && record.open?.request_id === asker.request_id)
    return ok(restore)
  if (record.open && state.cx.monotonic() - restore.heardMs > DEAD_MS)
    revert(state, restore, 'another restore has begun')
  if (record.open) return err(conflict(`another restore of ${name} is under way`))
  if (record.reverts.length > 0 && !restore.isWaiting)
    return err(conflict(`an earlier restore of ${name} is being reverted`))
  const found = source === 'replaced' ? findReplaced(state, restore, number) : undefined
  if (found?.ok === false) return found
  const id = asker.id ?? state.cx.newId()
  const snapshots = found ? usableSnapshots(state, name, found.value) : []
  record.open = {
    ...asker,
    id,
    source,
    ...defined({ indexes, lost, number: found?.value.number }),
    is_empty:
      (source === 'dump' && service?.document.backup?.empty === true) ||
      (source === 'state' && request.empty === true),
    is_replicated: found?.value.is_replicated ?? source === 'state',
    phase: 'preparing',
    swaps: snapshots.map(({ name: take, ...data }) => ({ ...swapOf({ id }, data), take })),
    refusal: found && refusalOfUndo(state, request, found.value),
    notes: [],
  }
  restore.heardMs = state.cx.monotonic()
  addRestore(state, restore)
  return ok(restore)
}

/**
 * The restores of a service. If it has none, returns a new record, which is not in the state yet.
 */
export function restoreOf({ restores, restoredMs: restored_ms }: DataState, name: string): Restore {
  const record = { name, restored_ms, reverts: [], garbage: [], replaced: [] }
  return restores.get(name) ?? restoreFrom(record, 0)
}

/** The replaced data with this number, or else the newest that can come back. */
function findReplaced(
  state: DataState,
  { record: { name, replaced } }: Restore,
  number: number | undefined,
): Result<Replaced, Failure> {
  const data = replaced.findLast(
    (each) => each.number === (number ?? each.number) && describeReplaced(state, each).length > 0,
  )
  const which = number === undefined ? `of ${name}` : `${number} of ${name}`
  return data === undefined ? err(notFound('replaced data', which)) : ok(data)
}

/** Why replaced data would be mixed with present data; undefined if it may come back. */
function refusalOfUndo(
  state: DataState,
  request: RestoreRequest,
  data: Replaced,
): string | undefined {
  const name = restoreNameOf(request)
  const usable = usableSnapshots(state, name, data)
  const has = (holder: Holder) => usable.some((each) => isSameHolder(each.holder, holder))
  const { state_replicas = 0 } = serviceOf(state, name)?.templateToLaunch() ?? {}
  const replicas = Array.from({ length: state_replicas }, (_, index) => ({ service: name, index }))
  if (data.is_replicated && !replicas.every(has))
    return 'it has more replicas now, so that state cannot come back'
  const lacking = data.snapshots.flatMap(({ holder }) => (has(holder) ? [] : titleOf(holder)))
  if (lacking.length === 0 || (request.partial && usable.length > 0)) return undefined
  const rest = usable.length > 0 ? '. To bring back only the rest, add --force' : ''
  return `the replaced data of ${lacking.join(', ')} was moved, wiped or unmounted since${rest}`
}

/** Deletes the replaced data that can no longer come back. */
export function discardUseless(state: DataState, restore: Restore): void {
  const { replaced, lost = [] } = restore.record
  const mayReturn = ({ binding }: Snapshot) => lost.some((each) => each.binding.id === binding.id)
  for (const data of replaced) {
    if (isOnFormerVolumes(state, data) || data.snapshots.some(mayReturn)) continue
    if (describeReplaced(state, data).length === 0) discardReplaced(restore, data)
  }
}

/** The swap that gives volumes the new contents of a restore, and keeps their present contents. */
export function swapOf({ id }: Pick<OpenRestore, 'id'>, data: Data): Swap {
  const { holder, binding } = data
  // A part of a transfer has more fields.
  const plain =
    'storage' in holder
      ? { storage: holder.storage }
      : { service: holder.service, index: holder.index }
  return { holder: plain, binding, take: `${id}-new`, keep: `${id}-replaced` }
}

/** The snapshot that holds room for a revert. An undo writes nothing, so it needs none. */
export function reserveOf({ id, source }: OpenRestore): string | undefined {
  return source === 'replaced' ? undefined : id + reserveSuffix
}

/** The transfers that bring files for the restore `id`, and have not ended. */
export function transfersOf({ transfers }: DataState, id: string | undefined): Transfer[] {
  return [...transfers.values()].filter(
    ({ record }) => restoreIdOf(record) === id && record.phase !== 'ended',
  )
}

/**
 * Makes the data of the open restore final. The data that it has replaced is kept for an undo,
 * unless it has no value.
 * @param discard the caller wants the replaced data deleted
 */
export function commit(state: DataState, restore: Restore, discard: boolean): void {
  const { record } = restore
  const { open } = record
  invariant(open !== undefined && hasSwitched(open), 'a restore commits only after its switch')
  const snapshots = open.swaps.map((swap) => snapshotOf(swap, swap.keep))
  const number = (record.replaced.at(-1)?.number ?? 0) + 1
  const { is_replicated } = open
  const replaced_ms = state.cx.now()
  const titles = snapshots.map(({ holder }) => titleOf(holder))
  const since = record.holders_since_ms ?? {}
  const used_ms = Math.max(
    0,
    ...titles.map((title) => replaced_ms - (since[title] ?? record.since_ms ?? 0)),
  )
  const revived = record.replaced.find((data) => data.number === open.number)
  for (const title of titles) since[title] = replaced_ms - (revived?.used_ms ?? 0)
  record.holders_since_ms = since
  // An undo has turned snapshots into the volumes' contents, so they no longer count as replaced.
  const isTaken = ({ holder, name }: Snapshot) =>
    open.swaps.some((swap) => swap.take === name && isSameHolder(swap.holder, holder))
  record.replaced = record.replaced.map((data) => ({
    ...data,
    snapshots: data.snapshots.filter((each) => !isTaken(each)),
  }))
  const isLoad = open.source === 'dump' || open.source === 'state'
  // Provisional volumes have no value, even if this caller has taken them over from a dead caller.
  const hasNoValue = discard || (isLoad && open.swaps.every((swap) => isOnProvisional(state, swap)))
  if (isLoad) keepProvisional(state, restore, open)
  for (const { holder } of open.swaps) noteRestored(state, holder)
  discardUseless(state, restore)
  if (hasNoValue) record.garbage.push(...snapshots)
  else if (snapshots.length > 0)
    record.replaced.push({ number, replaced_ms, used_ms, is_replicated, snapshots })
  const surplus = surplusOf(record.replaced)
  if (surplus.length > 0) {
    // Data that was replaced soon after its own restore is little more than a copy of a backup.
    const briefest = surplus.reduce((a, b) => (b.used_ms < a.used_ms ? b : a))
    discardReplaced(restore, briefest)
    open.notes.push(
      `the replaced data ${briefest.number} is deleted: only ${replacedDataMax} are kept, and it was in use for the shortest time`,
    )
  }
  end(state, restore, undefined)
  const workload = open.lost && serviceOf(state, record.name)
  // The caller may die before it says so.
  if (workload)
    state.records.whenWritten(restorePrefix + record.name, () =>
      endMarks(state, workload, open.indexes),
    )
}

/**
 * The earlier sets that may go. The limit counts for the volumes of each holder, because instances
 * can be restored one by one.
 */
function surplusOf(all: readonly Replaced[]): Replaced[] {
  const ids = all.flatMap(({ snapshots }) => snapshots.map(({ binding }) => binding.id))
  const hasTooMany = ({ binding }: Snapshot) =>
    ids.filter((id) => id === binding.id).length > replacedDataMax
  return all.slice(0, -1).filter(({ snapshots }) => snapshots.every(hasTooMany))
}

function isOnProvisional(state: DataState, { holder, binding }: Data): boolean {
  const lost = lostDataOf(state, holder)
  return lost !== undefined && lost.binding.id !== binding.id
}

/**
 * Makes the provisional volumes that have got the data final. One write stores this and the commit.
 */
function keepProvisional(state: DataState, restore: Restore, open: OpenRestore): void {
  const isLoaded = ({ holder }: Data) =>
    'storage' in holder || (open.indexes?.includes(holder.index) ?? true)
  const kept = restore.record.lost?.filter(isLoaded) ?? []
  const template = serviceOf(state, restore.record.name)?.templateToLaunch()
  // Storage that this service only reads still waits for the restore of a service that writes to it.
  const written = kept.filter(
    ({ holder }) => 'storage' in holder && template && writesTo(template, holder.storage),
  )
  for (const each of state.restores.values()) {
    const { lost = [] } = each.record
    const ids = (each === restore ? kept : written).map(({ binding }) => binding.id)
    if (!lost.some(({ binding }) => ids.includes(binding.id))) continue
    each.record.lost = lost.filter(({ binding }) => !ids.includes(binding.id))
    if (each !== restore) saveRestore(state, each, [], () => {})
  }
}

/** Ends the open restore, if there is one, and plans the swaps that bring the former data back. */
export function revert(state: DataState, restore: Restore, failure: string): void {
  const { record } = restore
  const { open } = record
  if (open === undefined) return
  for (const transfer of transfersOf(state, open.id)) transfer.cancelled = failure
  // Before the load, the service runs on a copy of its data. That copy stays, because it may have
  // got writes that the original lacks.
  const isCopy = (open.source === 'state' || open.source === 'dump') && !open.is_empty
  const staysOnCopy = isCopy && open.phase === 'switched'
  const { is_replicated } = open
  for (const swap of open.swaps) {
    if (hasSwitched(open) && !staysOnCopy)
      record.reverts.push({ ...swap, take: swap.keep, keep: swap.take, is_replicated })
    if (open.source !== 'replaced')
      record.garbage.push(snapshotOf(swap, staysOnCopy ? swap.keep : swap.take))
  }
  restore.isWaiting = false
  end(state, restore, failure)
}

export function discardReplaced({ record }: Restore, data: Replaced): void {
  record.replaced = record.replaced.filter((each) => each !== data)
  record.garbage.push(...data.snapshots)
}

export function snapshotOf({ holder, binding }: Data, name: string): Snapshot {
  return { holder, binding, name }
}

/** Closes and stores the open restore. Without a failure, it has committed. */
function end(state: DataState, restore: Restore, failure: string | undefined): void {
  const { record } = restore
  const open = record.open as OpenRestore
  const reserve = reserveOf(open)
  if (reserve !== undefined && hasSwitched(open))
    record.garbage.push(...open.swaps.map((swap) => snapshotOf(swap, reserve)))
  record.last = { ...open, swaps: [], failure, ended_ms: state.cx.now(), knows_lost: true }
  record.open = undefined
  const fields = { service: record.name, by: open.by, problem: failure }
  state.cx.log('info', `a restore of data ${failure ? 'is reverted' : 'has ended'}`, fields)
  saveRestore(state, restore, open.swaps, () => admitClients(state, record.name))
}

/** Lets the instances that have loaded the data get traffic. */
export function admitClients(state: DataState, name: string): void {
  const workload = serviceOf(state, name)
  const { open, reverts = [], lost } = state.restores.get(name)?.record ?? {}
  const { members = [] } = workload?.document ?? {}
  const hidden = members.filter(({ restoring, index }) => restoring && !isProvisional(lost, index))
  if (!workload || hidden.length === 0 || (open && hasSwitched(open))) return
  // The instances are about to stop for a revert.
  if (reverts.some((swap) => isCurrent(state, swap))) return
  for (const task of hidden) delete task.restoring
  saveWorkload(state, workload)
}

/** @param changed the data whose tasks must stop, or may start again */
export function saveRestore(
  state: DataState,
  { record }: Restore,
  changed: readonly Data[],
  then: () => void,
): void {
  state.records.put(restorePrefix + record.name, record, () => {
    const holders = changed.map(({ holder }) => holder)
    for (const user of usersOf(state, holders)) markDirty(state, user.record)
    if (changed.length > 0) scheduleEvaluation(state)
    then()
  })
}

/**
 * The restore `id` as its caller sees it. Undefined if it is neither the open restore nor the last.
 */
export function restoreState({ record }: Restore, id: string): WorkRestore | undefined {
  const { open, last, reverts } = record
  const found = [open, last].find((each) => each?.id === id)
  if (found === undefined) return undefined
  const failure = found === last ? last.failure : undefined
  const reverted = reverts.length > 0 ? 'reverting' : 'reverted'
  const phase: WorkRestore['phase'] =
    found === open ? open.phase : failure === undefined ? 'committed' : reverted
  const { in_place, full_disks } = found
  return defined({ id, phase, failure, in_place, full_disks, notes: [...found.notes] })
}
