/**
 * Sends operations on resources to agents, and forwards their statuses. Frameworks acknowledge the
 * end of operations with an id. The master acknowledges all others itself.
 */

import {
  AcknowledgeOperation,
  ApplyOperation,
  type OperationReference,
  type OperationUpdate,
} from '../../../protocol/agent/index.ts'
import { type Failure, failure } from '../../../protocol/errors.ts'
import type { CallOf } from '../../../protocol/scheduler/index.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import { clipped, excessText, ORDINARY_BYTES, sizeLimits, sizeOf } from '../../../protocol/sizes.ts'
import type {
  OfferOperation,
  Operation,
  OperationState,
  OperationStatus,
} from '../../../protocol/v1/index.ts'
import { defined } from '../../../src/base/defined.ts'
import { hasRoom } from '../../../src/base/fair.ts'
import { uuidBytes } from '../../../src/base/uuid.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { ownerOfFramework, shareOf } from '../../../src/security/acl/owners.ts'
import { count } from '../books/counters.ts'
import { sendOperationStatus } from '../books/events.ts'
import { recordFailedOperation } from '../books/failed-operations.ts'
import {
  addOperation,
  hasEnded,
  operationKey,
  removeOperation,
  reportOperation,
} from '../books/operations.ts'
import { type Agent, type Framework, isAwaited, type MasterState } from '../books/state.ts'

/** Maximum number of pending and unacknowledged operations of one agent. */
const OPERATIONS_MAX = 1000

/** Why the agent cannot accept another operation; undefined if it can. */
export function capacityProblem(
  { access: { acls }, frameworks }: MasterState,
  agent: Agent,
  framework: Framework | undefined,
  operation: OfferOperation,
): string | undefined {
  const share = shareOf(acls, ownerOfFramework(acls, framework?.info))
  const isAllowed = hasRoom(share, OPERATIONS_MAX, agent.operations, ({ framework_id }) =>
    ownerOfFramework(acls, frameworks.get(framework_id?.value ?? '')?.info),
  )
  if (!isAllowed) {
    return `the agent is at its limit of ${OPERATIONS_MAX} unacknowledged operations`
  }
  let size = sizeOf(operation)
  if (size < ORDINARY_BYTES) return undefined
  for (const { info } of agent.operations.values()) size += sizeOf(info)
  if (size <= sizeLimits.agentOperations) return undefined
  return `the agent's unacknowledged operations would have ${excessText(size, sizeLimits.agentOperations)}`
}

/** Why the id of an operation is invalid; undefined if it is valid. */
export function operationIdProblem(
  agent: Agent,
  framework: Framework,
  { id }: OfferOperation,
): string | undefined {
  if (id === undefined) return undefined
  const size = Buffer.byteLength(id.value)
  if (size > sizeLimits.name) return `id: has ${excessText(size, sizeLimits.name)}`
  if (!agent.capabilities.includes('AGENT_OPERATION_FEEDBACK')) {
    return 'id: needs an agent with the capability AGENT_OPERATION_FEEDBACK'
  }
  return framework.operations.has(id.value)
    ? `id: '${id.value}' is in use by an unacknowledged operation`
    : undefined
}

/** Refuses an operation. The framework is notified only if the operation has an id. */
export function operationError(
  state: MasterState,
  framework: Framework,
  { id: operation_id, type = 'UNKNOWN' }: OfferOperation,
  message: string,
  cx: Context,
): void {
  count(state, 'master/operations_error')
  if (operation_id === undefined) return void recordFailedOperation(framework, type, message, cx)
  const status = { operation_id, state: 'OPERATION_ERROR', message: clipped(message) } as const
  sendOperationStatus(state, framework, status, cx)
}

/** Sends an operation to the agent. Its resources are without allocation. */
export function sendOperation(
  state: MasterState,
  agent: Agent,
  framework: Framework | undefined,
  info: OfferOperation,
  cx: Context,
): void {
  const { id: operation_id } = info
  const agent_id = { value: agent.id }
  const uuid = { value: uuidBytes(cx.newId()) }
  const framework_id = framework && { value: framework.id }
  const latest_status = defined({ operation_id, state: 'OPERATION_PENDING' as const, agent_id })
  addOperation(state, agent, defined({ framework_id, agent_id, info, latest_status, uuid }))
  count(state, `master/operations/${(info.type ?? 'unknown').toLowerCase()}`)
  cx.send(agent.pid, ApplyOperation, {
    epoch: state.epoch,
    ...defined({ framework_id, operation_id }),
    operation_uuid: uuid,
    info,
    resource_version: agent.resourceVersion,
  })
}

/**
 * OPERATION_UPDATE of a registered agent: forwards it to the framework, or acknowledges it on the
 * framework's behalf.
 */
