/** Starts transfers, exchanges their data with the caller, and takes over those of the last leader. */
import type { Failure } from '../../../protocol/errors.ts'
import { mayDo } from '../../../src/security/acl/index.ts'
import { ownStorage, usesStorage } from '../../../src/workloads/storage.ts'
import type { Caller, Handlers } from '../api/handlers.ts'
import { conflict, invalid, notFound } from '../core/reasons.ts'
import type { StoredRecord } from '../core/store.ts'
import { type Holder, isSameHolder, nameOf, titleOf } from '../data/colocation.ts'
import { bindingOf, holdersFor, serviceOf, templateOf } from '../data/holders.ts'
import {
  isInPlace,
  newTransfer,
  notify,
  partsOf,
  subjectOf,
  type Transfer,
  type TransferRecord,
  transferPrefix,
  transferState,
  transfersWith,
} from '../data/transfer.ts'
import { isGlobal } from '../services/global.ts'
import { indexesOf } from '../services/scaling/indexes.ts'
import type { Service } from '../services/service.ts'
import type { SchedulerState } from '../state.ts'
import { cleanUp } from './cleanup.ts'
import { Copy } from './copy.ts'
import {
  enter,
  onChange,
  pause,
  runSteps,
  type Steps,
  saveRecord,
  setHeld,
  TransferFailure,
  waitFor,
} from './steps.ts'
import { bindTargets, sideOf, switchInPlace } from './switch.ts'

/** How long a call waits for news. */
const WAIT_MS = 500
/** A caller that is silent for this long has been killed, and may make way for its repetition. */
const DEAD_MS = 3000
/** How long a transfer waits for the one before it to free its reservation. */
const TURN_MS = 10_000

export const transferCalls: Handlers<'START_TRANSFER' | 'CONTINUE_TRANSFER'> = {
  START_TRANSFER(state, { start_transfer, request_id }, answer, caller) {
    const { name, kind, index, to, volumes, volume, named_storage } = start_transfer
    const { cx } = state
    const subject: Holder = named_storage ? { storage: name } : { service: name, index }
    const refusal = refusalOf(state, subject, kind)
    if (refusal !== undefined) return answer.refused(refusal)
    const workload = named_storage ? undefined : serviceOf(state, name)
    const done = (each: Transfer) =>
      answer.done({ start_transfer: { transfer: transferState(each) } })
    const holders = holdersFor(state, kind, subject)
    const earlier = transfersWith(state.transfers, holders)
    const same = earlier.find(({ record }) => request_id && record.request_id === request_id)
    if (same !== undefined) return done(same)
    for (const other of earlier.filter(isUnderWay)) {
      const { record } = other
      // A move goes on without its caller, who may return to watch it.
      const target = sideOf(record, 'write')?.agent_id
      const isSame = record.kind === kind && isSameHolder(subjectOf(record), subject)
      if (kind === 'move' && isSame && (!to || to === target)) return done(other)
      const isAlive = record.kind === 'move' || cx.monotonic() - other.heardMs < DEAD_MS
      // A switch cannot be cancelled. If its agent is lost, a restore elsewhere is the way out.
      const isElsewhere = kind === 'restore' && to !== undefined && to !== target
      if (isAlive || (record.phase === 'switching' && !isElsewhere)) {
        const problem = `another transfer (${record.kind}) of ${titleOf(subjectOf(record))} is under way`
        return answer.refused(conflict(problem))
      }
      other.cancelled = `another transfer (${kind}) has begun`
    }
    if (kind === 'save' || kind === 'move') {
      // A copy of outdated data would pass for the current one.
      const [problem] = state.adoption?.isHeld
        ? [
            'after the restore, the scheduler is still looking for newer data: try again in a minute',
          ]
        : holders.flatMap((each) => state.transfers.choices?.doubtOf(each) ?? [])
      if (problem !== undefined) return answer.refused(conflict(problem))
    }
    const others = named_storage ? holders : holders.slice(1)
    const record: TransferRecord = {
      ...{ id: cx.newId(), request_id, kind, service: name, index, by: caller?.principal },
      ...(named_storage && { service: '', of_storage: true }),
      ...(others.length > 0 && { others: others.map((holder) => ({ ...holder })) }),
      ...{ started_ms: cx.now(), restored_ms: state.adoption?.restoredMs },
      ...{ phase: 'preparing', notes: [] },
    }
    const transfer = newTransfer(record, cx.monotonic())
    state.transfers.all.set(record.id, transfer)
    const order = { to, volume, volumes: kind === 'restore' ? (volumes ?? {}) : undefined }
    function* work(): Steps {
      const endMs = cx.monotonic() + TURN_MS
      while (earlier.some(({ record }) => record.phase !== 'ended') && cx.monotonic() < endMs)
        yield* pause(cx, 100)
      yield* new Copy(state, transfer, workload, { ...order, ...rightsOf(caller) }).run()
    }
    runSteps(carryOut(state, transfer, work()))
    done(transfer)
  },

  CONTINUE_TRANSFER(state, { continue_transfer: call }, answer, caller) {
    const { cx } = state
    const transfer = state.transfers.all.get(call.id)
    const { kind, by } = transfer?.record ?? {}
    // The data is only for the login whose rights were checked.
    const isForeign = kind !== 'move' && by !== caller?.principal
    if (transfer === undefined || nameOf(subjectOf(transfer.record)) !== call.name || isForeign)
      return answer.refused(notFound('transfer', call.id))
    transfer.heardMs = cx.monotonic()
    if (call.cancel) transfer.cancelled = 'it was cancelled'
    const attempt = (isLast: boolean) => {
      const result = exchange(transfer, call)
      if (!result.exchanged && !isLast && transfer.record.phase !== 'ended')
        onChange(cx, transfer, WAIT_MS, () => attempt(true))
      else answer.done({ continue_transfer: { transfer: transferState(transfer), ...result } })
    }
    attempt(false)
  },
}

