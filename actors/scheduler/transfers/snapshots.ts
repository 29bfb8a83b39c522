/**
 * Makes the agents follow the record of a service's restores (restore.ts), one step at a time. Each
 * step is in the stored record before an agent hears of it, so a new leader knows what it may have
 * to revert.
 */

import {
  CloseVolumes,
  MakeSnapshots,
  RemoveSnapshots,
  SwapSnapshots,
} from '../../../protocol/agent/volume-copies.ts'
import type { Message, Payload, Reply } from '../../../protocol/schemas/message.ts'
import { restoreLeaseMs } from '../../../protocol/work/index.ts'
import { defined } from '../../../src/base/defined.ts'
import { invariant } from '../../../src/base/invariant.ts'
import type { VolumeBinding } from '../core/groups.ts'
import { type StoredRecord, storedUnder } from '../core/store.ts'
import { idOf } from '../core/survey.ts'
import { bindingOf, tasksOfHolders } from '../data/holders.ts'
import {
  type OpenRestore,
  type Replaced,
  type Restore,
  type RestoreRecord,
  restoreFrom,
  restorePrefix,
  type Snapshot,
  type Swap,
} from '../data/restore.ts'
import {
  describeReplaced,
  hasSwitched,
  isCurrent,
  isOnFormerVolumes,
  lostDataOf,
} from '../data/restores.ts'
import { addRestore, type DataState, removeRestore } from '../data/state.ts'
import { type Data, type Holder, isSameHolder } from '../data/subjects.ts'
import { agentOf, presentOn, volumeIds, volumesOn } from '../data/volumes/on-agents.ts'
import { serviceWorkloads } from '../services/workload.ts'
import { followProvisional, resumeProvisional } from './provisional.ts'
import {
  admitClients,
  commit,
  discardUseless,
  reserveOf,
  revert,
  saveRestore,
  snapshotOf,
  swapOf,
  transfersOf,
} from './restore.ts'
import { CannotKeep, dataToKeep, requireOtherVolumes, requireUndisturbed } from './restore-scope.ts'
import { noteFullDisks, SILENCE_MS, watchRoom } from './room.ts'
import {
  listAgents,
  pause,
  request,
  runSteps,
  type Steps,
  TransferFailure,
  tasksToAwait,
  waitFor,
} from './steps.ts'
import { forgetFailures, PAUSE_MS } from './switch.ts'

/** Between attempts to reach an agent that is away. */
const REVERT_AGAIN_MS = 2000
const COLLECT_AGAIN_MS = 60_000
/** The outcome stays this long, for a caller that has missed it. */
const KEEP_MS = 120_000
const ABANDONED_MAX = 100

/** Call this when the services are loaded, and before their first evaluation. */
export function resumeRestores(state: DataState, loaded: readonly StoredRecord[]): void {
  for (const [, stored] of storedUnder<RestoreRecord>(loaded, restorePrefix)) {
    const record = { ...stored, restored_ms: state.restoredMs }
    const restore = restoreFrom(record, state.cx.monotonic())
    addRestore(state, restore)
    resumeProvisional(state, restore, stored.restored_ms !== state.restoredMs)
    if (stored.restored_ms !== state.restoredMs) {
      // The record comes from a backup, so nobody knows how its restore has ended. The old and the new
      // contents both stay where they are.
      Object.assign(record, { reverts: [], abandoned: [], garbage: [] })
      if (record.open && hasSwitched(record.open)) commit(state, restore, false)
      record.open = undefined
    } else if (record.open?.phase === 'checking' || record.open?.phase === 'switching')
      revert(state, restore, 'another scheduler has taken over')
    follow(state, restore)
  }
  for (const { document } of serviceWorkloads(state)) admitClients(state, document.name)
}

/** Call this after each change of the record. */
export function follow(state: DataState, restore: Restore): void {
  if (restore.isActive) return
  restore.isActive = true
  runSteps(run(state, restore))
}

/**
 * Volumes that were lost in the middle of a restore get their former contents before a task has them.
 * Call this in the turn in which their holder gets them back.
 */
export function resumeReverts(state: DataState, { id }: VolumeBinding): void {
  for (const restore of state.restores.values()) {
    const { record } = restore
    const own = record.abandoned?.filter(({ binding }) => binding.id === id) ?? []
    if (own.length === 0) continue
    record.abandoned = (record.abandoned ?? []).filter((swap) => !own.includes(swap))
    record.reverts.push(...own)
    follow(state, restore)
  }
}

/**
 * The loop of one service, which runs until its record has no work left: no open restore, no
 * provisional volumes, no revert and no garbage.
 */