export function onOperationUpdate(
  state: MasterState,
  agent: Agent,
  update: Payload<typeof OperationUpdate>,
  cx: Context,
): void {
  const { framework_id, operation_uuid, operation_id, status } = update
  const operation = agent.operations.get(operationKey(operation_uuid))
  if (operation !== undefined) reportOperation(state, operation, status)
  const framework = framework_id && state.frameworks.get(framework_id.value)
  const wanted = operation_id !== undefined && operation !== undefined
  if (wanted && framework !== undefined) {
    sendOperationStatus(state, framework, { ...status, agent_id: { value: agent.id } }, cx)
  } else if (!wanted || !mayReturn(state, agent, framework_id?.value, cx)) {
    acknowledgeEnd(state, agent, update, cx)
  }
}

/** Whether an unknown framework may still subscribe and ask for its operations. */
function mayReturn(state: MasterState, agent: Agent, id: string | undefined, cx: Context): boolean {
  if (id === undefined || state.completedFrameworks.has(id)) return false
  return cx.monotonic() - agent.connectedMs < state.options.agent_reregister_timeout_ms
}

/** Acknowledges the last status of an operation, which ends it. */
function acknowledgeEnd(
  state: MasterState,
  agent: Agent,
  { operation_uuid, status }: { operation_uuid: { value: Uint8Array }; status: OperationStatus },
  cx: Context,
): void {
  if (status.uuid === undefined) return
  const { epoch } = state
  cx.send(agent.pid, AcknowledgeOperation, { epoch, operation_uuid, status_uuid: status.uuid })
  removeOperation(state, agent, operationKey(operation_uuid))
}

/** ACKNOWLEDGE_OPERATION_STATUS. */
export function acknowledgeOperation(
  state: MasterState,
  framework: Framework,
  { acknowledge_operation_status: acknowledgement }: CallOf<'ACKNOWLEDGE_OPERATION_STATUS'>,
  cx: Context,
): Failure | undefined {
  const { operation_id, uuid } = acknowledgement
  const operation = framework.operations.get(operation_id.value)
  const agentId = operation?.agent_id?.value ?? ''
  const agent = state.agents.get(agentId)
  if (operation === undefined || agent === undefined) {
    return failure('NOT_FOUND', { kind: 'operation', id: operation_id.value })
  }
  if (!agent.connected) return failure('AGENT_DISCONNECTED', { agent_id: agent.id })
  const status = operation.latest_status
  if (status.uuid === undefined || operationKey(status.uuid) !== operationKey({ value: uuid })) {
    const problem = 'acknowledge_operation_status.uuid: does not match the latest status'
    return failure('INVALID_MESSAGE', { problem })
  }
  acknowledgeEnd(state, agent, { operation_uuid: operation.uuid, status }, cx)
  return undefined
}

/** RECONCILE_OPERATIONS: answers for each named operation, known or not, or for all known ones. */
export function reconcileOperations(
  state: MasterState,
  framework: Framework,
  { reconcile_operations: { operations = [] } }: CallOf<'RECONCILE_OPERATIONS'>,
  cx: Context,
): undefined {
  if (operations.length === 0) {
    for (const { latest_status } of framework.operations.values()) {
      sendOperationStatus(state, framework, withoutUuid(latest_status), cx)
    }
  }
  for (const { operation_id, agent_id } of operations) {
    const known = framework.operations.get(operation_id.value)
    const status = known
      ? withoutUuid(known.latest_status)
      : defined({ operation_id, state: unknownOperationState(state, agent_id?.value), agent_id })
    sendOperationStatus(state, framework, status, cx)
  }
}

function unknownOperationState(state: MasterState, agentId: string | undefined): OperationState {
  if (agentId === undefined) return 'OPERATION_UNKNOWN'
  if (isAwaited(state, agentId)) return 'OPERATION_RECOVERING'
  if (state.agents.has(agentId)) return 'OPERATION_UNKNOWN'
  if (state.registry.unreachable.has(agentId)) return 'OPERATION_UNREACHABLE'
  return state.registry.gone.has(agentId) ? 'OPERATION_GONE_BY_OPERATOR' : 'OPERATION_UNKNOWN'
}

function withoutUuid({ uuid: _, ...status }: OperationStatus): OperationStatus {
  return status
}

/**
 * Operations that were sent but that the agent does not list. It must report their outcome.
 * Operations that it has reported as ended are removed.
 */
export function missingOperations(
  state: MasterState,
  agent: Agent,
  listed: readonly Operation[],
): OperationReference[] {
  const there = new Set(listed.map(({ uuid }) => operationKey(uuid)))
  const missing: OperationReference[] = []
  for (const [key, operation] of [...agent.operations]) {
    if (there.has(key)) continue
    if (hasEnded(operation)) {
      removeOperation(state, agent, key)
      continue
    }
    const { framework_id, uuid, latest_status } = operation
    const { operation_id } = latest_status
    missing.push(defined({ framework_id, operation_uuid: uuid, operation_id }))
  }
  return missing
}
