/**
 * Messages between a master and its allocator: the stable interface of pluggable policies. The
 * master reports changes and receives allocations. Lists travel in batches. Resources are Mesos'
 * documents without `allocation_info`, because the `role` of an entry says to whom they are
 * allocated.
 */

import Type, { type Static } from 'typebox'
import { message } from '../schemas/message.ts'
import { mapOf } from '../schemas/schema.ts'
import { AgentCapabilityType, DomainInfo } from '../v1/agent.ts'
import {
  FrameworkCapabilityType,
  OfferConstraints,
  OfferFilters,
  Request,
  UnsatisfiableRequest,
} from '../v1/framework.ts'
import { Unavailability } from '../v1/ids.ts'
import { QuotaConfig } from '../v1/quota.ts'
import { Attribute, Resource } from '../v1/resources.ts'
import { Metric } from '../v1/state.ts'
import { ListOccupants } from './listing.ts'
import { RescindEarlier } from './nominations.ts'
import { Explanation } from './offer-reasons.ts'
import { Preempt } from './preemption.ts'

/** Bounds the memory of lent offers, since every slow framework can have one for every agent. */
export const LENT_OFFERS_MAX = 200_000

/** Resources of one agent that one framework holds under one role. */
export const Share = Type.Object({
  framework_id: Type.String(),
  role: Type.String(),
  agent_id: Type.String(),
  /** The `slot` with which the agent was added. It only speeds up the search for `agent_id`. */
  agent_slot: Type.Optional(Type.Integer()),
  resources: Type.Array(Resource),
  /** Its offer is not exclusive: the allocator counts the resources as free. */
  lent: Type.Optional(Type.Boolean()),
  /** Its offer must not be lent before it has this age. */
  exclusive_ms: Type.Optional(Type.Number()),
})
export type Share = Static<typeof Share>

/**
 * The agent of a share. Among thousands of agents, a search by id waits for memory several times,
 * and one by slot only once. The slot may belong to another agent by now.
 */
export function agentOfShare<Agent extends { readonly id: string }>(
  known: {
    readonly agents: ReadonlyMap<string, Agent>
    readonly agentsBySlot: ReadonlyArray<Agent | undefined>
  },
  { agent_id, agent_slot }: Share,
): Agent | undefined {
  const agent = agent_slot === undefined ? undefined : known.agentsBySlot[agent_slot]
  // Unlike `===`, this does not read the strings if they are the same one.
  return Object.is(agent?.id, agent_id) ? agent : known.agents.get(agent_id)
}

const FrameworkOptions = Type.Object({
  framework_id: Type.String(),
  roles: Type.Array(Type.String()),
  suppressed_roles: Type.Array(Type.String()),
  capabilities: Type.Array(FrameworkCapabilityType),
  /** The smallest useful offer, by role. Overrides the cluster's setting. */
  offer_filters: Type.Optional(mapOf(OfferFilters)),
  offer_constraints: Type.Optional(OfferConstraints),
  /** The roles in which the operator has granted it exclusive offers, and their time-outs. */
  grants: Type.Optional(
    Type.Array(Type.Object({ role: Type.String(), exclusive_ms: Type.Number() })),
  ),
})
export type FrameworkOptions = Static<typeof FrameworkOptions>

// ---- master -> allocator

export const AddFramework = message(
  'ADD_FRAMEWORK',
  'Adds a framework. It gets offers while it is active.',
  Type.Object({
    framework: FrameworkOptions,
    active: Type.Boolean(),
    /** Its resources on agents that were added before it. */
    used: Type.Array(Share),
  }),
)

export const UpdateFrameworkOptions = message(
  'UPDATE_FRAMEWORK_OPTIONS',
  'Roles, suppression, capabilities or filters of a framework have changed.',
  Type.Object({ framework: FrameworkOptions }),
)

/** Frees its resources on all agents. */
export const RemoveFramework = message(
  'REMOVE_FRAMEWORK',
  'Removes a framework.',
  Type.Object({ framework_id: Type.String() }),
)

export const ActivateFramework = message(
  'ACTIVATE_FRAMEWORK',
  'A framework is connected again and gets offers.',
  Type.Object({ framework_id: Type.String() }),
)