function* run(state: DataState, restore: Restore): Steps {
  const { cx } = state
  const { record } = restore
  if (record.open === undefined) discardUseless(state, restore)
  // This fails if another leader has written since.
  yield* save(state, restore)
  const left = () => record.reverts.length + record.garbage.length
  let known = 0
  let sinceMs = 0
  let dueMs = 0
  for (; record.open || record.lost?.length || left() > 0; yield* pause(cx, PAUSE_MS)) {
    expire(state, restore)
    if (record.lost?.length) yield* followProvisional(state, restore)
    const { open } = record
    if (open?.phase === 'checking') yield* switchOrRevert(state, restore, open)
    if (open?.phase === 'switched' || open?.phase === 'loading')
      yield* watchRoom(state, restore, open)
    if (left() !== known) sinceMs = cx.monotonic()
    else if (cx.monotonic() < dueMs) continue
    yield* revertSwaps(state, restore)
    yield* collect(state, restore)
    // An agent may be away for days, so the attempts become rarer.
    known = left()
    const mostMs = record.reverts.length > 0 ? REVERT_AGAIN_MS : COLLECT_AGAIN_MS
    dueMs = cx.monotonic() + Math.min(mostMs, (cx.monotonic() - sinceMs) / 10)
  }
  restore.isActive = false
  cx.after(`forget ${restorePrefix}${record.name}`, KEEP_MS, () => runSteps(forget(state, restore)))
}

/** Forgets the replaced data whose volumes are deleted, and the whole record if nothing else is left. */
function* forget(state: DataState, restore: Restore): Steps {
  const { record } = restore
  const isFormer = (data: Replaced) => isOnFormerVolumes(state, data)
  const agents = record.replaced.some(isFormer) ? yield* listAgents(state) : undefined
  if (restore.isActive || state.restores.get(record.name) !== restore) return
  const isDeleted = ({ binding }: Snapshot) => {
    const agent = agents?.ok ? agentOf(agents.value, binding) : undefined
    return agent !== undefined && volumesOn(agent, binding).size === 0
  }
  const count = record.replaced.length
  record.replaced = record.replaced.filter(
    (data) => !(isFormer(data) && data.snapshots.every(isDeleted)),
  )
  const mayReturn = (data: Replaced) => isFormer(data) || describeReplaced(state, data).length > 0
  if (!record.lost?.length && !record.abandoned?.length && !record.replaced.some(mayReturn))
    removeRestore(state, record.name)
  else if (record.replaced.length < count) yield* save(state, restore)
}

function save(state: DataState, restore: Restore, changed: readonly Data[] = []): Steps {
  return waitFor((resume) => saveRestore(state, restore, changed, resume))
}

/** Reverts the open restore if its caller has been silent for the whole lease. */
function expire(state: DataState, restore: Restore): void {
  if (state.cx.monotonic() - restore.heardMs > restoreLeaseMs)
    revert(state, restore, 'the command has not answered')
}

function* switchOrRevert(state: DataState, restore: Restore, open: OpenRestore): Steps {
  try {
    yield* new Switch(state, restore, open).run()
  } catch (error) {
    if (!(error instanceof TransferFailure)) throw error
    if (restore.record.open === open) revert(state, restore, error.message)
  }
}

/**
 * Takes a restore from `checking` to `switched`: checks that all agents are ready, stops the
 * instances, and swaps the contents of all their volumes.
 */
class Switch {
  readonly #state: DataState
  readonly #restore: Restore
  readonly #open: OpenRestore

  constructor(state: DataState, restore: Restore, open: OpenRestore) {
    this.#state = state
    this.#restore = restore
    this.#open = open
  }

  /** @throws TransferFailure */
  *run(): Steps {
    const state = this.#state
    const restore = this.#restore
    const open = this.#open
    const loads = open.source === 'dump' || open.source === 'state'
    if (open.refusal !== undefined) throw new TransferFailure(open.refusal)
    // A transfer that has opened this restore waits for its end.
    while (transfersOf(state, open.id).some(({ record }) => record.id !== open.id))
      yield* this.#pause()
    if (loads) requireOtherVolumes(state, restore.record.name, open)
    if (loads) yield* this.#orInPlace(this.#plan())
    if (open.source === 'replaced') requireUndisturbed(state, holdersOf(open), open)
    // No instance stops unless all agents answer.
    for (const { take: name, ...data } of loads ? [] : open.swaps)
      yield* this.#call(data, MakeSnapshots, { name, of: 'written', check: true })
    this.#check()
    open.phase = 'switching'
    yield* save(state, restore, open.swaps)
    while (tasksToAwait(state, holdersOf(open)).length > 0) yield* this.#pause()
    if (loads) yield* this.#orInPlace(this.#makeSnapshots(false))
    for (const { take, keep, ...data } of open.swaps) {
      // A leader that has lost its place must not undo its successor's revert.
      yield* save(state, restore)
      yield* this.#call(data, SwapSnapshots, defined({ take, keep, reserve: reserveOf(open) }))
      yield* forgetFailures(state, data)
    }
    this.#check()
    open.phase = 'switched'
    yield* save(state, restore, open.swaps)
  }

