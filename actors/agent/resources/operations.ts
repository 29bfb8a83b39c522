/**
 * Operations on the agent's resources. They are applied in the order of their arrival, written
 * together with their effects, and then reported to the master until it acknowledges. An operation
 * has only one status from the agent, the terminal one, so its stream is that status.
 */
import {
  type ApplyOperation,
  type OperationReference,
  OperationUpdate,
  UpdateResources,
} from '../../../protocol/agent/index.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import { defined } from '../../../src/base/defined.ts'
import { backoff } from '../../../src/base/time.ts'
import { hex, uuidBytes } from '../../../src/base/uuid.ts'
import { type Resources, sum } from '../../../src/resources/index.ts'
import type { Context, Pid } from '../../../src/runtime/index.ts'
import type { AgentHandlers } from '../machine.ts'
import { isLive } from '../phases.ts'
import { type AgentState, agentId, executorsOf } from '../state.ts'
import { heldBy } from '../usage/held.ts'
import {
  applyToLedger,
  checkpointed,
  type Ledger,
  operationDocument,
  type Refusal,
  reportedResources,
} from './ledger.ts'
import { type LedgerChange, writeLedger } from './ledger-store.ts'

export const operations: AgentHandlers = {
  APPLY_OPERATION(state, request, cx) {
    const { ledger, options } = state
    // Never twice, since a broker's messages might be repeated.
    if (ledger.operations.has(hex(request.operation_uuid.value))) return
    const done = applyToLedger(ledger, options.work_dir, request, () => used(state))
    record(state, request, request.info, done.ok ? undefined : done.error, cx)
    // The master has assumed its success, and perhaps based other operations on it, which are void.
    if (!done.ok && done.error.state === 'OPERATION_ERROR') reportResources(state, cx)
  },
  ACKNOWLEDGE_OPERATION(state, { operation_uuid, status_uuid }, cx) {
    const key = hex(operation_uuid.value)
    const operation = state.ledger.operations.get(key)
    const uuid = operation?.document.latest_status.uuid
    if (uuid === undefined || hex(uuid.value) !== hex(status_uuid.value)) return
    state.ledger.operations.delete(key)
    state.ledger.acknowledged.add(key)
    cx.cancel(timerId(key))
    write(state, cx)
  },
}

/** An operation that the master sent did not arrive, and will never be carried out. */
export function answerForOperation(
  state: AgentState,
  reference: OperationReference,
  cx: Context,
): void {
  if (state.ledger.operations.has(hex(reference.operation_uuid.value))) return
  const message = 'the operation did not reach the agent'
  record(state, reference, {}, { state: 'OPERATION_DROPPED', message }, cx)
}

/** Tells the master that its view of the agent's resources is wrong. */
export function reportResources(state: AgentState, cx: Context): void {
  state.ledger.version = cx.newId()
  if (state.phase !== 'RUNNING' || state.leader === undefined) return
  cx.send(state.leader.pid as Pid, UpdateResources, {
    total_resources: reportedResources(state.ledger),
    resource_version: state.ledger.version,
  })
}

/** Sends all unacknowledged statuses, of one framework or of all, and restarts the back-off. */
export function resendOperations(state: AgentState, framework: string | undefined, cx: Context) {
  for (const [key, { document, durable }] of state.ledger.operations) {
    if (framework !== undefined && document.framework_id?.value !== framework) continue
    if (durable) sendFirst(state, key, cx)
  }
}

/** Runs `then` once everything ordered so far is on disk and its volumes exist. */
export function whenWritten({ ledger }: AgentState, then: () => void): void {
  if (!ledger.writing) then()
  else (ledger.dirty ? ledger.waitingNext : ledger.waiting).push(then)
}

function used(state: AgentState): Resources {
  return sum(executorsOf(state).filter(isLive).map(heldBy))
}

function record(
  state: AgentState,
  request: OperationReference,
  info: Payload<typeof ApplyOperation>['info'],
  refusal: Refusal | undefined,
  cx: Context,
): void {
  const uuid = uuidBytes(cx.newId())
  const document = operationDocument(request, info, refusal, { agent: agentId(state), uuid })
  const operation = { document, durable: false, intervalMs: 0 }
  state.ledger.operations.set(hex(request.operation_uuid.value), operation)
  if (refusal !== undefined) {
    cx.log('warn', `operation failed: ${refusal.message}`, { type: info.type })
  }
  write(state, cx)
}

/** Writes the ledger. Changes during a write are combined in the next. */
function write(state: AgentState, cx: Context): void {
  const { ledger, store } = state
  ledger.dirty = true
  if (ledger.writing) return
  ledger.dirty = false
  ledger.writing = true
  const change = takeChange(ledger)
  cx.job(
    () => writeLedger({ disk: cx.ports.disk, workDir: state.options.work_dir, cx }, store, change),
    (outcome) => {
      if (!outcome.ok) throw outcome.error
      ledger.writing = false
      for (const { uuid } of change.ended) {
        const operation = ledger.operations.get(hex(uuid.value))
        if (operation === undefined) continue
        operation.durable = true
        sendFirst(state, hex(uuid.value), cx)
      }
      const { waiting } = ledger
      ledger.waiting = ledger.waitingNext
      ledger.waitingNext = []
      if (ledger.dirty) write(state, cx)
      for (const then of waiting) then()
    },
  )
}

/** What has changed since the last write began. */
function takeChange(ledger: Ledger): LedgerChange {
  const ended = [...ledger.operations.values()].filter(({ durable }) => !durable)
  const change = {
    resources: checkpointed(ledger),
    ended: ended.map(({ document }) => document),
    acknowledged: [...ledger.acknowledged],
    remove: [...ledger.remove.values()],
    make: [...ledger.make.values()],
  }
  ledger.acknowledged.clear()
  ledger.remove.clear()
  ledger.make.clear()
  return change
}

function sendFirst(state: AgentState, key: string, cx: Context): void {
  const operation = state.ledger.operations.get(key)
  if (operation === undefined) return
  operation.intervalMs = state.options.update_retry_min_ms
  send(state, key, cx)
}

/** Repeats with growing pauses. After a registration everything is sent again. */
function send(state: AgentState, key: string, cx: Context): void {
  const operation = state.ledger.operations.get(key)
  if (operation === undefined || state.phase !== 'RUNNING' || state.leader === undefined) return
  const { framework_id, uuid, latest_status: status } = operation.document
  const { operation_id } = status
  const update = defined({ framework_id, operation_uuid: uuid, operation_id, status })
  cx.send(state.leader.pid as Pid, OperationUpdate, update)
  cx.after(timerId(key), operation.intervalMs, () => {
    operation.intervalMs = backoff(operation.intervalMs, state.options.update_retry_max_ms)
    send(state, key, cx)
  })
}

function timerId(key: string): string {
  return `operation ${key}`
}
