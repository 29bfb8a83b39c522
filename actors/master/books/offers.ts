/**
 * Transitions of offers. An offer belongs to one framework in one role, and to one agent. However
 * it ends, the allocator is told exactly once what happened to its resources.
 */

import {
  RecoverResources,
  type Share,
  UpdateAllocation,
  UseResources,
} from '../../../protocol/allocator/index.ts'
import { encode } from '../../../protocol/encoding/codec.ts'
import { type OfferRange, serialIn } from '../../../protocol/scheduler/compact-offers.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import type { OfferId, Resource } from '../../../protocol/v1/index.ts'
import { invariant } from '../../../src/base/invariant.ts'
import {
  type Conversion,
  none,
  type Resources,
  settleAccept,
  sum,
} from '../../../src/resources/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { count } from './counters.ts'
import { sendEvent } from './events.ts'
import type { Agent, Framework, MasterState, Offer, OfferBatch } from './state.ts'
import { open } from './write.ts'

export function addOffers(state: MasterState, batch: OfferBatch, cx: Context): void {
  const { lent } = state.offers
  open(state).offers.add(batch, cx.monotonic())
  if (state.offers.lent > lent) count(state, 'master/offers_lent', state.offers.lent - lent)
  count(state, 'master/offers_made', batch.shares.length)
}

/** The sum of these offers. */
export function resourcesOf(offers: readonly Offer[]): Resources {
  return sum(offers.map(({ share }) => share.resources as Resources & Resource[]))
}

/** Ends the named offers. Ignores offers that have ended or belong to other frameworks. */
export function declineOffers(
  state: MasterState,
  framework: Framework,
  ids: readonly OfferId[],
  ranges: readonly OfferRange[],
  refuseSeconds: number | undefined,
  cx: Context,
): void {
  const { offers, taken } = open(state)
  const declined: Share[] = []
  let oldestMs = cx.monotonic()
  for (const { id_prefix, first, count } of ranges) {
    if (id_prefix !== offers.prefix) continue
    oldestMs = Math.min(oldestMs, offers.take(framework, first, count, declined))
  }
  for (const { value } of ids) {
    const serial = serialIn(value, offers.prefix)
    if (serial === undefined) continue
    oldestMs = Math.min(oldestMs, offers.take(framework, serial, 1, declined))
    if (framework.offersTaken > 0 && taken.peek(value)?.offer.framework === framework)
      taken.delete(value)
  }
  if (declined.length === 0) return
  count(state, 'master/offers_declined', declined.length)
  open(framework).answerMs = cx.monotonic() - oldestMs
  returnShares(state, declined, refuseSeconds, cx, { answer_ms: framework.answerMs })
}

/**
 * Removes an offer from the books. Its resources stay allocated until `returnShares` or
 * `settleOffers`. Only a lent offer may have ended already, because it holds no resources.
 */
function takeOffer(state: MasterState, { framework, serial, share }: Offer): void {
  const taken: Share[] = []
  open(state).offers.take(framework, serial, 1, taken)
  invariant(taken.length === 1 || share.lent, 'the resources of an offer are given back only once')
}

/** The same for the offers of an ACCEPT, which are remembered to recognise a repeated call. */
export function acceptOffers(state: MasterState, offers: readonly Offer[], cx: Context): void {
  let oldestMs = Number.POSITIVE_INFINITY
  for (const offer of offers) {
    const { id } = offer
    takeOffer(state, offer)
    open(state).accepted.set(id, true)
    if (offer.share.lent) open(state).taken.delete(id)
    oldestMs = Math.min(oldestMs, offer.createdMs)
  }
  open(offers[0]!.framework).answerMs = cx.monotonic() - oldestMs
}

/**
 * Ends offers without notifying their frameworks.
 * @param refuseSeconds how long the same resources are not offered to them again
 */
export function endOffers(
  state: MasterState,
  offers: readonly Offer[],
  cx: Context,
  refuseSeconds?: number,
): void {
  for (const offer of offers) takeOffer(state, offer)
  const shares = offers.map(({ share }) => share)
  returnShares(state, shares, refuseSeconds, cx)
}

/** Ends offers and notifies their frameworks. */
export function rescindOffers(
  state: MasterState,
  offers: readonly Offer[],
  cx: Context,
  refuseSeconds?: number,
): void {
  const watched = isWatched(state, cx)
  for (const { id, framework } of offers) {
    const event = { type: 'RESCIND', rescind: { offer_id: { value: id } } } as const
    sendEvent(state, framework, event, cx)
    if (watched) cx.publish(state.subjects.offers(framework.id), encode(event))
  }
  count(state, 'master/offers_rescinded', offers.length)
  endOffers(state, offers, cx, refuseSeconds)
}