  /** Chooses the data to set aside, and asks its agents whether they can. */
  *#plan(): Steps {
    const state = this.#state
    const open = this.#open
    const all = yield* dataToKeep(state, this.#restore.record.name, open)
    this.#check()
    open.swaps = all.map((data) => swapOf(open, data))
    yield* this.#makeSnapshots(true)
  }

  /**
   * Makes the contents into which the caller will load: a copy of the present data, or empty.
   * @param check the agents only say whether they could
   */
  *#makeSnapshots(check: boolean): Steps {
    const of = this.#open.is_empty ? 'nothing' : 'present'
    for (const { take: name, ...data } of this.#open.swaps) {
      const { obstacle } = yield* this.#call(data, MakeSnapshots, { name, of, check })
      if (obstacle !== undefined) throw new CannotKeep(`on ${data.binding.host}, ${obstacle}`)
    }
  }

  /** If the present data cannot be kept, the caller loads the new data over it. */
  *#orInPlace(steps: Steps): Steps {
    const restore = this.#restore
    const open = this.#open
    try {
      yield* steps
    } catch (error) {
      if (!(error instanceof CannotKeep)) throw error
      this.#check()
      const need = open.source === 'state' ? 'its state needs' : 'it asks for'
      if (open.is_empty) throw new TransferFailure(`${need} empty storage, but ${error.message}`)
      const { swaps } = open
      restore.record.garbage.push(...swaps.map((swap) => snapshotOf(swap, swap.take)))
      Object.assign(open, { swaps: [], in_place: true })
      open.notes.push(`warning: it is restored in place, with no way back: ${error.message}`)
      yield* save(this.#state, restore, swaps)
    }
  }

  *#pause(): Steps {
    yield* pause(this.#state.cx, PAUSE_MS)
    this.#check()
  }

  #check(): void {
    expire(this.#state, this.#restore)
    if (this.#restore.record.open !== this.#open) throw new TransferFailure('it was cancelled')
    if (!this.#open.swaps.every((swap) => isCurrent(this.#state, swap)))
      throw new TransferFailure('the service has got other volumes in the meantime')
  }

  /** Repeats a call until the agent has carried it out. */
  *#call<M extends typeof MakeSnapshots | typeof SwapSnapshots>(
    { holder, binding }: Data,
    message: M,
    fields: Omit<Payload<M>, 'type' | 'id' | 'volumes'>,
  ): Steps<Reply<M>> {
    const { cx } = this.#state
    const payload = { id: copyIdOf(this.#open.id), volumes: volumeIds(binding), ...fields }
    this.#check()
    for (let heardMs = cx.monotonic(); ; yield* this.#pause()) {
      const { agent_id: agent, host } = bindingOf(this.#state, holder) ?? binding
      const outcome = yield* request(cx, { agent }, message, payload as Omit<Payload<M>, 'type'>)
      if (outcome.ok) {
        if (!(outcome.value as { busy?: boolean }).busy) return outcome.value as Reply<M>
        heardMs = cx.monotonic()
      } else if (!['TIMEOUT', 'NO_RESPONDERS'].includes(outcome.error.code))
        throw new TransferFailure(`${host}: ${outcome.error.message}`)
      else if (cx.monotonic() - heardMs > SILENCE_MS)
        throw new TransferFailure(`${host} does not answer`)
    }
  }
}

function holdersOf({ swaps }: OpenRestore): Holder[] {
  return swaps.map(({ holder }) => holder)
}

/**
 * The id of the restore to which a snapshot belongs. Calls about the snapshot carry this id,
 * because an agent carries out the calls with one id in order.
 */
function copyIdOf(name: string): string {
  return name.replace(/-(?:new|replaced|reserve)$/, '')
}

/**
 * Tries each pending revert once. A revert waits while a task uses its volumes, and for a
 * replicated state while any replica runs.
 */
function* revertSwaps(state: DataState, restore: Restore): Steps {
  const { record } = restore
  const all = [...record.reverts]
  const isRunning = (swaps: readonly Swap[]) =>
    tasksOfHolders(
      state,
      swaps.flatMap((swap) => (isCurrent(state, swap) ? swap.holder : [])),
    ).length > 0
  let away = 0
  for (const swap of all) {
    const { take, keep, is_replicated } = swap
    // The revert must be stored first, or the next leader would not know of half-reverted volumes.
    yield* waitFor((resume) => state.records.whenWritten(restorePrefix + record.name, resume))
    const outcome = yield* attempt(state, swap, function* (agent, volumes) {
      if (isRunning(is_replicated ? all : [swap])) return false
      // This ends a copy that may still run, and waits for a swap in the other direction.
      const id = copyIdOf(take)
      if (!(yield* succeeds(state, agent, CloseVolumes, { id }))) return false
      // The load may have failed before anybody saw why.
      const { last } = record
      if (last?.id === id && reserveOf(last)) yield* noteFullDisks(state, last, [swap])
      return yield* succeeds(state, agent, SwapSnapshots, {
        id,
        volumes,
        take,
        keep,
        if_exists: true,
      })
    })
    if (outcome === 'away') away++
    if (outcome !== 'done') continue
    if (!isCurrent(state, swap))
      record.abandoned = [...(record.abandoned ?? []), swap].slice(-ABANDONED_MAX)
    yield* forgetFailures(state, swap)
    record.reverts = record.reverts.filter((each) => each !== swap)
    yield* save(state, restore, [swap])
    admitClients(state, record.name)
  }
  restore.isWaiting = away > 0 && away === record.reverts.length
}

/** Tries once to delete each snapshot in `garbage` that no revert or transfer is waiting for. */
function* collect(state: DataState, restore: Restore): Steps {
  const { record } = restore
  for (const snapshot of [...record.garbage]) {
    const { holder, name } = snapshot
    const id = copyIdOf(name)
    const isReverting = record.reverts.some((swap) => isSameHolder(swap.holder, holder))
    if (isReverting || transfersOf(state, id).length > 0) continue
    yield* waitFor((resume) => state.records.whenWritten(restorePrefix + record.name, resume))
    const outcome = yield* attempt(state, snapshot, function* (agent, volumes) {
      // The copy that makes the snapshot must end first.
      if (!(yield* succeeds(state, agent, CloseVolumes, { id }))) return false
      invariant(!isNeeded(record, snapshot), 'nothing needs a snapshot that is deleted')
      // A large tree takes long, and the calls of an open restore must not wait for it.
      const own = `${id}-removal`
      return (
        (yield* succeeds(state, agent, RemoveSnapshots, { id: own, volumes, name })) &&
        (yield* succeeds(state, agent, CloseVolumes, { id: own }))
      )
    })
    if (outcome !== 'done') continue
    record.garbage = record.garbage.filter((each) => each !== snapshot)
    yield* save(state, restore)
  }
}

function isNeeded({ open, reverts, replaced }: RestoreRecord, { holder, name }: Snapshot): boolean {
  const isOwn = (data: Data) => isSameHolder(data.holder, holder)
  const swaps = [...(open?.swaps ?? []), ...reverts].filter(isOwn)
  const kept = replaced.flatMap(({ snapshots }) => snapshots).filter(isOwn)
  return (
    swaps.some(({ take, keep }) => take === name || keep === name) ||
    kept.some((each) => each.name === name)
  )
}

/**
 * Calls `act` with the agent and the remaining volumes of some data. Returns `done` if it has
 * succeeded or the holder has given those volumes up, `away` if their agent is missing, and
 * otherwise `again`.
 */
function* attempt(
  state: DataState,
  data: Data,
  act: (agent: string, volumes: Record<string, string>) => Steps<boolean>,
): Steps<'done' | 'again' | 'away'> {
  if (!isCurrent(state, data))
    return lostDataOf(state, data.holder)?.binding.id === data.binding.id ? 'away' : 'done'
  const agents = yield* listAgents(state)
  if (!agents.ok) return 'again'
  const found = agentOf(agents.value, data.binding)
  if (found === undefined) return 'away'
  const volumes = volumeIds(presentOn(found, data.binding))
  return (yield* act(idOf(found), volumes)) ? 'done' : 'again'
}

function* succeeds<M extends Message>(
  { cx }: DataState,
  agent: string,
  message: M,
  payload: Omit<Payload<M>, 'type'>,
): Steps<boolean> {
  const outcome = yield* request(cx, { agent }, message, payload)
  return outcome.ok && !(outcome.value as { busy?: boolean }).busy
}
