/**
 * Inverse offers ask frameworks to give agents back before their maintenance. A framework may
 * decline and keep its resources. Answers are stored for operators.
 */

import type { InverseAllocation } from '../../../protocol/allocator/index.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import type { InverseOffer as Document, Filters, OfferId } from '../../../protocol/v1/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { sendEvent } from '../books/events.ts'
import {
  addInverseOffer,
  endInverseOffers,
  recordInverseAnswer,
  rescindInverseOffers,
  returnInverseOffers,
} from '../books/inverse-offers.ts'
import {
  type Framework,
  type InverseOffer,
  isActive,
  type MasterState,
  toTimeInfo,
} from '../books/state.ts'
import { refuseSeconds, reportForeignId } from './making.ts'

/**
 * Maximum number of inverse offers in one event: about 300 bytes each, within the limit of every
 * broker.
 */
const EVENT_INVERSE_OFFERS_MAX = 500

/**
 * INVERSE_ALLOCATION: makes an inverse offer for each entry whose framework is connected and whose
 * agent is registered.
 */
export function makeInverseOffers(
  state: MasterState,
  { inverse_offers: asked }: Payload<typeof InverseAllocation>,
  cx: Context,
): void {
  const createdMs = cx.monotonic()
  const made: InverseOffer[] = []
  const unasked: Array<{ framework_id: string; agent_id: string }> = []
  for (const { framework_id, agent_id, unavailability } of asked) {
    const framework = state.frameworks.get(framework_id)
    const agent = state.agents.get(agent_id)
    if (framework === undefined || !isActive(framework) || agent?.unavailability === undefined) {
      unasked.push({ framework_id, agent_id })
      continue
    }
    made.push(addInverseOffer(state, { framework, agent, unavailability, createdMs }))
  }
  if (unasked.length > 0) returnInverseOffers(state, unasked, undefined, cx)
  for (const [framework, batch] of Map.groupBy(made, ({ framework }) => framework)) {
    for (let i = 0; i < batch.length; i += EVENT_INVERSE_OFFERS_MAX) {
      const part = batch.slice(i, i + EVENT_INVERSE_OFFERS_MAX)
      const inverse_offers = { inverse_offers: part.map(inverseOfferDocument) }
      sendEvent(state, framework, { type: 'INVERSE_OFFERS', inverse_offers }, cx)
    }
  }
  if (state.options.offer_timeout_ms > 0 && made.length > 0) awaitTimeout(state, cx)
}

/** Has no resources, because it is for the whole agent. */
export function inverseOfferDocument({ id, framework, agent, ...rest }: InverseOffer): Document {
  return {
    id: { value: id },
    framework_id: { value: framework.id },
    agent_id: { value: agent.id },
    unavailability: rest.unavailability,
  }
}

/** A single timer for all, because they are stored in the order of their creation. */
function awaitTimeout(state: MasterState, cx: Context): void {
  const [oldest] = state.inverseOffers.values()
  if (oldest === undefined) return
  const { offer_timeout_ms } = state.options
  const dueMs = oldest.createdMs + offer_timeout_ms
  cx.after('inverse offer time-out', Math.max(0, dueMs - cx.monotonic()), () => {
    const nowMs = cx.monotonic()
    rescindInverseOffers(state, ({ createdMs }) => createdMs + offer_timeout_ms <= nowMs, cx)
    awaitTimeout(state, cx)
  })
}

/** ACCEPT_INVERSE_OFFERS and DECLINE_INVERSE_OFFERS. Ignores ended inverse offers. */
export function answerInverseOffers(
  state: MasterState,
  framework: Framework,
  status: 'ACCEPT' | 'DECLINE',
  answer: { inverse_offer_ids?: OfferId[]; filters?: Filters },
  cx: Context,
): undefined {
  const { inverse_offer_ids: ids = [] } = answer
  const call = `${status}_INVERSE_OFFERS`
  reportForeignId(state, framework, call, `${call.toLowerCase()}.inverse_offer_ids`, ids, cx)
  const own = ids.flatMap(({ value }) => {
    const offer = state.inverseOffers.get(value)
    return offer?.framework === framework ? [offer] : []
  })
  const timestamp = toTimeInfo(cx.now())
  for (const { agent } of own) {
    recordInverseAnswer(agent, { status, framework_id: { value: framework.id }, timestamp })
  }
  endInverseOffers(state, own, refuseSeconds(answer.filters), cx)
}