/** Number of offers ended in one step of `rescindAll`. */
const RESCINDED_PER_STEP = 50

/**
 * Rescinds any number of offers, step by step. Skips offers that have ended in the meantime.
 * Returns the number of rescinded ones.
 */
export function* rescindAll(
  state: MasterState,
  offers: readonly Offer[],
  cx: Context,
): Generator<void, number> {
  let ended = 0
  for (let at = 0; at < offers.length; at += RESCINDED_PER_STEP) {
    const portion = offers
      .slice(at, at + RESCINDED_PER_STEP)
      .filter((offer) => state.offers.get(offer.id) === offer)
    rescindOffers(state, portion, cx)
    ended += portion.length
    yield
  }
  return ended
}

/** Whether an operator is watching offers. */
export function isWatched({ offersWatchedUntilMs }: MasterState, cx: Context): boolean {
  return cx.monotonic() < offersWatchedUntilMs
}

/** Number of shares in one message to the allocator, which needs a few microseconds for each. */
export const SHARES_MAX = 500

/**
 * Frees offered resources. With `refuseSeconds`, they are not offered to the same framework for
 * that long. `answer` tells that the framework itself has given them back.
 */
export function returnShares(
  state: MasterState,
  shares: readonly Share[],
  refuseSeconds: number | undefined,
  cx: Context,
  answer?: Pick<Payload<typeof RecoverResources>, 'answer_ms' | 'launched'>,
): void {
  const filter = refuseSeconds === undefined ? {} : { refuse_seconds: refuseSeconds }
  for (let at = 0; at < shares.length; at += SHARES_MAX) {
    const body = { shares: shares.slice(at, at + SHARES_MAX), used: false, ...filter, ...answer }
    // Frozen, so that it is not copied. Nothing changes a share.
    cx.send(state.allocator, RecoverResources, Object.freeze(body))
  }
}

/**
 * The result of an ACCEPT so far. Resources have no role, because all offers are for the same one.
 */
export interface Outcome {
  readonly framework: Framework
  readonly agent: Agent
  readonly role: string
  readonly offered: Resources
  /** Resources that no operation has used, including unused results of conversions. */
  remaining: Resources
  /** Resized volumes, and the disk space removed from them. */
  resized: Resources
  /** Resources that tasks and executors now use. */
  used: Resources
  /** Additional copies of shared volumes, beyond the offered ones. */
  copies: Resources
  readonly conversions: Conversion[]
}

/** Reports the results of an ACCEPT to the allocator, and returns unused resources. */
export function settleOffers(
  state: MasterState,
  outcome: Outcome,
  refuseSeconds: number | undefined,
  cx: Context,
): void {
  const { agent, offered, remaining, resized, used, copies, conversions } = outcome
  invariant(state.agentsBySlot[agent.slot] === agent, 'an accepted offer has an agent in the books')
  const owner = {
    framework_id: outcome.framework.id,
    role: outcome.role,
    agent_id: agent.id,
  }
  const share = (resources: readonly Resource[]) => ({ resources: [...resources], ...owner })
  if (conversions.length > 0 || copies.length > 0) {
    cx.send(state.allocator, UpdateAllocation, {
      ...owner,
      conversions: conversions.map(conversionDocument),
      copies: [...copies],
    })
  }
  const answer = { answer_ms: outcome.framework.answerMs, launched: used.length > 0 }
  if (answer.launched) {
    // Frozen, so that it is not copied.
    const body = Object.freeze({ shares: [share(used)], answer_ms: answer.answer_ms })
    cx.send(state.allocator, UseResources, body)
  }
  const { converted, declined } =
    conversions.length === 0
      ? { converted: none, declined: remaining }
      : settleAccept(offered, remaining, resized)
  if (converted.length > 0) returnShares(state, [share(converted)], undefined, cx)
  if (declined.length > 0) returnShares(state, [share(declined)], refuseSeconds, cx, answer)
}

/** A conversion in the allocator's format. */
export function conversionDocument({ consumed, converted }: Conversion): {
  consumed: Resource[]
  converted: Resource[]
} {
  return { consumed: [...consumed], converted: [...converted] }
}
