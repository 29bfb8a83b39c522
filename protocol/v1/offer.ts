/** Offers, inverse offers and the operations on them. */
import Type, { type Static } from 'typebox'
import { named } from '../schemas/schema.ts'
import { DomainInfo } from './agent.ts'
import { ExecutorInfo } from './command.ts'
import {
  AgentId,
  ExecutorId,
  FrameworkId,
  OfferId,
  OperationId,
  TaskId,
  Unavailability,
  Url,
  Uuid,
} from './ids.ts'
import { AllocationInfo, Attribute, DiskSourceType, Resource, ValueScalar } from './resources.ts'
import { OperationStatus } from './status.ts'
import { TaskGroupInfo, TaskInfo } from './task.ts'

export const OperationType = Type.Enum([
  'UNKNOWN',
  'LAUNCH',
  'LAUNCH_GROUP',
  'RESERVE',
  'UNRESERVE',
  'CREATE',
  'DESTROY',
  'GROW_VOLUME',
  'SHRINK_VOLUME',
  'CREATE_DISK',
  'DESTROY_DISK',
])
export type OperationType = Static<typeof OperationType>

const resources = Type.Object({ resources: Type.Optional(Type.Array(Resource)) })
const volumes = Type.Object({ volumes: Type.Optional(Type.Array(Resource)) })

/** One operation on accepted offers. Its payload is the field named after its `type`. */
const offerOperation = Type.Object({
  type: Type.Optional(OperationType),
  /** Set if the framework wants feedback. Not for launches. */
  id: Type.Optional(OperationId),
  launch: Type.Optional(Type.Object({ task_infos: Type.Optional(Type.Array(TaskInfo)) })),
  launch_group: Type.Optional(Type.Object({ executor: ExecutorInfo, task_group: TaskGroupInfo })),
  reserve: Type.Optional(
    Type.Object({
      source: Type.Optional(Type.Array(Resource)),
      resources: Type.Optional(Type.Array(Resource)),
    }),
  ),
  unreserve: Type.Optional(resources),
  create: Type.Optional(volumes),
  destroy: Type.Optional(volumes),
  grow_volume: Type.Optional(Type.Object({ volume: Resource, addition: Resource })),
  shrink_volume: Type.Optional(Type.Object({ volume: Resource, subtract: ValueScalar })),
  create_disk: Type.Optional(
    Type.Object({
      source: Resource,
      target_type: DiskSourceType,
      target_profile: Type.Optional(Type.String()),
    }),
  ),
  destroy_disk: Type.Optional(Type.Object({ source: Resource })),
})
export interface OfferOperation extends Static<typeof offerOperation> {}
export const OfferOperation = named<OfferOperation>('Offer.Operation', offerOperation)

/** Resources of one agent that are offered to one role of one framework. */
const offer = Type.Object({
  id: OfferId,
  framework_id: FrameworkId,
  agent_id: AgentId,
  hostname: Type.String(),
  url: Type.Optional(Url),
  domain: Type.Optional(DomainInfo),
  resources: Type.Optional(Type.Array(Resource)),
  attributes: Type.Optional(Type.Array(Attribute)),
  /** Meseta only, in GET_OFFERS: other frameworks may be offered these resources too. */
  lent: Type.Optional(Type.Boolean()),
  /** Meseta only: the names of the `features` that the agent lacks. */
  missing_features: Type.Optional(Type.Array(Type.String())),
  /** Meseta only: the `declaredFeatures` that its agent has. It lacks the others. */
  declared_features: Type.Optional(Type.Array(Type.String())),
  /** This framework's executors on the agent. */
  executor_ids: Type.Optional(Type.Array(ExecutorId)),
  unavailability: Type.Optional(Unavailability),
  allocation_info: Type.Optional(AllocationInfo),
})
export interface Offer extends Static<typeof offer> {}
export const Offer = named<Offer>('Offer', offer)

/** A request to give back an agent before its maintenance, or resources that a role waits for. */
const inverseOffer = Type.Object({
  id: OfferId,
  url: Type.Optional(Url),
  framework_id: FrameworkId,
  agent_id: Type.Optional(AgentId),
  /** With `preemption`, its `start` is the time at which the tasks are killed. */
  unavailability: Unavailability,
  /** The resources that are wanted back. Absent: the whole agent. */
  resources: Type.Optional(Type.Array(Resource)),
  /** Meseta only. Present if the resources are taken by force, whatever the answer. */
  preemption: Type.Optional(
    Type.Object({
      /** The role that waits for the resources. */
      role: Type.String(),
      /** The tasks that are killed, unless as much has become free on the agent by then. */
      task_ids: Type.Array(TaskId),
    }),
  ),
})
export interface InverseOffer extends Static<typeof inverseOffer> {}
export const InverseOffer = named<InverseOffer>('InverseOffer', inverseOffer)

/** An operation, as the master and the agents store it. */
const operation = Type.Object({
  framework_id: Type.Optional(FrameworkId),
  agent_id: Type.Optional(AgentId),
  info: OfferOperation,
  latest_status: OperationStatus,
  statuses: Type.Optional(Type.Array(OperationStatus)),
  uuid: Uuid,
})
export interface Operation extends Static<typeof operation> {}
export const Operation = named<Operation>('Operation', operation)
