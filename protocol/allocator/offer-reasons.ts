/** How an allocator explains its offers to operators and frameworks. */
import Type, { type Static } from 'typebox'
import { mapOf, named } from '../schemas/schema.ts'

/** Why an agent is or is not offered to a framework in one of its roles. */
export const OfferReason = Type.Enum([
  /** The framework holds it: as an offer, or in use by its tasks. */
  'HELD',
  /** Nothing prevents an offer, which follows in one of the next runs. */
  'OFFERABLE',
  /** Another framework was served first in the last allocation run. */
  'NOT_NEXT',
  /** Other frameworks use all of it. */
  'NOTHING_FREE',
  'FRAMEWORK_INACTIVE',
  'SUPPRESSED',
  /** After a failover nothing is offered until enough agents have returned. */
  'RECOVERING',
  /** The agent is disconnected, deactivated or draining. */
  'AGENT_INACTIVE',
  'NOT_WHITELISTED',
  /**
   * The framework lacks a capability that the agent or its free resources require, or vice versa.
   */
  'CAPABILITY',
  'CONSTRAINT',
  /** The free resources are reserved for other roles. */
  'RESERVED',
  /** The free resources would exceed the limit of the role's quota. */
  'QUOTA_LIMIT',
  /** The free resources are held back for the guarantees of other roles. */
  'HEADROOM',
  'BELOW_MINIMUM',
  /** The framework has requested other resources. */
  'NOT_REQUESTED',
  /** The framework declined it, and the filter is still active. */
  'REFUSED',
  /** Tasks of other roles are being preempted for the framework. */
  'PREEMPTING',
  /** The framework is asked to give resources back, or its tasks are killed. */
  'PREEMPTED',
  /** The free resources are kept for waiting tasks: by a preemption, or because smaller tasks overtake them. */
  'CLAIMED',
])
export type OfferReason = Static<typeof OfferReason>

const nomination = Type.Object({
  /** Number of the framework's tasks that the room is for. */
  tasks: Type.Integer(),
  /** The scalars of one of them, by name. */
  resources: mapOf(Type.Number()),
  /** What the room still lacks, by name. Ports and volumes are counted. */
  missing: mapOf(Type.Number()),
})
/** Room on one agent that is being kept for requested tasks, because smaller ones overtake them. */
export interface NominatedRoom extends Static<typeof nomination> {}
export const NominatedRoom = named<NominatedRoom>('NominatedRoom', nomination)

const explanation = Type.Object({
  agent_id: Type.String(),
  role: Type.String(),
  reason: OfferReason,
  /** The reason as a sentence, with details. */
  message: Type.String(),
  /** REFUSED: the time left of the filter. RECOVERING: the maximum time left. PREEMPTING, PREEMPTED: the rest of the grace period. */
  seconds: Type.Optional(Type.Number()),
  /** CLAIMED: the room is for this framework. */
  nomination: Type.Optional(NominatedRoom),
})
/** Why one agent is or is not currently offered to a framework in one role. */
export interface Explanation extends Static<typeof explanation> {}
export const Explanation = named<Explanation>('Explanation', explanation)

/** Explanations in one answer: about as many as fit into a message of any broker. */
export const EXPLANATIONS_MAX = 1000
