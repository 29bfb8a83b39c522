/**
 * Only a running instance can load a dump or a state, so an instance whose data is lost first needs
 * empty volumes. These volumes are provisional: the record of the restores keeps the lost binding
 * until a restore commits. If the caller gives up or dies first, or the lost volumes come back, the
 * holder gets its lost binding again.
 *
 * Example: host a is lost, and `db 0` starts on empty volumes on b. Host a returns before the load
 * has committed. The task on b stops, `db 0` is bound to a again, and the volumes on b are deleted.
 */
import type { Failure } from '../../../protocol/errors.ts'
import { restoreLeaseMs } from '../../../protocol/work/index.ts'
import type { VolumeBinding } from '../core/groups.ts'
import { conflict, notFound } from '../core/reasons.ts'
import { rolesOfName } from '../core/roles.ts'
import { afterEach } from '../core/state.ts'
import { bindingOf, dropBinding, setBinding, tasksOfHolders, usersOf } from '../data/holders.ts'
import { holdersOfTask } from '../data/mounts.ts'
import type { LostData, Restore } from '../data/restore.ts'
import { lostDataOf } from '../data/restores.ts'
import { setRetainedVolumes } from '../data/retained.ts'
import { addRestore, addTransfer, type DataState } from '../data/state.ts'
import { type Data, type Holder, includesHolder, titleOf } from '../data/subjects.ts'
import { isUnderWay, type TransferRecord, transfersWith } from '../data/transfer.ts'
import { volumesOn } from '../data/volumes/on-agents.ts'
import { serviceOf } from '../services/workload.ts'
import { cleanUp } from './cleanup.ts'
import { admitClients, restoreOf, revert, saveRestore } from './restore.ts'
import { listAgents, runSteps, type Steps, saveRecord, waitFor } from './steps.ts'

/** The time between two searches for the lost volumes. */
const LOOK_MS = 2000

/** Calls `then` when the holders of the `lost` bindings may start on empty volumes. */
export function startProvisional(
  state: DataState,
  request: { readonly name: string; readonly lost: readonly string[]; readonly force?: boolean },
  then: (restore: Restore) => void,
): Failure | undefined {
  const { name, force: is_forced = false } = request
  const workload = serviceOf(state, name)
  if (workload === undefined) return notFound('service', name)
  const restore = restoreOf(state, name)
  const { record } = restore
  const indexes = Object.keys(workload.document.homes ?? {}).map(Number)
  const holders = [
    ...indexes.map((index) => ({ service: name, index })),
    ...holdersOfTask(name, workload.templateToLaunch(), 0).filter((each) => 'storage' in each),
  ]
  const all = holders.flatMap((holder) => {
    const binding = lostDataOf(state, holder)?.binding ?? bindingOf(state, holder)
    return binding !== undefined && request.lost.includes(binding.id) ? { holder, binding } : []
  })
  const isBound = ({ holder, binding }: Data) => bindingOf(state, holder)?.id === binding.id
  for (const data of all) {
    const problem = lostDataOf(state, data.holder)?.failure
      ? `an earlier restore of ${name} is being reverted`
      : isBound(data) && obstacleOf(state, data.holder)
    if (problem) return conflict(problem)
  }
  const since_ms = state.cx.now()
  const others = record.lost?.filter(
    ({ binding }) => !all.some((each) => each.binding.id === binding.id),
  )
  // A binding that no task has used has no data to come back to.
  const kept = all.filter(({ binding }) => binding.used)
  record.lost = [...(others ?? []), ...kept.map((data) => ({ ...data, since_ms, is_forced }))]
  for (const id of request.lost) restore.returned.delete(id)
  restore.keptMs = state.cx.monotonic()
  addRestore(state, restore)
  saveRestore(state, restore, [], () => {
    // The lost volumes may have come back during the write.
    const isKept = ({ binding }: Data) =>
      !binding.used || record.lost?.some((each) => each.binding.id === binding.id && !each.failure)
    const due = all.filter(
      (data) => isBound(data) && isKept(data) && !obstacleOf(state, data.holder),
    )
    const drop = ({ holder }: Data, done: () => void) => dropBinding(state, holder, done)
    afterEach(due, drop, () =>
      saveRestore(state, restore, due, () => {
        // The instances have declined the offers of all other agents.
        if (due.length > 0) state.driver.revive([rolesOfName(state.roles, name).storage])
        then(restore)
      }),
    )
  })
  return undefined
}

/** Why the holder cannot give up its binding now, or undefined. */
function obstacleOf(state: DataState, holder: Holder): string | undefined {
  const [task] = tasksOfHolders(state, [holder])
  if (task !== undefined) return `the task ${task.task_id} still has the data of ${titleOf(holder)}`
  const isCopied = transfersWith(state.transfers, [holder]).some(isUnderWay)
  return isCopied ? `the data of ${titleOf(holder)} is being copied` : undefined
}

/** Begins to give holders their lost bindings back. */
export function revertProvisional(
  state: DataState,
  restore: Restore,
  isMeant: (data: LostData) => boolean,
  failure: string,
): void {
  const { record } = restore
  const meant = (record.lost ?? []).filter((data) => data.failure === undefined && isMeant(data))
  if (meant.length === 0) return
  for (const data of meant) {
    const isShared = [...state.restores.values()].some(
      (other) =>
        other !== restore && other.record.lost?.some((each) => each.binding.id === data.binding.id),
    )
    // The restore of another service that mounts this storage still needs it.
    if (isShared) record.lost = (record.lost ?? []).filter((each) => each !== data)
    else {
      data.failure = failure
      for (const user of usersOf(state, [data.holder])) revertOpen(state, user.document.name, data)
    }
  }
  saveRestore(state, restore, meant, () => {})
}

