/**
 * ACCEPT: checks the offers, applies the operations, and declines the rest. All of this happens in
 * one turn, so no agent can leave between the check and the use of its offers. Only lent offers
 * take longer, because their resources must be acquired first.
 */

import { type Failure, fail } from '../../../protocol/errors.ts'
import { ok, type Result } from '../../../protocol/result.ts'
import type { CallOf } from '../../../protocol/scheduler/index.ts'
import { clipped } from '../../../protocol/sizes.ts'
import type { OfferId, OfferOperation } from '../../../protocol/v1/index.ts'
import type { Resources } from '../../../src/resources/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { permittedLaunch } from '../access/launches.ts'
import { sendStatus } from '../books/events.ts'
import { rescindConflicts, takenOffer } from '../books/lending.ts'
import { acceptOffers, endOffers, resourcesOf, settleOffers } from '../books/offers.ts'
import type { Framework, MasterState, Offer } from '../books/state.ts'
import { masterStatus, stateForFramework } from '../books/statuses.ts'
import type { Answer } from '../operator/answer.ts'
import { operationError } from '../tasks/operations.ts'
import { type Acceptance, newAcceptance } from './accept-state.ts'
import { acquire } from './acquisition.ts'
import { convert } from './conversion.ts'
import { launch, launchGroup } from './launch.ts'
import { refuseSeconds } from './making.ts'
import { isLaunch, tasksOf } from './operations.ts'

/** @param arrivedMs when the call arrived, if it has waited behind another */
export function accept(
  state: MasterState,
  framework: Framework,
  { accept: { offer_ids = [], operations = [], filters } }: CallOf<'ACCEPT'>,
  answer: Answer,
  cx: Context,
  arrivedMs?: number,
): undefined {
  const own = ownOffers(state, framework, offer_ids)
  if (!own.ok) {
    refuse(state, framework, offer_ids, operations, own.error, cx)
    return answer(own)
  }
  const offers = own.value
  const [{ agent, share }] = offers as [Offer]
  const seconds = refuseSeconds(filters)
  const apply = (offered: Resources) => {
    const acceptance = newAcceptance({ state, framework, agent, role: share.role, cx, offered })
    for (const operation of operations) carryOut(acceptance, operation)
    settleOffers(state, acceptance, seconds, cx)
    if (acceptance.used.length + acceptance.conversions.length > 0)
      rescindConflicts(state, agent, framework, cx)
    answer(ok({}))
  }
  if (!offers.some((offer) => offer.share.lent)) {
    acceptOffers(state, offers, cx)
    return void apply(resourcesOf(offers))
  }
  acquire(state, { offers, operations, refuseSeconds: seconds, arrivedMs }, cx, (acquired) => {
    if (acquired.ok) return apply(acquired.value)
    dropOperations(state, framework, operations, acquired.error, false, cx)
    answer(acquired)
  })
}

/** The offers named in the call, or the reason why they cannot be accepted together. */
function ownOffers(
  state: MasterState,
  framework: Framework,
  ids: readonly OfferId[],
): Result<Offer[], Failure> {
  if (ids.length === 0)
    return fail('INVALID_OFFERS', { problem: 'accept.offer_ids: must not be empty' })
  const offers = new Set<Offer>()
  for (const { value } of ids) {
    const offer = state.offers.get(value) ?? takenOffer(state, value)
    if (offer?.framework !== framework) {
      const reason = 'it was accepted, declined or rescinded, or belongs to another framework'
      return fail('OFFER_STALE', { offer_id: value, reason })
    }
    if (offers.has(offer)) {
      return fail('INVALID_OFFERS', { problem: `accept.offer_ids: duplicate offer ${value}` })
    }
    offers.add(offer)
  }
  const all = [...offers]
  const [{ agent, share }] = all as [Offer]
  if (all.some((offer) => offer.agent !== agent)) {
    return fail('INVALID_OFFERS', { problem: 'accept.offer_ids: must all be for the same agent' })
  }
  if (all.some((offer) => offer.share.role !== share.role)) {
    return fail('INVALID_OFFERS', { problem: 'accept.offer_ids: must all be for the same role' })
  }
  return ok(all)
}

function isLaunched({ tasks, unreachable, completed }: Framework, taskId: string): boolean {
  return (
    tasks.has(taskId) ||
    unreachable.has(taskId) ||
    completed.findLast(({ task_id }) => task_id.value === taskId) !== undefined
  )
}

/** Ends the valid offers of a refused call, and tells the framework that its tasks were dropped. */
function refuse(
  state: MasterState,
  framework: Framework,
  ids: readonly OfferId[],
  operations: readonly OfferOperation[],
  refusal: Failure,
  cx: Context,
): void {
  const own = ids.flatMap(({ value }) => {
    const offer = state.offers.get(value)
    return offer?.framework === framework ? [offer] : []
  })
  endOffers(state, [...new Set(own)], cx)
  // The broker may deliver a call twice. The second copy must not drop the tasks that the first one
  // launched. With other offers, the same id means another task.
  const isRepeated = ids.every(({ value }) => state.accepted.has(value))
  dropOperations(state, framework, operations, refusal, isRepeated, cx)
}

function dropOperations(
  state: MasterState,
  framework: Framework,
  operations: readonly OfferOperation[],
  refusal: Failure,
  isRepeated: boolean,
  cx: Context,
): void {
  const message = clipped(refusal.message)
  for (const operation of operations) {
    for (const { task_id, agent_id, executor } of tasksOf(operation)) {
      if (isRepeated && isLaunched(framework, task_id.value)) continue
      const status = {
        ...masterStatus(task_id.value, stateForFramework(framework, 'TASK_DROPPED'), cx),
        reason: 'REASON_INVALID_OFFERS',
        message,
        agent_id,
        ...(executor !== undefined && { executor_id: executor.executor_id }),
      } as const
      sendStatus(state, framework, status, cx)
    }
    if (isLaunch(operation) || (isRepeated && operation.id === undefined)) continue
    operationError(state, framework, operation, message, cx)
  }
}

function carryOut(acceptance: Acceptance, given: OfferOperation): void {
  const operation = permittedLaunch(acceptance, given)
  const { type = 'UNKNOWN' } = operation
  if (type === 'LAUNCH') launch(acceptance, operation)
  else if (type === 'LAUNCH_GROUP') launchGroup(acceptance, operation)
  else if (type !== 'UNKNOWN') convert(acceptance, operation)
}