function isUnderWay({ record: { phase } }: Transfer): boolean {
  return phase !== 'cleaning' && phase !== 'ended'
}

function refusalOf(
  state: SchedulerState,
  subject: Holder,
  kind: TransferRecord['kind'],
): Failure | undefined {
  if ('storage' in subject)
    return state.namedStorage.has(subject.storage)
      ? undefined
      : notFound('storage', subject.storage)
  const { service: name, index } = subject
  const service = serviceOf(state, name)?.document
  if (service === undefined) return notFound('service', name)
  const problem = problemOf(service, kind)
  if (problem !== undefined) return invalid(problem)
  return hasInstance(service, index) || ownStorage(templateOf(service)) === undefined
    ? undefined
    : notFound('instance', `${index} of ${name}`)
}

function problemOf(service: Service, kind: TransferRecord['kind']): string | undefined {
  const { name, document } = service
  const template = templateOf(service)
  const movesGroup = kind === 'move' && document.place.same_host !== undefined
  if (!usesStorage(template) && !movesGroup) return `${name} has no storage`
  if (kind === 'adopt' && ownStorage(template) === undefined)
    return `${name} has only named storage: use "meseta storage adopt"`
  if (kind === 'move' && isGlobal(service))
    return `${name} is a global service, whose instances belong to their hosts`
  return undefined
}

function hasInstance(service: Service, index: number): boolean {
  const { count, homes = {}, hosts = [] } = service
  const indexes = isGlobal(service) ? hosts.map((each) => each.index) : indexesOf(service)
  // A service that is not started yet can get its data first.
  return indexes.includes(index) || index in homes || (count === 0 && !isGlobal(service))
}

function rightsOf(caller: Caller | undefined) {
  if (caller === undefined) return { isTrusted: true, isMember: false }
  const { acls, principal } = caller
  const isMember = acls.teams.has(principal)
  const asker = { principal, kind: 'operator' } as const
  const mayBeRoot = mayDo({ acls, authenticate: true }, asker, ['run_tasks', 'root'])
  return { isTrusted: mayBeRoot && !isMember, isMember }
}

