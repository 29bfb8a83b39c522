/**
 * Carries out a transfer. A save or a move copies the data while the instance runs. Then the
 * instance stops, and only the changes follow. The holder's record gets the new volumes only when
 * they are complete and verified.
 *
 *     save      preparing → copying → stopping → finishing              the caller gets the pieces
 *     move      preparing → copying → stopping → finishing → switching
 *     restore   preparing → copying → stopping → switching              the caller sends the pieces
 *
 * A restore deletes no data. It sets the present contents aside (restore.ts), or leaves the former
 * volumes on their host.
 *
 * Example: a database of 100 GB moves. The first pass copies 100 GB, and the second the 2 GB that
 * have changed meanwhile. The database is down only for the final pass, which copies the last 50
 * MB.
 *
 * A failure throws `TransferFailure`. lifecycle.ts then lets the instance run again, and cleanup.ts
 * deletes the new volumes.
 */

import {
  type CopiedPiece,
  CopyVolumes,
  MakeSnapshots,
  OpenVolumes,
  RemoveSnapshots,
  SwapSnapshots,
  SwitchVolumes,
} from '../../../protocol/agent/volume-copies.ts'
import type { Message, Payload, Reply } from '../../../protocol/schemas/message.ts'
import { transferLeaseMs } from '../../../protocol/work/index.ts'
import { counted } from '../../../src/base/counted.ts'
import { invariant } from '../../../src/base/invariant.ts'
import type { VolumeBinding } from '../core/groups.ts'
import type { TransferClaim } from '../data/admit.ts'
import { transferClaims } from '../data/claims.ts'
import { bindingOf, setBinding, tasksOfHolders } from '../data/holders.ts'
import {
  type OpenRestore,
  type Restore,
  restorePrefix,
  type Snapshot,
  type Swap,
} from '../data/restore.ts'
import type { DataState } from '../data/state.ts'
import { type Holder, type Host, holderText, includesHolder, nameOf } from '../data/subjects.ts'
import {
  isInPlace,
  partsOf,
  restoreIdOf,
  restoreNameFor,
  subjectOf,
  type Transfer,
} from '../data/transfer.ts'
import { volumeIds } from '../data/volumes/on-agents.ts'
import { noteLeft } from '../data/volumes/unused.ts'
import { type ServiceWorkload, serviceOf } from '../services/workload.ts'
import { fileUsersOf } from './file-users.ts'
import { holdersFor } from './parts.ts'
import { type Order, partsWithStorage, prepare } from './prepare.ts'
import { restoreState, saveRestore, startRestore, swapOf } from './restore.ts'
import { follow, resumeReverts } from './snapshots.ts'
import { agentsNow, findSource, findUnrecorded } from './sources.ts'
import {
  enter,
  notify,
  onChange,
  pause,
  request,
  type Steps,
  saveRecord,
  setHeld,
  TransferFailure,
  tasksToAwait,
  waitFor,
} from './steps.ts'
import {
  bindTargets,
  KEEP_OPEN_MS,
  PAUSE_MS,
  type Side,
  sideOf,
  sourcesByAgent,
  switchInPlace,
} from './switch.ts'

/** An agent that is silent for this long ends the transfer. */
const SILENCE_MS = 15_000
/** The second pass catches up with what was written during the first, which may take hours. */
const LIVE_PASSES = 2

type Pass = NonNullable<Payload<typeof CopyVolumes>['pass']>

/** A side that its agent has opened for this transfer. */
interface OpenSide extends Side {
  /** The number of the next call, by which the agent recognises a repetition. */
  piece: number
  /** When the agent last answered (monotonic). Infinity during a call. */
  calledMs: number
}

export class Copy {
  readonly #state: DataState
  readonly #transfer: Transfer
  /** Undefined if the subject is named storage, or its service was removed before. */
  readonly #workload: ServiceWorkload | undefined
  readonly #order: Order
  /** The id of each part's binding at the start. The transfer fails if a binding changes. */
  readonly #homes: ReadonlyMap<Holder, string | undefined>
  readonly #sides: OpenSide[] = []

