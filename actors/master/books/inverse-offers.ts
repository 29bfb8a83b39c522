/** Transitions of inverse offers: requests to frameworks to give agents back before their maintenance. */

import { UpdateInverseOffer } from '../../../protocol/allocator/index.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import type { InverseOfferStatus } from '../../../protocol/v1/index.ts'
import { defined } from '../../../src/base/defined.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { sendEvent } from './events.ts'
import type { Agent, Framework, InverseOffer, MasterState } from './state.ts'
import { withEntry, withoutEntry } from './tables.ts'
import { open } from './write.ts'

export function addInverseOffer(state: MasterState, parts: Omit<InverseOffer, 'id'>): InverseOffer {
  const offer = { id: open(state).offers.reserveId(), ...parts }
  open(state).inverseOffers.set(offer.id, offer)
  return offer
}

/** Stores the last answer of a framework, for operators. */
export function recordInverseAnswer(agent: Agent, answer: InverseOfferStatus): void {
  const { framework_id } = answer
  open(agent).inverseAnswers = withEntry(agent.inverseAnswers, framework_id.value, answer)
}

/** Removes the answers of a framework that has ended. */
export function forgetInverseAnswers(state: MasterState, frameworkId: string): void {
  for (const agent of state.agents.values()) {
    open(agent).inverseAnswers = withoutEntry(agent.inverseAnswers, frameworkId)
  }
}

/**
 * Ends inverse offers without notifying their frameworks.
 * @param refuse_seconds how long the frameworks are not asked again
 */
export function endInverseOffers(
  state: MasterState,
  offers: readonly InverseOffer[],
  refuse_seconds: number | undefined,
  cx: Context,
): void {
  if (offers.length === 0) return
  for (const { id } of offers) open(state).inverseOffers.delete(id)
  const subjects = offers.map(({ framework, agent }) => ({
    framework_id: framework.id,
    agent_id: agent.id,
  }))
  returnInverseOffers(state, subjects, refuse_seconds, cx)
}

/** Lets the allocator ask these frameworks for these agents again. */
export function returnInverseOffers(
  state: MasterState,
  inverse_offers: Payload<typeof UpdateInverseOffer>['inverse_offers'],
  refuse_seconds: number | undefined,
  cx: Context,
): void {
  cx.send(state.allocator, UpdateInverseOffer, defined({ inverse_offers, refuse_seconds }))
}

/** Ends inverse offers and notifies their frameworks. */
export function rescindInverseOffers(
  state: MasterState,
  which: (offer: InverseOffer) => boolean,
  cx: Context,
): void {
  const offers = [...state.inverseOffers.values()].filter(which)
  for (const { id, framework } of offers) {
    const rescind_inverse_offer = { inverse_offer_id: { value: id } }
    sendEvent(state, framework, { type: 'RESCIND_INVERSE_OFFER', rescind_inverse_offer }, cx)
  }
  endInverseOffers(state, offers, undefined, cx)
}

/** Ends the inverse offers of a subscription that has ended. */
export function endInverseOffersOf(state: MasterState, framework: Framework, cx: Context): void {
  const own = [...state.inverseOffers.values()].filter((offer) => offer.framework === framework)
  endInverseOffers(state, own, undefined, cx)
}
