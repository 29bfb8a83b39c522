/**
 * Operations on resources, for ACCEPT and for operators. The master checks an operation, assumes
 * that it will succeed, and sends it to the agent.
 */

import { encode } from '../../../protocol/encoding/codec.ts'
import { err } from '../../../protocol/result.ts'
import { excessText, ORDINARY_BYTES, sizeOf } from '../../../protocol/sizes.ts'
import type { OfferOperation, Resource } from '../../../protocol/v1/index.ts'
import { defined } from '../../../src/base/defined.ts'
import {
  add,
  allocatedOperation,
  applyOperation,
  type Checked,
  type Conversion,
  checkOperation,
  contains,
  conversionsOf,
  fault,
  filter,
  formatFault,
  isShared,
  isSpeculative,
  needsCheckpoint,
  type OperationContext,
  operationResources,
  type Resources,
  resources,
  subtract,
  sum,
  unallocatedOperation,
} from '../../../src/resources/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { askerOf, refusalOf } from '../access/index.ts'
import { permissionsForOperationOn } from '../access/permissions.ts'
import { rescindOffers } from '../books/offers.ts'
import { expectTotal } from '../books/reports.ts'
import { usedOnAgent } from '../books/shares.ts'
import type { Agent, Framework, MasterState } from '../books/state.ts'
import {
  capacityProblem,
  operationError,
  operationIdProblem,
  sendOperation,
} from '../tasks/operations.ts'
import type { Acceptance } from './accept-state.ts'
import { OPERATIONS_PER_ACCEPT_MAX } from './operations.ts'
import { isMember, partProblem } from './team-reservations.ts'

/**
 * Maximum number of resources into which operations may split one agent's resources. Each operation
 * examines all of them.
 */
const RESOURCES_MAX = 1000

/** Applies one operation of an ACCEPT. If it fails, the others continue. */
export function convert(acceptance: Acceptance, operation: OfferOperation): void {
  const { state, framework, agent, cx } = acceptance
  const problem = carryOut(acceptance, allocatedOperation(operation, acceptance.role))
  if (problem !== undefined) operationError(state, framework, operation, problem, cx)
  else if (operation.type === 'DESTROY') rescindVolumes(state, agent, operation, cx)
}

/** Returns the reason if it is refused. */
function carryOut(acceptance: Acceptance, operation: OfferOperation): string | undefined {
  const { state, framework, agent, role, remaining, cx } = acceptance
  if (++acceptance.attempts > OPERATIONS_PER_ACCEPT_MAX) {
    return `an ACCEPT can have at most ${OPERATIONS_PER_ACCEPT_MAX} operations on resources`
  }
  const problem =
    capacityProblem(state, agent, framework, operation) ??
    operationIdProblem(agent, framework, operation) ??
    problemOf(operation, contextOf(agent, framework)) ??
    foreignRoleProblem(operation, role) ??
    refusalOf(
      state,
      askerOf(framework),
      permissionsForOperationOn(agent, operation, framework.info.principal),
      cx,
    )?.message
  if (problem !== undefined) return problem
  const plain = unallocatedOperation(operation)
  const left = applyOperation(remaining, plain)
  if (!left.ok) return formatFault(left.error)
  // The offer is within the quotas already.
  const excess = isMember(state, framework.info.principal) ? partProblem(state, plain) : undefined
  if (excess !== undefined) return excess
  const applied = applyToTotal(agent, plain, cx)
  if (!applied.ok) return formatFault(applied.error)
  const conversions = applied.value
  acceptance.conversions.push(...conversions)
  if (isResize(operation)) {
    const consumed = sum(conversions.map((each) => each.consumed))
    acceptance.remaining = subtract(remaining, consumed)
    const results = conversions.map((each) => each.converted)
    acceptance.resized = sum([acceptance.resized, ...results])
  } else acceptance.remaining = left.value
  for (const { consumed, converted } of conversions) {
    const kept = subtract(acceptance.shared, filter(consumed, isShared))
    acceptance.shared = add(kept, filter(converted, isShared))
  }
  sendOperation(state, agent, framework, plain, cx)
  return undefined
}

/**
 * Applies an operation to the agent's total. Returns the conversions, or the reason for a refusal.
 */
export function applyToTotal(
  agent: Agent,
  plain: OfferOperation,
  { maxPayload }: Context,
): Checked<readonly Conversion[]> {
  const total = applyOperation(agent.total, plain)
  if (!total.ok) return total
  if (total.value.length > Math.max(RESOURCES_MAX, agent.total.length)) {
    return err(fault('LIMIT', '', `the agent would have more than ${RESOURCES_MAX} resources`))
  }
  // An offer of all of them must fit into one event, with the fields that it adds.
  const limit = Math.floor(maxPayload / 2)
  const size = sizeOf(total.value) < ORDINARY_BYTES ? 0 : encode(total.value, 'json').length
  if (size > limit && size > encode(agent.total, 'json').length) {
    return err(fault('LIMIT', '', `the agent's resources would have ${excessText(size, limit)}`))
  }
  expectTotal(agent, total.value)
  return conversionsOf(plain)
}

/** Why an operation is invalid, independent of available resources. */
export function problemOf(
  operation: OfferOperation,
  context: OperationContext,
): string | undefined {
  const { type = 'UNKNOWN' } = operation
  if (!isSpeculative(type))
    return `the operation ${type} needs a resource provider, but the agent has none`
  const found = checkOperation(operation, context)
  return found && formatFault(found)
}

/** The context for checks of an operation. Operators' operations have no framework. */
export function contextOf(agent: Agent, framework: Framework | undefined): OperationContext {
  const caller = framework && {
    roles: framework.roles,
    sharedResources: framework.capabilities.has('SHARED_RESOURCES'),
  }
  return {
    ...defined({ framework: caller, principal: framework?.info.principal }),
    capabilities: new Set(agent.capabilities),
    get checkpointed() {
      return filter(agent.total, needsCheckpoint)
    },
    // Computed on demand, because it involves all tasks of the agent.
    get used() {
      return usedOnAgent(agent)
    },
  }
}

function isResize({ type }: OfferOperation): boolean {
  return type === 'GROW_VOLUME' || type === 'SHRINK_VOLUME'
}

function foreignRoleProblem(operation: OfferOperation, role: string): string | undefined {
  for (const { place: fieldPath, resources } of operationResources(operation)) {
    const other = resources.find(({ allocation_info }) => allocation_info?.role !== role)
    if (other === undefined) continue
    return `${fieldPath}: is allocated to role '${other.allocation_info?.role}', but the offers to '${role}'`
  }
  return undefined
}

/** Rescinds other offers of a shared volume that is destroyed. */
export function rescindVolumes(
  state: MasterState,
  agent: Agent,
  operation: OfferOperation,
  cx: Context,
): void {
  const destroyed = unallocatedOperation(operation).destroy?.volumes ?? []
  const volumes = destroyed.map((volume) => resources([volume]))
  const holds = ({ share }: { share: { resources: readonly Resource[] } }) =>
    volumes.some((volume) => contains(share.resources as Resources, volume))
  rescindOffers(state, [...agent.offers].filter(holds), cx)
}