/** A repeated call has no further effect. */
function exchange(
  transfer: Transfer,
  { piece, data }: { readonly piece?: number; readonly data?: Uint8Array },
): { readonly exchanged: boolean; readonly data?: Uint8Array } {
  const { kind } = transfer.record
  if (kind === 'save' && piece !== undefined) {
    // Asking for a piece confirms the one before it.
    if (piece === transfer.piece + 1 && transfer.data !== undefined) {
      transfer.piece++
      transfer.data = undefined
      notify(transfer)
    }
    if (piece === transfer.piece && transfer.data) return { exchanged: true, data: transfer.data }
  }
  if (kind !== 'restore' || piece === undefined || data === undefined) return { exchanged: false }
  if (piece === transfer.piece && transfer.data === undefined && isUnderWay(transfer)) {
    transfer.piece++
    transfer.data = new Uint8Array(data)
    notify(transfer)
  }
  return { exchanged: piece < transfer.piece }
}

/** A move takes along the data that it finds, so it does not choose between volumes. */
function* noteChoice({ transfers: { choices } }: SchedulerState, record: TransferRecord): Steps {
  if (choices === undefined || record.kind === 'save') return
  for (const part of partsOf(record)) {
    if (part.target !== undefined) choices.settle([part.source, part.target])
    if (record.kind !== 'move') yield* waitFor((resume) => choices.choose(part, resume))
  }
}

function* carryOut(state: SchedulerState, transfer: Transfer, work: Steps): Steps {
  const { record } = transfer
  try {
    yield* work
    yield* noteChoice(state, record)
    record.isDone = true
  } catch (error) {
    if (!(error instanceof TransferFailure)) throw error
    record.failure = { code: error.code, message: error.message }
  }
  const { kind, index, by } = record
  const fields = {
    kind,
    service: nameOf(subjectOf(record)),
    index,
    by,
    problem: record.failure?.message,
  }
  state.cx.log('info', `a transfer of storage has ${record.isDone ? 'ended' : 'failed'}`, fields)
  transfer.data = undefined
  // A new leader would stop the instance again for a record that is still switching.
  if (record.phase === 'switching' && (isInPlace(record) || record.is_binding)) {
    record.phase = 'cleaning'
    yield* saveRecord(state, transfer)
  }
  setHeld(state, transfer, false)
  enter(transfer, 'cleaning')
  yield* cleanUp(state, transfer)
}

/** Call this when the services are loaded, and before their first evaluation. */
export function resumeTransfers(
  state: SchedulerState,
  loaded: readonly StoredRecord[],
  defaultUser: string,
): void {
  state.transfers.defaultUser = defaultUser
  for (const { name, document } of loaded) {
    if (!name.startsWith(transferPrefix)) continue
    const record = document as TransferRecord
    // It comes from a backup. What it would delete may be the only copy by now.
    if (record.restored_ms !== state.adoption?.restoredMs) {
      state.records.remove(name)
      continue
    }
    const transfer = newTransfer(record, Number.NEGATIVE_INFINITY)
    state.transfers.all.set(record.id, transfer)
    runSteps(
      isUnderWay(transfer)
        ? carryOut(state, transfer, conclude(state, transfer))
        : cleanUp(state, transfer),
    )
  }
}

function* conclude(state: SchedulerState, transfer: Transfer): Steps {
  const { record } = transfer
  const isSwitching = record.phase === 'switching'
  if (isSwitching && (isInPlace(record) || record.is_binding)) {
    setHeld(state, transfer, true)
    yield* record.is_binding ? bindTargets(state, transfer) : switchInPlace(state, transfer)
    return
  }
  const { target } = record
  if (isInPlace(record) || target === undefined || bindingOf(state, record)?.id !== target.id)
    throw new TransferFailure('another scheduler has taken over', 'INTERRUPTED')
}