/** Clears its filters. It keeps its resources. */
export const DeactivateFramework = message(
  'DEACTIVATE_FRAMEWORK',
  'A framework is disconnected and gets no offers.',
  Type.Object({ framework_id: Type.String() }),
)

export const AddAgents = message(
  'ADD_AGENTS',
  'Agents have registered.',
  Type.Object({
    agents: Type.Array(
      Type.Object({
        agent_id: Type.String(),
        /** A small number that no other agent has now. Absent: the allocator chooses one. */
        slot: Type.Optional(Type.Integer({ minimum: 0 })),
        hostname: Type.String(),
        attributes: Type.Array(Attribute),
        domain: Type.Optional(DomainInfo),
        /** Absent: all of its resources. */
        capabilities: Type.Optional(Type.Array(AgentCapabilityType)),
        total: Type.Array(Resource),
        active: Type.Boolean(),
        /** The planned maintenance of its machine. */
        unavailability: Type.Optional(Unavailability),
        /** Resources used by its tasks and executors, including what unknown frameworks use. */
        used: Type.Array(Share),
      }),
    ),
  }),
)

/** Removes its resources, whoever holds them. */
export const RemoveAgent = message(
  'REMOVE_AGENT',
  'Removes an agent.',
  Type.Object({ agent_id: Type.String() }),
)

export const ActivateAgent = message(
  'ACTIVATE_AGENT',
  "Allows offers of an agent's resources.",
  Type.Object({ agent_id: Type.String() }),
)

export const DeactivateAgent = message(
  'DEACTIVATE_AGENT',
  "Stops offers of an agent's resources. Existing allocations stay.",
  Type.Object({ agent_id: Type.String() }),
)

export const UpdateAgent = message(
  'UPDATE_AGENT',
  'Total, attributes or capabilities of an agent have changed.',
  Type.Object({
    agent_id: Type.String(),
    total: Type.Array(Resource),
    attributes: Type.Array(Attribute),
    /** Absent: unchanged. */
    capabilities: Type.Optional(Type.Array(AgentCapabilityType)),
  }),
)

/**
 * Frameworks with resources on such an agent are asked to give them back. This voids pending
 * inverse offers, and answers about an earlier window.
 */
export const UpdateUnavailability = message(
  'UPDATE_UNAVAILABILITY',
  'Sets the maintenance window of agents. Without a window their maintenance is cancelled.',
  Type.Object({
    agents: Type.Array(
      Type.Object({
        agent_id: Type.String(),
        unavailability: Type.Optional(Unavailability),
      }),
    ),
  }),
)

/** The master stores the answer itself, because allocation does not depend on it. */
export const UpdateInverseOffer = message(
  'UPDATE_INVERSE_OFFER',
  'Inverse offers were answered, timed out or were rescinded.',
  Type.Object({
    inverse_offers: Type.Array(
      Type.Object({ framework_id: Type.String(), agent_id: Type.String() }),
    ),
    /** For this many seconds, the framework gets no other inverse offer for these agents. */
    refuse_seconds: Type.Optional(Type.Number()),
  }),
)

export const UpdateWhitelist = message(
  'UPDATE_WHITELIST',
  'Limits offers to agents on these hosts.',
  Type.Object({
    /** Absent: all of them. */
    hostnames: Type.Optional(Type.Array(Type.String())),
  }),
)

/**
 * Why resources are free again: `declined` (also the unused part of an accepted offer),
 * `rescinded`, or `finished`, which sets no filter.
 */
export const RecoverResources = message(
  'RECOVER_RESOURCES',
  'Frees allocated resources.',
  Type.Object({
    shares: Type.Array(Share),
    /** For this many seconds, the framework is not offered these resources or a subset of them. */
    refuse_seconds: Type.Optional(Type.Number()),
    /** Whether tasks used them. False: they were only part of an offer. */
    used: Type.Boolean(),
    /** The framework has answered their offers, the oldest of which had this age. */
    answer_ms: Type.Optional(Type.Number()),
    /** They are the rest of offers with which the framework has launched tasks. */
    launched: Type.Optional(Type.Boolean()),
  }),
)

