/** Documents that describe frameworks. */
import Type, { type Static } from 'typebox'
import { Empty, mapOf, named, saturatesAt } from '../schemas/schema.ts'
import { AgentId, FrameworkId } from './ids.ts'
import { Labels, Resource, ValueScalar } from './resources.ts'

export const FrameworkCapabilityType = Type.Enum([
  'UNKNOWN',
  'REVOCABLE_RESOURCES',
  'TASK_KILLING_STATE',
  'GPU_RESOURCES',
  'SHARED_RESOURCES',
  'PARTITION_AWARE',
  'MULTI_ROLE',
  'RESERVATION_REFINEMENT',
  'REGION_AWARE',
])
export type FrameworkCapabilityType = Static<typeof FrameworkCapabilityType>

/** An offer is worth making if it contains any one of these sets of quantities. */
const offerFilters = Type.Object({
  min_allocatable_resources: Type.Optional(
    Type.Object({
      quantities: Type.Optional(
        Type.Array(Type.Object({ quantities: Type.Optional(mapOf(ValueScalar)) })),
      ),
    }),
  ),
})
export interface OfferFilters extends Static<typeof offerFilters> {}
export const OfferFilters = named<OfferFilters>('OfferFilters', offerFilters)

const frameworkInfo = Type.Object({
  user: Type.String(),
  name: Type.String(),
  id: Type.Optional(FrameworkId),
  /** Seconds for which its tasks survive without it. */
  failover_timeout: Type.Optional(Type.Number({ default: 0 })),
  checkpoint: Type.Optional(Type.Boolean({ default: false })),
  /** Only without MULTI_ROLE; deprecated. */
  role: Type.Optional(Type.String({ default: '*' })),
  /** Only with MULTI_ROLE. */
  roles: Type.Optional(Type.Array(Type.String())),
  hostname: Type.Optional(Type.String()),
  principal: Type.Optional(Type.String()),
  webui_url: Type.Optional(Type.String()),
  capabilities: Type.Optional(
    Type.Array(Type.Object({ type: Type.Optional(FrameworkCapabilityType) })),
  ),
  labels: Type.Optional(Labels),
  offer_filters: Type.Optional(mapOf(OfferFilters)),
})
export interface FrameworkInfo extends Static<typeof frameworkInfo> {}
export const FrameworkInfo = named<FrameworkInfo>('FrameworkInfo', frameworkInfo)

const text = Type.Object({ value: Type.String() })
const regex = Type.Object({ regex: Type.String() })

const attributeConstraint = Type.Object({
  selector: Type.Object({
    pseudoattribute_type: Type.Optional(Type.Enum(['UNKNOWN', 'HOSTNAME', 'REGION', 'ZONE'])),
    attribute_name: Type.Optional(Type.String()),
  }),
  predicate: Type.Object({
    exists: Type.Optional(Empty),
    not_exists: Type.Optional(Empty),
    text_equals: Type.Optional(text),
    text_not_equals: Type.Optional(text),
    text_matches: Type.Optional(regex),
    text_not_matches: Type.Optional(regex),
  }),
})
export interface AttributeConstraint extends Static<typeof attributeConstraint> {}
export const AttributeConstraint = named<AttributeConstraint>(
  'AttributeConstraint',
  attributeConstraint,
)

/** A group matches if all its constraints do. A role matches if any of its groups does. */
const offerConstraints = Type.Object({
  role_constraints: Type.Optional(
    mapOf(
      Type.Object({
        groups: Type.Optional(
          Type.Array(
            Type.Object({ attribute_constraints: Type.Optional(Type.Array(AttributeConstraint)) }),
          ),
        ),
      }),
    ),
  ),
})
export interface OfferConstraints extends Static<typeof offerConstraints> {}
export const OfferConstraints = named<OfferConstraints>('OfferConstraints', offerConstraints)

/** Seconds for which declined resources are not offered again. */
const filters = Type.Object({
  refuse_seconds: Type.Optional(Type.Number({ default: 5, [saturatesAt]: Number.MAX_VALUE })),
})
export interface Filters extends Static<typeof filters> {}
export const Filters = named<Filters>('Filters', filters)

/**
 * Tasks of one kind that the framework wants to launch. Mesos has `agent_id` and `resources`, and ignores them.
 */
const request = Type.Object({
  /** Only on this agent. */
  agent_id: Type.Optional(AgentId),
  /** Resources of one task. `ports` may be a scalar: any ports, this many. */
  resources: Type.Optional(Type.Array(Resource)),
  /** Number of tasks. Absent: as many as fit. */
  count: Type.Optional(Type.Integer({ minimum: 1 })),
  /** Absent: every role of the framework. */
  role: Type.Optional(Type.String()),
  /** Only agents that meet all of these constraints. */
  attribute_constraints: Type.Optional(Type.Array(AttributeConstraint)),
  /**
   * All tasks must run at the same time. The framework is offered every suitable agent, and
   * chooses.
   */
  together: Type.Optional(Type.Boolean()),
  /** Room for a gang is kept for at most this many of its tasks on one agent. */
  max_per_agent: Type.Optional(Type.Integer({ minimum: 1 })),
  /**
   * The tasks may take room that is kept for the framework's requests with a lower priority. Above 0,
   * room is kept for them without the usual delay. Default 0.
   */
  priority: Type.Optional(Type.Integer({ minimum: 0 })),
  /** Room may be kept for the tasks, but no task is killed for them. */
  never_preempts: Type.Optional(Type.Boolean()),
  /**
   * The framework orders its own tasks, and keeps room for large ones by itself. The master then keeps
   * room for these tasks only while tasks of other frameworks overtake them.
   */
  self_ordered: Type.Optional(Type.Boolean()),
  /**
   * The tasks are instances of a service, which may take kept room if they fit at once. The master
   * believes this only of the cluster's own scheduler.
   */
  service: Type.Optional(Type.Boolean()),
})
export interface Request extends Static<typeof request> {}
export const Request = named<Request>('Request', request)

const unsatisfiableRequest = Type.Object({
  /** Index of the request, from 0. */
  index: Type.Integer({ minimum: 0 }),
  /** A sentence for people. */
  reason: Type.String(),
})
/** A request that no agent could satisfy, even if it were idle. */
export interface UnsatisfiableRequest extends Static<typeof unsatisfiableRequest> {}
export const UnsatisfiableRequest = named<UnsatisfiableRequest>(
  'UnsatisfiableRequest',
  unsatisfiableRequest,
)