  constructor(
    state: DataState,
    transfer: Transfer,
    workload: ServiceWorkload | undefined,
    order: Order,
  ) {
    this.#state = state
    this.#transfer = transfer
    this.#workload = workload
    this.#order = order
    this.#homes = new Map(
      partsOf(transfer.record).map((part) => [part, bindingOf(state, part)?.id]),
    )
  }

  /** @throws TransferFailure */
  *run(): Steps {
    const state = this.#state
    const transfer = this.#transfer
    const { record } = transfer
    if (record.kind === 'adopt') return yield* this.#adopt()
    if (this.#order.chown !== undefined) return yield* this.#chown(this.#order.chown)
    // An instance without data must wait, or it could start on empty volumes and make them its own.
    const isNew = partsWithStorage(state, record).some((part) => !bindingOf(state, part)?.used)
    if (record.kind === 'restore' && isNew) setHeld(state, transfer, true)
    if (!(yield* prepare(state, transfer, this.#order))) return
    const reader = record.kind === 'restore' ? undefined : yield* this.#open('read')
    const writer = yield* this.#open('write')
    enter(transfer, 'copying')
    if (reader !== undefined && this.#order.kind === 'save_running')
      yield* this.#pass(reader, writer, 'only')
    else if (reader !== undefined) {
      for (let pass = 0; pass < LIVE_PASSES && this.#isRunning(); pass++)
        yield* this.#pass(reader, writer, 'live')
      yield* this.#stop()
      enter(transfer, 'finishing')
      yield* this.#pass(reader, writer, 'final')
    } else if (writer !== undefined) {
      yield* this.#receive(writer)
      if (record.restore !== undefined && (yield* this.#setAside(writer))) return
      yield* this.#stop()
      const hasData = partsOf(record).some(({ source }) => source?.used)
      if (isInPlace(record) && hasData) return yield* this.#replace(writer)
    }
    if (writer !== undefined) yield* this.#switch(writer)
  }

  /**
   * Binds the subject to volumes that an agent already has. The transfer's record names no source
   * and no target, so the cleanup deletes nothing.
   */
  *#adopt(): Steps {
    const state = this.#state
    const transfer = this.#transfer
    const subject = subjectOf(transfer.record)
    const own = bindingOf(state, subject)
    // Adopting the subject's present volumes only confirms them, so no task needs to stop.
    if (own && Object.values(volumeIds(own)).includes(this.#order.volume ?? '')) return
    const found = yield* findUnrecorded(state, subject, this.#order.volume)
    yield* this.#stop()
    const former = bindingOf(state, subject)
    state.doubts?.settle([former])
    if (former !== undefined) noteLeft(state, { holder: subject, binding: former })
    if (former?.used)
      transfer.record.notes.push(
        `nothing was deleted: if ${former.host} has its former volumes, "meseta volume ls" shows them`,
      )
    yield* waitFor((resume) => {
      setBinding(state, subject, found, resume)
      resumeReverts(state, found)
    })
  }

  /** Gives the files to another user. No task stops until every agent has found that user. */
  *#chown({ user, others }: NonNullable<Order['chown']>): Steps {
    const state = this.#state
    const transfer = this.#transfer
    const { record } = transfer
    const agents = yield* agentsNow(state)
    for (const part of partsOf(record).filter((each) => bindingOf(state, each)?.used)) {
      const source = yield* findSource(state, record, part, agents)
      if (source !== undefined) part.source = source
    }
    yield* saveRecord(state, transfer)
    const users = others.map((name) => ({ name: name || state.defaultUser, has_image: false }))
    for (const side of sourcesByAgent(record))
      yield* this.#openSide(side, { mode: 'chown', user, users, trusted: true })
    yield* this.#stop()
    enter(transfer, 'finishing')
    for (const side of this.#sides)
      while (!(yield* this.#step(side, { pass: 'final' })).last) yield* this.#keepOpen()
    // The caller now gives the documents their new user.
    enter(transfer, 'switching')
    yield* this.#until(() => transfer.data !== undefined)
  }

  #isRunning(): boolean {
    return tasksOfHolders(this.#state, partsOf(this.#transfer.record)).length > 0
  }

  /**
   * Runs before each call to an agent and during each wait, because other turns of the scheduler
   * may have changed anything since the last step.
   * @throws TransferFailure if the transfer must not go on
   */
  #check(): void {
    const state = this.#state
    const { record, cancelled, heardMs } = this.#transfer
    if (cancelled !== undefined) throw new TransferFailure(cancelled, 'CANCELLED')
    if (serviceOf(state, record.service) !== this.#workload)
      throw new TransferFailure(`the service was ${this.#workload ? 'removed' : 'applied again'}`)
    for (const [holder, id] of this.#homes) {
      const isOther = 'service' in holder && holder.service !== record.service
      if (isOther && serviceOf(state, holder.service) === undefined)
        throw new TransferFailure(`the service ${holder.service} was removed`)
      if (bindingOf(state, holder)?.id !== id)
        throw new TransferFailure('the instance has got other volumes in the meantime')
    }
    if (record.restore !== undefined) this.#requireStillLost()
    if (record.kind !== 'move' && state.cx.monotonic() - heardMs > transferLeaseMs)
      throw new TransferFailure('the command has not answered', 'TIMEOUT')
  }

  /** Ends a restore whose lost data has come back, because that data is newer than the backup. */
  #requireStillLost(): void {
    const state = this.#state
    const { record } = this.#transfer
    const { lost = [] } = state.restores.get(record.service)?.record.open ?? {}
    for (const part of partsOf(record)) {
      const binding = bindingOf(state, part)
      if (binding === undefined || !lost.includes(binding.id)) continue
      const runs = tasksOfHolders(state, [part]).some((task) => task.state === 'running')
      if (runs || Object.keys(part.source?.volumes ?? {}).length > 0)
        throw new TransferFailure(`its data on ${binding.host} has come back`)
    }
  }

  /** Repeats a call until the agent has carried it out. */
  *#call<M extends Message>(
    { agent_id: agent, host }: Host,
    message: M,
    payload: Omit<Payload<M>, 'type'>,
  ): Steps<Reply<M>> {
    const { cx } = this.#state
    for (let heardMs = cx.monotonic(); ; yield* pause(cx, PAUSE_MS)) {
      this.#check()
      const outcome = yield* request(cx, { agent }, message, payload)
      if (outcome.ok) {
        if (!(outcome.value as CopiedPiece).busy) return outcome.value
        heardMs = cx.monotonic()
        yield* this.#keepOpen(agent)
        continue
      }
      const { code, message: problem } = outcome.error
      // A new volume is known to the master before it is to its agent.
      if (!['TIMEOUT', 'NO_RESPONDERS', 'NOT_FOUND'].includes(code))
        throw new TransferFailure(`${host}: ${problem}`)
      if (cx.monotonic() - heardMs < SILENCE_MS) continue
      throw new TransferFailure(code === 'NOT_FOUND' ? problem : `${host} does not answer`)
    }
  }

  /** Opens the source or the target on its agent. Returns undefined if there is no such side. */
  *#open(mode: 'read' | 'write'): Steps<OpenSide | undefined> {
    const { record } = this.#transfer
    const found = sideOf(record, mode)
    if (found === undefined) return undefined
    const { users, ...mainUsers } = fileUsersOf(this.#state, record)
    if (users.length === 0 && !this.#order.isTrusted && record.kind !== 'move')
      throw new TransferFailure(
        'nothing mounts it, so its files have no user: apply a service that does, with count = 0',
      )
    // A move copies from agent to agent, so no caller could read or forge the files.
    const trusted = this.#order.isTrusted || record.kind === 'move'
    const unlimited = trusted && record.restore !== undefined
    return yield* this.#openSide(found, { mode, users, ...mainUsers, trusted, unlimited })
  }

  *#openSide(
    found: Side,
    how: Omit<Payload<typeof OpenVolumes>, 'type' | 'id' | 'volumes'>,
  ): Steps<OpenSide> {
    const call = { id: found.id, volumes: found.volumes, ...how }
    const { lacks_user } = yield* this.#call(found, OpenVolumes, call)
    const { kind, notes } = this.#transfer.record
    if (lacks_user && kind === 'restore' && !how.users[0]?.has_image)
      notes.push(
        `warning: ${found.host} has no user ${how.user}, so the files keep the ids that they were saved with. Add that user there, and restore again over this data: the files then follow it`,
      )
    const side = { ...found, piece: 0, calledMs: this.#state.cx.monotonic() }
    this.#sides.push(side)
    return side
  }

  /**
   * Reads the next piece of a pass, or writes `data`. With neither, it only keeps the side open.
   */
  *#step(side: OpenSide, step: { pass?: Pass; data?: Uint8Array }): Steps<CopiedPiece> {
    side.calledMs = Number.POSITIVE_INFINITY
    const call = { id: side.id, piece: side.piece++, ...step }
    const answer = yield* this.#call(side, CopyVolumes, call)
    side.calledMs = this.#state.cx.monotonic()
    return answer
  }

  /**
   * Calls each idle side, so that its agent keeps the copy open. This also notices an agent that is
   * lost while the transfer waits for something else.
   */
  *#keepOpen(except?: string): Steps {
    for (const side of this.#sides) {
      const isDue = this.#state.cx.monotonic() - side.calledMs > KEEP_OPEN_MS
      if (isDue && side.agent_id !== except) yield* this.#step(side, {})
    }
  }

  /** Waits for a condition, and keeps the sides open meanwhile. */
  *#until(condition: () => boolean): Steps {
    for (this.#check(); !condition(); this.#check()) {
      yield* this.#keepOpen()
      if (condition()) continue
      yield* waitFor((resume) => onChange(this.#state.cx, this.#transfer, PAUSE_MS, resume))
    }
  }

  /**
   * Copies one pass over the files, piece by piece. Without a writer, the caller gets the pieces.
   */
  *#pass(reader: OpenSide, writer: OpenSide | undefined, pass: Pass): Steps {
    const transfer = this.#transfer
    for (let isOver = false; !isOver;) {
      const { data, last, bytes = 0, total = 0 } = yield* this.#step(reader, { pass })
      if (data === undefined) throw new TransferFailure(`${reader.host} has sent no data`)
      isOver = last === true
      Object.assign(transfer, { bytes: transfer.bytes + bytes, total })
      if (writer !== undefined) yield* this.#step(writer, { data })
      else {
        yield* this.#until(() => transfer.data === undefined)
        transfer.data = data
        notify(transfer)
      }
    }
    // The instance need not wait for the caller to take the last piece.
    if (pass === 'final' && writer === undefined) setHeld(this.#state, transfer, false)
    yield* this.#until(() => transfer.data === undefined)
  }

  /** Writes the caller's pieces to the target, until the agent has seen the last piece. */
  *#receive(writer: OpenSide): Steps {
    const transfer = this.#transfer
    for (;;) {
      yield* this.#until(() => transfer.data !== undefined)
      const data = transfer.data as Uint8Array
      transfer.data = undefined
      notify(transfer)
      const { last, changed = 0 } = yield* this.#step(writer, { data })
      if (!last) continue
      if (changed > 0)
        transfer.record.notes.push(
          `${counted(changed, 'file')} had an owner or a setuid bit that the service's tasks cannot give, and did not keep it`,
        )
      return
    }
  }

  /**
   * Gives the present volumes their new contents in a restore of its own, which keeps the former
   * contents for an undo. The tasks stay stopped until it has ended, so a revert loses no write.
   */
  *#replace(writer: Side): Steps {
    const state = this.#state
    const { record } = this.#transfer
    const { id, by } = record
    const name = restoreNameFor(record)
    // Other instances of the service may be restored at the same time.
    yield* this.#until(() => !state.transfers.has(state.restores.get(name)?.record.open?.id ?? ''))
    const subject = { name: nameOf(subjectOf(record)), named_storage: record.of_storage === true }
    const started = startRestore(state, { ...subject, source: 'storage' }, { id, by })
    if (!started.ok) throw new TransferFailure(started.error.message, started.error.code)
    const restore = started.value
    const open = restore.record.open as OpenRestore
    follow(state, restore)
    enter(this.#transfer, 'switching')
    yield* this.#setAside(writer)
    this.#check()
    open.phase = 'checking'
    yield* this.#commit(restore, open)
    const { number } = restore.record.replaced.at(-1) ?? {}
    record.notes.push(
      `the former data is set aside on ${writer.host}. "meseta backup undo ${name} ${number}" brings it back, and "meseta backup discard ${name} ${number}" deletes it`,
      ...open.notes,
    )
  }

  /** Waits until the restore has switched and committed. @throws TransferFailure if it is reverted */
  *#commit(restore: Restore, open: OpenRestore): Steps {
    const { cx, records } = this.#state
    for (; restore.record.open === open; yield* pause(cx, PAUSE_MS)) {
      this.#check()
      if (open.phase === 'switched' && restore.wantsCommit?.id !== open.id)
        restore.wantsCommit = { id: open.id, discard: false, sinceMs: cx.monotonic() }
    }
    const { failure } = restoreState(restore, open.id) ?? {}
    yield* waitFor((resume) => records.whenWritten(restorePrefix + restore.record.name, resume))
    if (failure !== undefined) throw new TransferFailure(failure)
  }

  /**
   * Keeps the new contents as a snapshot beside the present contents, until the restore (restore.ts)
   * switches all its volumes together.
   * Returns false if the transfer must switch by itself.
   */
  *#setAside(writer: Side): Steps<boolean> {
    const state = this.#state
    const transfer = this.#transfer
    const { record } = transfer
    const restore = state.restores.get(restoreNameFor(record))
    const open = restore?.record.open
    const parts = partsOf(record).filter(({ target }) => target !== undefined)
    const staying = parts.filter(({ source, target }) => source?.id === target?.id)
    if (staying.length === 0) return false
    if (restore === undefined || open?.id !== restoreIdOf(record))
      throw new TransferFailure('its restore has ended', 'CANCELLED')
    const { id, volumes } = writer
    const swaps = staying.map((holder) =>
      swapOf(open, { holder, binding: holder.target as VolumeBinding }),
    )
    const { take: name, keep } = swaps[0] as Swap
    yield* this.#call(writer, MakeSnapshots, { id, volumes, name, of: 'written', check: true })
    this.#check()
    // The instances of a service share its named storage.
    const known = open.swaps.map(({ holder }) => holder)
    open.swaps.push(...swaps.filter(({ holder }) => !includesHolder(known, holder)))
    yield* waitFor((resume) => saveRestore(state, restore, [], resume))
    yield* this.#call(writer, MakeSnapshots, { id, volumes, name, of: 'written' })
    // New volumes have no contents to keep, so they take the data now.
    const fresh = sideOf(
      record,
      'write',
      parts.filter((part) => !staying.includes(part)),
    )
    if (fresh === undefined) return true
    yield* this.#call(writer, SwapSnapshots, { id, volumes: fresh.volumes, take: name, keep })
    yield* this.#call(writer, RemoveSnapshots, { id, volumes: fresh.volumes, name: keep })
    yield* this.#stop()
    enter(transfer, 'switching')
    yield* this.#bind()
    return true
  }

  /**
   * Stops the tasks that use the data, and waits for their end. They stay stopped until `setHeld`.
   */
  *#stop(): Steps {
    const state = this.#state
    const transfer = this.#transfer
    const { service } = transfer.record
    // Transfers stop only one instance of a service at a time, so that a database keeps its quorum.
    const isOther = ({ holder }: TransferClaim) =>
      'service' in holder &&
      holder.service === service &&
      !includesHolder(partsOf(transfer.record), holder)
    const others = () => transferClaims(state).filter(isOther)
    yield* this.#until(() => others().length === 0 || !this.#isRunning())
    setHeld(state, transfer, true)
    if (this.#isRunning()) enter(transfer, 'stopping')
    yield* this.#until(() => tasksToAwait(state, partsOf(transfer.record)).length === 0)
  }

  /** Makes the copy the holders' data: in their present volumes, or by binding the new volumes. */
  *#switch(side: Side): Steps {
    const state = this.#state
    const transfer = this.#transfer
    const { record } = transfer
    invariant(transfer.heldMs !== undefined, 'data switches only while its tasks are stopped')
    enter(transfer, 'switching')
    if (isInPlace(record)) {
      // From here on, a new leader completes it: some volumes may have their new contents.
      yield* saveRecord(state, transfer)
      yield* switchInPlace(state, transfer)
      return
    }
    yield* this.#call(side, SwitchVolumes, { id: side.id, volumes: side.volumes })
    this.#check()
    const parts = partsOf(record)
    if (record.kind === 'move') {
      const added = holdersFor(state, 'move', subjectOf(record)).find(
        (holder) => !includesHolder(parts, holder),
      )
      if (added !== undefined)
        throw new TransferFailure(
          `${holderText(added)} has joined its group meanwhile`,
          'INTERRUPTED',
        )
      const replaced = [...state.restores.values()].flatMap(({ record }) => record.replaced)
      const isLeft = ({ binding }: Snapshot) =>
        parts.some(({ source }) => source?.id === binding.id)
      if (replaced.some(({ snapshots }) => snapshots.some(isLeft)))
        record.notes.push('the data that a restore had replaced is deleted with the former volumes')
      const others = parts.slice(1).map(holderText)
      if (others.length > 0) record.notes.push(`it has taken along ${others.join(', ')}`)
    }
    yield* this.#bind()
  }

  /** Writes the new bindings into the holders' records. */
  *#bind(): Steps {
    const state = this.#state
    const transfer = this.#transfer
    const { record } = transfer
    if (record.others !== undefined) {
      // Each holder has a record of its own, and those writes are not atomic. With this flag stored,
      // a new leader completes them, so the data never ends up on two hosts.
      record.is_binding = true
      yield* saveRecord(state, transfer)
    }
    yield* bindTargets(state, transfer)
  }
}