export const UseResources = message(
  'USE_RESOURCES',
  'Offered resources that tasks or executors now use.',
  Type.Object({
    shares: Type.Array(Share),
    /** The age of the oldest accepted offer. */
    answer_ms: Type.Optional(Type.Number()),
  }),
)

export const LendResources = message(
  'LEND_RESOURCES',
  'Offers that were not answered in time. They stay valid, but others may be offered their resources.',
  Type.Object({ shares: Type.Array(Share) }),
)

/** Acquired resources count as an exclusive offer, which the master must then use or recover. */
export const AcquireResources = message(
  'ACQUIRE_RESOURCES',
  'Asks for the part of lent offers that an ACCEPT needs.',
  Type.Object({
    share: Share,
    /** How long to wait for other offers of these resources to end. */
    wait_ms: Type.Number(),
    /** The age of the oldest accepted offer. */
    answer_ms: Type.Number(),
    /** How long ago the first of the offers was rescinded. 0: none was. */
    rescinded_ms: Type.Number(),
  }),
  Type.Object({ acquired: Type.Boolean() }),
)

/** One exchange made by an operation: `consumed` is replaced by `converted`. */
export const Conversion = Type.Object({
  consumed: Type.Array(Resource),
  converted: Type.Array(Resource),
})
export type Conversion = Static<typeof Conversion>

export const UpdateAllocation = message(
  'UPDATE_ALLOCATION',
  "Operations have changed resources that were offered to a framework, and with them the agent's total.",
  Type.Object({
    framework_id: Type.String(),
    role: Type.String(),
    agent_id: Type.String(),
    conversions: Type.Array(Conversion),
    /** Additional copies of shared volumes that it now holds. They do not increase the total. */
    copies: Type.Array(Resource),
  }),
)

/** Why quotas leave no room for a reservation. Amounts are thousandths. */
export interface QuotaShortage {
  /** The limit of the role, or the guarantees of others. */
  readonly cause: 'limit' | 'guarantees'
  readonly role: string
  readonly name: string
  readonly wanted: number
  /** Offers count as taken. It may be negative. */
  readonly left: number
  /** What the role may have in any case. */
  readonly guaranteed?: number
}

/**
 * Refused with NOT_AVAILABLE, without any change, if part of it is allocated. If quotas are in the
 * way, the details have a `shortage`.
 */
export const UpdateAvailable = message(
  'UPDATE_AVAILABLE',
  'An operation changes unallocated resources of an agent, and with them its total.',
  Type.Object({
    agent_id: Type.String(),
    conversions: Type.Array(Conversion),
    /** New reservations must respect limits and guarantees, as offers do. */
    within_quota: Type.Optional(Type.Boolean()),
  }),
  Type.Object({}),
)

/** No roles: all roles of the framework. */
const RolesOfFramework = Type.Object({
  framework_id: Type.String(),
  roles: Type.Array(Type.String()),
})

export const SuppressOffers = message(
  'SUPPRESS_OFFERS',
  'Stops offers for these roles until they are revived.',
  RolesOfFramework,
)

export const ReviveOffers = message(
  'REVIVE_OFFERS',
  'Resumes offers for these roles and clears their filters.',
  RolesOfFramework,
)

/** They replace all requests of the framework. */
export const RequestResources = message(
  'REQUEST_RESOURCES',
  "The requirements of a framework's next tasks. It is offered only matching resources.",
  Type.Object({
    framework_id: Type.String(),
    requests: Type.Array(Request),
    /** Only checks the requests. */
    dry_run: Type.Optional(Type.Boolean()),
    /** Whether these tasks wait, so that others may be preempted. Default: true, except with `dry_run`. */
    waiting: Type.Optional(Type.Boolean()),
  }),
  Type.Object({ unsatisfiable: Type.Array(UnsatisfiableRequest) }),
)

export const UpdateWeights = message(
  'UPDATE_WEIGHTS',
  'Sets weights of roles. Other roles keep theirs (default 1).',
  Type.Object({ weights: mapOf(Type.Number({ exclusiveMinimum: 0 })) }),
)

/** Does not affect existing offers. The master rescinds those that a new quota does not allow. */
export const UpdateQuota = message(
  'UPDATE_QUOTA',
  'Sets quotas of roles. Other roles keep theirs (default none).',
  Type.Object({ quota_configs: Type.Array(QuotaConfig) }),
)

