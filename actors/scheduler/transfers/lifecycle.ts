/**
 * Starts transfers, exchanges their data with the caller, and takes over the last leader's
 * transfers. A new leader completes a transfer that has begun to switch, and fails all others.
 */
import type { Failure } from '../../../protocol/errors.ts'
import { err, ok, type Result } from '../../../protocol/result.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import type { ContinueTransfer } from '../../../protocol/work/index.ts'
import { ownStorage, usesStorage } from '../../../src/workloads/storage.ts'
import { conflict, invalid, notFound } from '../core/reasons.ts'
import { type StoredRecord, storedUnder } from '../core/store.ts'
import { admit } from '../data/admit.ts'
import { claimsOn } from '../data/claims.ts'
import { explainClaim } from '../data/explain.ts'
import { bindingOf, tasksOfHolders } from '../data/holders.ts'
import { lostDataOf, restorerOf } from '../data/restores.ts'
import { addTransfer, type DataState, removeTransfer } from '../data/state.ts'
import {
  type Data,
  type Holder,
  includesHolder,
  isSameHolder,
  nameOf,
  titleOf,
} from '../data/subjects.ts'
import {
  isInPlace,
  isUnderWay,
  partsOf,
  restoreIdOf,
  restoreNameFor,
  subjectOf,
  type Transfer,
  type TransferRecord,
  transferPrefix,
  transfersWith,
} from '../data/transfer.ts'
import { endMarks, endMarksOn } from '../data/unrestored.ts'
import { isGlobal } from '../services/global.ts'
import { indexesOf } from '../services/scaling/indexes.ts'
import { type Service, templateToLaunch } from '../services/service.ts'
import { serviceOf } from '../services/workload.ts'
import { cleanUp } from './cleanup.ts'
import { Copy } from './copy.ts'
import { holdersOfRequest, type TransferRequest } from './parts.ts'
import type { Order } from './prepare.ts'
import { endProvisional, revertProvisional } from './provisional.ts'
import { revert } from './restore.ts'
import { follow } from './snapshots.ts'
import {
  enter,
  notify,
  onChange,
  pause,
  runSteps,
  type Steps,
  saveRecord,
  setHeld,
  TransferFailure,
  waitFor,
} from './steps.ts'
import { bindTargets, PAUSE_MS, sideOf, switchInPlace } from './switch.ts'

/** How long a call waits for news. */
const WAIT_MS = 500
/**
 * A caller that is silent for this long counts as dead, and a new transfer may cancel its transfer.
 */
const DEAD_MS = 3000
/** How long a transfer waits for earlier transfers of its data to free their reserved room. */
const TURN_MS = 10_000

type Asker = Pick<TransferRecord, 'request_id' | 'by'> & Pick<Order, 'isTrusted' | 'isMember'>

/**
 * Checks the request, and starts the steps of its transfer. A repeated request gets the transfer
 * that it has started before.
 */
export function startTransfer(
  state: DataState,
  request: TransferRequest,
  { request_id, by, ...rights }: Asker,
): Result<Transfer, Failure> {
  const { name, index, named_storage, chown, restore } = request
  const kind = request.kind === 'save_running' ? 'save' : request.kind
  if ((kind === 'chown') !== (chown !== undefined))
    return err(invalid('chown: must be given with the kind chown, and with no other'))
  const { cx } = state
  const subject: Holder = named_storage ? { storage: name } : { service: name, index }
  const refusal = refusalOf(state, subject, kind)
  if (refusal !== undefined) return err(refusal)
  const holders = holdersOfRequest(state, request)
  const earlier = transfersWith(state.transfers, holders)
  const same = earlier.find(({ record }) => request_id && record.request_id === request_id)
  const other = same ? ok(same) : makeWay(state, earlier, subject, request)
  if (other !== undefined) return other
  const open = state.restores.get(name)?.record.open
  const isPreparing = open?.source === 'storage' && open.phase === 'preparing' && open.by === by
  if (restore !== undefined && !(kind === 'restore' && open?.id === restore && isPreparing))
    return err(notFound('restore', restore))
  const restorer = restorerOf(state, holders, restore)
  if (restorer !== undefined) return err(conflict(`a restore of ${restorer} is under way`))
  const isCopy = kind === 'save' || kind === 'move' || kind === 'chown'
  const claim = isCopy ? admit(claimsOn(state, holders), { to: 'copy' }) : undefined
  if (claim !== undefined) return err(conflict(explainClaim(claim).message))
  const others = named_storage ? holders : holders.slice(1)
  const record: TransferRecord = {
    id: cx.newId(),
    request_id,
    kind,
    service: named_storage ? '' : name,
    index,
    by,
    ...(restore !== undefined && { restore }),
    ...(named_storage && { of_storage: true }),
    ...(others.length > 0 && { others: others.map((holder) => ({ ...holder })) }),
    started_ms: cx.now(),
    restored_ms: state.restoredMs,
    phase: 'preparing',
    notes: [],
  }
  const transfer = addTransfer(state, record, cx.monotonic())
  const workload = named_storage ? undefined : serviceOf(state, name)
  function* work(): Steps {
    if (kind === 'adopt' || (kind === 'restore' && restore === undefined))
      yield* leaveProvisional(state, transfer)
    const endMs = cx.monotonic() + TURN_MS
    const before = transfersWith(state.transfers, holders).filter(
      (each) => earlier.includes(each) || !isUnderWay(each),
    )
    while (before.some(({ record }) => record.phase !== 'ended') && cx.monotonic() < endMs)
      yield* pause(cx, 100)
    yield* new Copy(state, transfer, workload, { ...request, ...rights }).run()
  }
  runSteps(carryOut(state, transfer, work()))
  return ok(transfer)
}

