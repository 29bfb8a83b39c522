/**
 * Reservations and volumes for operators. The master rescinds offers one by one until the operation
 * fits into the free resources. The allocator decides: it may just have offered some of them, and
 * then these offers are rescinded too. It also holds the members of teams to the quotas, because it
 * sees all offers and all other reservations in one order.
 */
import { type QuotaShortage, UpdateAvailable } from '../../../protocol/allocator/index.ts'
import { type Failure, fail } from '../../../protocol/errors.ts'
import { ok, type Result } from '../../../protocol/result.ts'
import type { OfferOperation } from '../../../protocol/v1/index.ts'
import {
  applyOperation,
  type Checked,
  type Conversion,
  conversionsOf,
  formatFault,
  merge,
  type Resources,
  subtract,
} from '../../../src/resources/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { conversionDocument, rescindOffers } from '../books/offers.ts'
import { sendTotalToAllocator } from '../books/reports.ts'
import { usedOnAgent } from '../books/shares.ts'
import type { Agent, MasterState } from '../books/state.ts'
import { applyToTotal, contextOf, problemOf, rescindVolumes } from '../offers/conversion.ts'
import { isMember, partProblem } from '../offers/team-reservations.ts'
import { capacityProblem, sendOperation } from '../tasks/operations.ts'
import type { Answer } from './answer.ts'
import { operationOf, type ResourceCall } from './resource-calls.ts'
import { makeRoom } from './resource-quota.ts'

/** How often the master rescinds new offers before it refuses the call. */
const ATTEMPTS_MAX = 5

/** How long the frameworks of rescinded offers are not offered the same resources again. */
const REFUSE_SECONDS = 5

/** The reservations of members that wait for the allocator. */
const pendingOf = new WeakMap<MasterState, Set<OfferOperation>>()

export function changeResources(
  state: MasterState,
  call: ResourceCall,
  caller: string | undefined,
  answer: Answer,
  cx: Context,
): undefined {
  const { agentId: agent_id, operation } = operationOf(call)
  const agent = state.agents.get(agent_id)
  if (agent === undefined) return answer(fail('UNKNOWN_AGENT', { agent_id }))
  if (!agent.connected) return answer(fail('AGENT_DISCONNECTED', { agent_id }))
  const problem =
    capacityProblem(state, agent, undefined, operation) ??
    problemOf(operation, contextOf(agent, undefined))
  if (problem !== undefined) return answer(fail('INVALID_RESOURCES', { problem }))
  if (operation.type !== 'RESERVE' || !isMember(state, caller))
    return attempt(state, { agent, operation, answer, isLimited: false }, 1, cx)
  const pending = pendingOf.get(state) ?? new Set()
  const excess = partProblem(state, operation, pending)
  if (excess !== undefined) return answer(fail('NOT_AVAILABLE', { problem: excess }))
  pendingOf.set(state, pending.add(operation))
  const end: Answer = (outcome) => {
    pending.delete(operation)
    answer(outcome)
  }
  attempt(state, { agent, operation, answer: end, isLimited: true }, 1, cx)
}

interface Change {
  readonly agent: Agent
  readonly operation: OfferOperation
  readonly answer: Answer
  /** Whether quotas apply. */
  readonly isLimited: boolean
}

function attempt(state: MasterState, change: Change, attempts: number, cx: Context): undefined {
  const { agent, operation, answer, isLimited } = change
  const room = rescindConflictingOffers(state, agent, operation, cx)
  if (!room.ok) return answer(fail('NOT_AVAILABLE', { problem: formatFault(room.error) }))
  const conversions = room.value.map(conversionDocument)
  const update = { agent_id: agent.id, conversions, ...(isLimited && { within_quota: true }) }
  const { resourceVersion } = agent
  cx.ask(state.allocator, UpdateAvailable, update, {}, (outcome) => {
    if (outcome.ok) return answer(carryOut(state, change, resourceVersion, cx))
    const { code, message, details } = outcome.error
    const { shortage } = (details ?? {}) as { readonly shortage?: QuotaShortage }
    const problem = shortage && makeRoom(state, shortage, REFUSE_SECONDS, cx)
    if (problem !== undefined) return answer(fail('NOT_AVAILABLE', { problem }))
    // Allocations that crossed the request arrived before its answer, and have become offers.
    if (code === 'NOT_AVAILABLE' && attempts < ATTEMPTS_MAX) {
      return attempt(state, change, attempts + 1, cx)
    }
    answer(fail('NOT_AVAILABLE', { problem: message }))
  })
}

/**
 * Rescinds offers until the operation fits into resources that neither tasks nor offers use.
 * Returns its conversions. If it would not fit even without any offers, rescinds none and returns
 * the reason.
 */
function rescindConflictingOffers(
  state: MasterState,
  agent: Agent,
  operation: OfferOperation,
  cx: Context,
): Checked<readonly Conversion[]> {
  const unused = subtract(agent.total, usedOnAgent(agent))
  const fits = applyOperation(unused, operation)
  if (!fits.ok) return fits
  for (const offer of [...agent.offers]) {
    if (applyOperation(freeOf(agent, unused), operation).ok) break
    rescindOffers(state, [offer], cx, REFUSE_SECONDS)
  }
  return conversionsOf(operation)
}

function freeOf(agent: Agent, unused: Resources): Resources {
  return subtract(unused, merge([...agent.offers].flatMap(({ share }) => share.resources)))
}

/** The allocator has agreed. The decision was based on the agent's report `resourceVersion`. */
function carryOut(
  state: MasterState,
  { agent, operation }: Change,
  resourceVersion: string,
  cx: Context,
): Result<object, Failure> {
  const { id: agent_id } = agent
  if (state.agents.get(agent_id) !== agent) return fail('UNKNOWN_AGENT', { agent_id })
  if (agent.resourceVersion !== resourceVersion) {
    sendTotalToAllocator(state, agent, cx)
    const problem = 'the agent has re-registered in the meantime'
    return fail('NOT_AVAILABLE', { problem })
  }
  const applied = applyToTotal(agent, operation, cx)
  if (!applied.ok) return fail('NOT_AVAILABLE', { problem: formatFault(applied.error) })
  sendOperation(state, agent, undefined, operation, cx)
  // For the allocator, a shared volume is free even while it is offered.
  if (operation.type === 'DESTROY') rescindVolumes(state, agent, operation, cx)
  return ok({})
}