/**
 * If any role has a quota, offers start only when enough agents are back to satisfy the guarantees.
 */
export const Recover = message(
  'RECOVER',
  'Quotas, weights and the number of agents that a new leader read from the registry. Sent before any agent or framework.',
  Type.Object({
    /** Agents that were admitted earlier. */
    agents: Type.Integer({ minimum: 0 }),
    quota_configs: Type.Array(QuotaConfig),
  }),
)

export const ExpectAgents = message(
  'EXPECT_AGENTS',
  'Lowers the number of agents of RECOVER, because an operator has marked one as gone.',
  Type.Object({ agents: Type.Integer({ minimum: 0 }) }),
)

export const Explain = message(
  'EXPLAIN',
  'Explains why agents are or are not offered to a framework. Agents come in the order in which they were added.',
  Type.Object({
    framework_id: Type.String(),
    /** Instead of an existing framework: explains the offers to a framework with these options. */
    framework: Type.Optional(FrameworkOptions),
    /** Only this agent. */
    agent_id: Type.Optional(Type.String()),
    /** Only the agents on which room is kept for the framework. */
    nominated: Type.Optional(Type.Boolean()),
    /** Number of agents to skip. */
    offset: Type.Integer({ minimum: 0 }),
  }),
  Type.Object({
    explanations: Type.Array(Explanation),
    /** The offset of the next agent; absent if the answer is complete. */
    next: Type.Optional(Type.Integer()),
  }),
)

export const Measure = message(
  'MEASURE',
  "The allocator's metrics, sorted, under Mesos' names.",
  Type.Object({}),
  Type.Object({ metrics: Type.Array(Metric) }),
)

// ---- allocator -> master

export const Allocation = message(
  'ALLOCATION',
  'Allocated resources, one offer for each entry. The next batch follows the answer, which the master sends when it has made the offers.',
  Type.Object({ shares: Type.Array(Share) }),
  Type.Object({
    /** How far the master is behind with the calls of frameworks. */
    backlog_ms: Type.Optional(Type.Number()),
  }),
)

/**
 * One inverse offer for each framework that holds resources of the agent. It asks for all of them.
 */
export const InverseAllocation = message(
  'INVERSE_ALLOCATION',
  'Agents that frameworks are asked to give back before maintenance.',
  Type.Object({
    inverse_offers: Type.Array(
      Type.Object({
        framework_id: Type.String(),
        agent_id: Type.String(),
        unavailability: Unavailability,
      }),
    ),
  }),
)

export const EndProtection = message(
  'END_PROTECTION',
  'The offers of a framework in one role are to be lent now, whatever their exclusive_ms.',
  Type.Object({
    framework_id: Type.String(),
    role: Type.String(),
    /** Absent: on all agents. */
    agent_ids: Type.Optional(Type.Array(Type.String())),
  }),
)

export const RescindLent = message(
  'RESCIND_LENT',
  'Lent offers that the quotas no longer have room for.',
  Type.Object({
    framework_id: Type.String(),
    role: Type.String(),
    agent_ids: Type.Array(Type.String()),
  }),
)

/** Messages that an allocator accepts from its master. */
export const masterToAllocator = [
  AddFramework,
  UpdateFrameworkOptions,
  RemoveFramework,
  ActivateFramework,
  DeactivateFramework,
  AddAgents,
  RemoveAgent,
  ActivateAgent,
  DeactivateAgent,
  UpdateAgent,
  UpdateUnavailability,
  UpdateInverseOffer,
  UpdateWhitelist,
  RecoverResources,
  UseResources,
  UpdateAllocation,
  UpdateAvailable,
  SuppressOffers,
  ReviveOffers,
  RequestResources,
  UpdateWeights,
  UpdateQuota,
  Recover,
  Explain,
  Measure,
  ExpectAgents,
  LendResources,
  AcquireResources,
] as const

/** Messages that a master accepts from its allocator. */
export const allocatorToMaster = [
  Allocation,
  InverseAllocation,
  ListOccupants,
  Preempt,
  EndProtection,
  RescindLent,
  RescindEarlier,
] as const