/**
 * Gives the holders their lost bindings back first. The command of an interrupted restore may be
 * dead, and its provisional volumes still bound.
 */
function* leaveProvisional(state: DataState, transfer: Transfer): Steps {
  const parts = partsOf(transfer.record)
  const isMeant = ({ holder }: Data) => includesHolder(parts, holder)
  for (const restore of state.restores.values())
    revertProvisional(state, restore, isMeant, `a transfer (${transfer.record.kind}) has begun`)
  for (; parts.some((part) => lostDataOf(state, part)); yield* pause(state.cx, PAUSE_MS)) {
    if (transfer.cancelled !== undefined) throw new TransferFailure(transfer.cancelled, 'CANCELLED')
    const silent = tasksOfHolders(state, parts).find((task) => task.state === 'unreachable')
    if (silent !== undefined) throw new TransferFailure(`${silent.host} does not answer`)
  }
}

/**
 * Cancels the earlier transfers whose callers are dead. If an earlier transfer goes on, returns the
 * answer to the request: that transfer if it is the same move, and otherwise a conflict.
 */
function makeWay(
  { cx }: DataState,
  earlier: readonly Transfer[],
  subject: Holder,
  { kind, to }: TransferRequest,
): Result<Transfer, Failure> | undefined {
  for (const other of earlier.filter(isUnderWay)) {
    const { record } = other
    // A move goes on without its caller, who may return to watch it.
    const target = sideOf(record, 'write')?.agent_id
    const isSame = record.kind === kind && isSameHolder(subjectOf(record), subject)
    if (kind === 'move' && isSame && (!to || to === target)) return ok(other)
    const isAlive = record.kind === 'move' || cx.monotonic() - other.heardMs < DEAD_MS
    // A switch cannot be cancelled. If its agent is lost, a restore elsewhere is the way out.
    const isElsewhere = kind === 'restore' && to !== undefined && to !== target
    if (isAlive || (record.phase === 'switching' && !isElsewhere)) {
      const problem = `another transfer (${record.kind}) of ${titleOf(subjectOf(record))} is under way`
      return err(conflict(problem))
    }
    other.cancelled = `another transfer (${kind}) has begun`
  }
  return undefined
}

/** Exchanges a piece with the caller, or waits a moment for news. */
export function continueTransfer(
  { cx, restores }: DataState,
  transfer: Transfer,
  call: Payload<typeof ContinueTransfer>['continue_transfer'],
  then: (result: ReturnType<typeof exchange>) => void,
): void {
  transfer.heardMs = cx.monotonic()
  const restore = restores.get(restoreNameFor(transfer.record))
  if (restore?.record.open?.id === transfer.record.id) restore.heardMs = transfer.heardMs
  if (call.cancel) transfer.cancelled = 'it was cancelled'
  const result = exchange(transfer, call)
  if (result.exchanged || transfer.record.phase === 'ended') then(result)
  else onChange(cx, transfer, WAIT_MS, () => then(exchange(transfer, call)))
}

function refusalOf(
  state: DataState,
  subject: Holder,
  kind: TransferRecord['kind'],
): Failure | undefined {
  if ('storage' in subject)
    return state.namedStorage.has(subject.storage)
      ? undefined
      : notFound('storage', subject.storage)
  const { service: name, index } = subject
  const service = serviceOf(state, name)?.document
  // All data can be saved, also if its service was removed or has dropped its storage.
  if (kind === 'save' && bindingOf(state, subject)) return undefined
  if (service === undefined) return notFound('service', name)
  const problem = problemOf(service, kind)
  if (problem !== undefined) return invalid(problem)
  return hasInstance(service, index) || ownStorage(templateToLaunch(service)) === undefined
    ? undefined
    : notFound('instance', `${index} of ${name}`)
}

function problemOf(service: Service, kind: TransferRecord['kind']): string | undefined {
  const { name, document } = service
  const template = templateToLaunch(service)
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

/**
 * Hands a piece of a save to the caller, or takes a piece from the caller. The transfer holds one
 * piece at a time, so the slower side sets the pace. A repeated call has no further effect.
 */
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
  const takesPieces = kind === 'restore' || kind === 'chown'
  if (!takesPieces || piece === undefined || data === undefined) return { exchanged: false }
  if (piece === transfer.piece && transfer.data === undefined && isUnderWay(transfer)) {
    transfer.piece++
    transfer.data = new Uint8Array(data)
    notify(transfer)
  }
  return { exchanged: piece < transfer.piece }
}