/** Reverts the service's open restore, if that restore loads data into this holder. */
function revertOpen(state: DataState, service: string, { holder, failure = '' }: LostData): void {
  const restore = state.restores.get(service)
  const { indexes } = restore?.record.open ?? {}
  if (restore && ('storage' in holder || (indexes?.includes(holder.index) ?? true)))
    revert(state, restore, failure)
}

/**
 * Forgets the lost bindings that must no longer come back. A new leader calls this before its first
 * evaluation.
 */
export function resumeProvisional(state: DataState, restore: Restore, isFromBackup: boolean): void {
  const { record } = restore
  const { last, lost } = record
  if (lost === undefined) return
  // In these cases a restore may have committed, so the provisional volumes may have the only data.
  const mayBeFinal = ({ since_ms }: LostData) =>
    isFromBackup || (last !== undefined && !last.knows_lost && last.ended_ms >= since_ms)
  record.lost = lost.filter((data) => !(mayBeFinal(data) && bindingOf(state, data.holder)))
}

/**
 * Reverts the provisional volumes if the caller is silent or the lost volumes are back, and carries
 * such reverts out. The loop in snapshots.ts calls this in each round.
 */
export function* followProvisional(state: DataState, restore: Restore): Steps {
  const { cx } = state
  const { record } = restore
  const active = () => (record.lost ?? []).filter(({ failure }) => failure === undefined)
  if (cx.monotonic() - Math.max(restore.keptMs, restore.heardMs) > restoreLeaseMs)
    revertProvisional(state, restore, () => true, 'the command has not answered')
  const isDue = cx.monotonic() - (restore.lookedMs ?? Number.NEGATIVE_INFINITY) >= LOOK_MS
  if (isDue && active().some(({ is_forced }) => !is_forced)) {
    restore.lookedMs = cx.monotonic()
    const agents = yield* listAgents(state)
    for (const data of agents.ok ? active().filter(({ is_forced }) => !is_forced) : []) {
      const agent = agents.ok && agents.value.find((each) => volumesOn(each, data.binding).size > 0)
      if (!agent) continue
      const failure = `its data on ${agent.agent_info.hostname} has come back`
      for (const each of state.restores.values())
        revertProvisional(state, each, ({ binding }) => binding.id === data.binding.id, failure)
    }
  }
  for (const data of (record.lost ?? []).filter(({ failure }) => failure !== undefined))
    yield* giveBack(state, restore, data)
}

/**
 * Binds the holder to its lost volumes again, and deletes the provisional volumes. Does nothing
 * while a task still uses those.
 */
function* giveBack(state: DataState, restore: Restore, data: LostData): Steps {
  const { record } = restore
  const { holder, binding, failure = '' } = data
  const isDue = () => record.lost?.includes(data) && tasksOfHolders(state, [holder]).length === 0
  if (!isDue()) return
  // A leader that has lost its place must not undo its successor's commit.
  yield* waitFor((resume) => saveRestore(state, restore, [], resume))
  if (!isDue()) return
  const present = bindingOf(state, holder)
  if (present?.id !== binding.id) {
    const leftover = present && addTransfer(state, removalOf(state, holder, present), 0)
    // The deletion is stored first, so that the next leader completes it. A cleanup never deletes
    // volumes that are bound.
    if (leftover !== undefined) yield* saveRecord(state, leftover)
    if (isDue())
      yield* waitFor((resume) =>
        'service' in holder && serviceOf(state, holder.service) === undefined
          ? setRetainedVolumes(state, holder, binding, resume)
          : setBinding(state, holder, binding, resume),
      )
    if (leftover !== undefined) runSteps(cleanUp(state, leftover))
  }
  record.lost = (record.lost ?? []).filter((each) => each !== data)
  restore.returned.set(binding.id, failure)
  state.cx.log('info', `${titleOf(holder)} has its former volumes again`, { problem: failure })
  yield* waitFor((resume) => saveRestore(state, restore, [data], resume))
  admitClients(state, record.name)
}

/**
 * Deletes the provisional volumes of these holders, for a wipe that has named their lost volumes.
 * Call it just before the holders lose their bindings.
 */
export function deleteProvisional(state: DataState, holders: readonly Holder[]): void {
  for (const holder of holders) {
    const lost = lostDataOf(state, holder)
    const present = bindingOf(state, holder)
    if (lost === undefined || present === undefined || present.id === lost.binding.id) continue
    runSteps(cleanUp(state, addTransfer(state, removalOf(state, holder, present), 0)))
  }
}

/** The record of a failed transfer to `target`, whose cleanup deletes those volumes. */
function removalOf(state: DataState, holder: Holder, target: VolumeBinding): TransferRecord {
  const subject =
    'storage' in holder
      ? { service: '', index: 0, of_storage: true, others: [{ ...holder, target }] }
      : { ...holder, target }
  const times = { started_ms: state.cx.now(), restored_ms: state.restoredMs }
  return {
    id: state.cx.newId(),
    kind: 'restore',
    phase: 'cleaning',
    notes: [],
    ...subject,
    ...times,
  }
}

/** An operator has chosen the data of these holders, so they do not get their lost bindings back. */
export function endProvisional(
  state: DataState,
  holders: readonly Holder[],
  then: () => void,
): void {
  const isMeant = ({ holder }: Data) => includesHolder(holders, holder)
  const end = (restore: Restore, done: () => void) => {
    const { record } = restore
    const ended = record.lost?.filter(isMeant) ?? []
    if (ended.length === 0) return done()
    record.lost = (record.lost ?? []).filter((data) => !ended.includes(data))
    saveRestore(state, restore, ended, () => {
      admitClients(state, record.name)
      done()
    })
  }
  afterEach(state.restores.values(), end, then)
}
