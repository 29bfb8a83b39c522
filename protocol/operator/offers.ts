/**
 * Operator calls about offers. They are Meseta's own, and part of the master's family in
 * operator.ts.
 */

import Type, { type Static } from 'typebox'
import { NominatedRoom, OfferReason } from '../allocator/offer-reasons.ts'
import { offerGrantFields, offerGrantKey } from '../master/offer-grants.ts'
import { accepted, answered } from '../schemas/calls.ts'
import { member } from '../schemas/family.ts'
import { list } from '../schemas/paging.ts'
import { named } from '../schemas/schema.ts'
import { FrameworkInfo } from '../v1/framework.ts'
import { AgentId, FrameworkId, OfferId, TimeInfo } from '../v1/ids.ts'
import { Offer } from '../v1/offer.ts'

/** Mesos shows offers only within frameworks. */
export const GetOffers = list('GET_OFFERS', 'All pending offers.', {
  get_offers: Type.Object({ offers: Type.Array(Offer) }),
})

/** Meseta only: in Mesos an offer ends by time-out or when something conflicts with it. */
export const RescindOffers = answered(
  'RESCIND_OFFERS',
  'Rescinds offers and frees their resources.',
  {
    rescind_offers: Type.Object({
      /** These offers, all of them or none. */
      offer_ids: Type.Optional(Type.Array(OfferId)),
      /**
       * The offers of a framework or of an agent. With both, only the framework's offers on the
       * agent.
       */
      framework_id: Type.Optional(FrameworkId),
      agent_id: Type.Optional(AgentId),
      /** All offers. */
      all: Type.Optional(Type.Boolean()),
    }),
  },
  {
    rescind_offers: Type.Object({
      /** Number of rescinded offers. */
      count: Type.Integer(),
    }),
  },
)

/**
 * Meseta only. Offers are published to operators only on request, because they are most of a
 * master's traffic.
 */
export const WatchOffers = answered(
  'WATCH_OFFERS',
  'Publishes the events OFFERS and RESCIND of all frameworks on another subject too.',
  {},
  {
    watch_offers: Type.Object({
      /** Subscribe to this subject. Its last token is the id of the framework. */
      subject: Type.String(),
      /** The watch ends after this time unless it is renewed. */
      seconds: Type.Integer(),
    }),
  },
)

const offerExplanation = Type.Object({
  agent_id: AgentId,
  hostname: Type.String(),
  role: Type.String(),
  reason: OfferReason,
  /** The reason as a sentence, with details. */
  message: Type.String(),
  /** The time at which the obstacle ends by itself: a filter, or the pause after a failover. */
  until: Type.Optional(TimeInfo),
  /** The framework's offers of this agent in this role. */
  offer_ids: Type.Optional(Type.Array(OfferId)),
  /** CLAIMED: the room is for this framework. */
  nomination: Type.Optional(NominatedRoom),
})
/** Why one agent is or is not currently offered to a framework in one of its roles. */
export interface OfferExplanation extends Static<typeof offerExplanation> {}
export const OfferExplanation = named<OfferExplanation>('OfferExplanation', offerExplanation)

/** In Mesos this requires the master's log. */
export const ExplainOffers = list(
  'EXPLAIN_OFFERS',
  'Explains for each agent why it is or is not offered to a framework.',
  { explain_offers: Type.Object({ explanations: Type.Array(OfferExplanation) }) },
  {
    explain_offers: Type.Object({
      framework_id: Type.Optional(FrameworkId),
      /** Instead of an id: what if such a framework subscribed? */
      framework_info: Type.Optional(FrameworkInfo),
      /** Only this agent. */
      agent_id: Type.Optional(AgentId),
      /** Only the agents on which room is kept for the framework. */
      nominated: Type.Optional(Type.Boolean()),
    }),
  },
)

const offerGrantState = Type.Object({
  ...offerGrantFields,
  /** The frameworks that have it now, once for each of their roles. */
  applies_to: Type.Array(
    Type.Object({ framework_id: FrameworkId, name: Type.String(), role: Type.String() }),
  ),
})
/** A grant of exclusive offers as the master sees it. */
export interface OfferGrantState extends Static<typeof offerGrantState> {}
export const OfferGrantState = named<OfferGrantState>('GetOfferGrants.Grant', offerGrantState)

export const GetOfferGrants = list('GET_OFFER_GRANTS', 'The grants of exclusive offers.', {
  get_offer_grants: Type.Object({ grants: Type.Array(OfferGrantState) }),
})

export const UpdateOfferGrant = member(
  'UPDATE_OFFER_GRANT',
  'Grants exclusive offers, or changes a grant. Rescinds the offers that this affects.',
  { update_offer_grant: Type.Object(offerGrantFields) },
  accepted,
)

export const RemoveOfferGrant = member(
  'REMOVE_OFFER_GRANT',
  'Ends a grant of exclusive offers, and rescinds its offers.',
  { remove_offer_grant: Type.Object(offerGrantKey) },
  accepted,
)

/** All of these calls, which a master accepts. */
export const offerCalls = [
  GetOffers,
  RescindOffers,
  WatchOffers,
  ExplainOffers,
  GetOfferGrants,
  UpdateOfferGrant,
  RemoveOfferGrant,
] as const

/** An offer counts as held once its framework has left it unanswered for this long. */
export const HELD_OFFER_MS = 10_000