/**
 * After a restore of the cluster's backup, ends the doubt about the data that this transfer has
 * chosen. A move only takes along the data that it finds, so it rejects no rival volumes.
 */
function* noteChoice({ doubts: choices }: DataState, record: TransferRecord): Steps {
  if (choices === undefined || record.kind === 'save' || record.kind === 'chown') return
  for (const part of partsOf(record)) {
    if (part.target !== undefined) choices.settle([part.source, part.target])
    if (record.kind !== 'move') yield* waitFor((resume) => choices.choose(part, resume))
  }
}

/**
 * Ends the marks of an unfinished restore. Data that was adopted or restored has value, so only
 * `--force` may replace it from now on.
 */
function* endUnfinishedRestore(state: DataState, record: TransferRecord): Steps {
  const parts = partsOf(record)
  // Data that went into the present volumes can still be reverted. Its restore ends the marks when
  // it commits.
  const isFinal = parts.every(
    ({ source, target }) => target === undefined || target.id !== source?.id,
  )
  if (record.kind !== 'adopt' && !(record.kind === 'restore' && (!record.restore || isFinal)))
    return
  const own = serviceOf(state, record.service)
  if (own !== undefined) endMarks(state, own, [record.index])
  const users = record.restore ? [] : parts.flatMap((part) => endMarksOn(state, part))
  for (const { record: name } of [...users, ...(own ? [own] : [])])
    yield* waitFor((resume) => state.records.whenWritten(name, resume))
  yield* waitFor((resume) => endProvisional(state, parts, resume))
}

/**
 * Runs the work of a transfer and notes its outcome. In either case, lets the tasks run again and
 * cleans up.
 */
function* carryOut(state: DataState, transfer: Transfer, work: Steps): Steps {
  const { record } = transfer
  try {
    yield* work
    yield* endUnfinishedRestore(state, record)
    yield* noteChoice(state, record)
    record.isDone = true
  } catch (error) {
    if (!(error instanceof TransferFailure)) throw error
    const restore = state.restores.get(restoreNameFor(record))
    record.failure = { code: error.code, message: error.message }
    if (restore?.record.open?.id === restoreIdOf(record)) revert(state, restore, error.message)
  }
  const { kind, index, by } = record
  const service = nameOf(subjectOf(record))
  const fields = { kind, service, index, by, problem: record.failure?.message }
  state.cx.log('info', `a transfer of storage has ${record.isDone ? 'ended' : 'failed'}`, fields)
  transfer.data = undefined
  // A new leader would stop the instance again for a record that is still switching.
  if (record.phase === 'switching' && (isInPlace(record) || record.is_binding)) {
    record.phase = 'cleaning'
    yield* saveRecord(state, transfer)
  }
  setHeld(state, transfer, false)
  // A move may have ended the way back for a replicated state.
  for (const restore of kind === 'move' ? state.restores.values() : []) follow(state, restore)
  enter(transfer, 'cleaning')
  yield* cleanUp(state, transfer)
}

/** Call this when the services are loaded, and before their first evaluation. */
export function resumeTransfers(state: DataState, loaded: readonly StoredRecord[]): void {
  for (const [id, record] of storedUnder<TransferRecord>(loaded, transferPrefix)) {
    // The record comes from a backup. What its cleanup would delete may be the only copy by now.
    if (record.restored_ms !== state.restoredMs) {
      removeTransfer(state, id)
      continue
    }
    const transfer = addTransfer(state, record, Number.NEGATIVE_INFINITY)
    runSteps(
      isUnderWay(transfer)
        ? carryOut(state, transfer, conclude(state, transfer))
        : cleanUp(state, transfer),
    )
  }
}

/**
 * Completes the switch that the former leader has begun.
 * @throws TransferFailure if the transfer has neither switched nor begun to
 */
function* conclude(state: DataState, transfer: Transfer): Steps {
  const { record } = transfer
  const { last } = state.restores.get(restoreNameFor(record))?.record ?? {}
  // Its own restore has committed.
  if (last?.id === record.id && last.failure === undefined) return
  const isSwitching = record.phase === 'switching' && record.kind !== 'chown'
  if (isSwitching && (isInPlace(record) || record.is_binding)) {
    setHeld(state, transfer, true)
    yield* record.is_binding ? bindTargets(state, transfer) : switchInPlace(state, transfer)
    return
  }
  const { target } = record
  const isUnfinished = isInPlace(record) || record.restore !== undefined
  if (isUnfinished || target === undefined || bindingOf(state, record)?.id !== target.id)
    throw new TransferFailure('another scheduler has taken over', 'INTERRUPTED')
}
