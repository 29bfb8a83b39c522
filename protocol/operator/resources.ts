/**
 * Operator calls about reservations and volumes. They are Mesos v1's calls, and part of the
 * families in operator.ts. A change is answered once the master has accounted for it; the agent
 * carries it out afterwards.
 */
import Type from 'typebox'
import { accepted } from '../schemas/calls.ts'
import { member } from '../schemas/family.ts'
import { list } from '../schemas/paging.ts'
import { AgentId } from '../v1/ids.ts'
import { Operation } from '../v1/offer.ts'
import { Resource, ValueScalar } from '../v1/resources.ts'

const resources = Type.Array(Resource)

export const ReserveResources = member(
  'RESERVE_RESOURCES',
  'Reserves resources of an agent, and rescinds conflicting offers.',
  {
    reserve_resources: Type.Object({
      agent_id: AgentId,
      /** Their current reservation, if any. Moves them from one role to another. */
      source: Type.Optional(resources),
      /** Includes the new reservation on top. */
      resources,
    }),
  },
  accepted,
)

export const UnreserveResources = member(
  'UNRESERVE_RESOURCES',
  'Removes the top reservation from unused resources.',
  { unreserve_resources: Type.Object({ agent_id: AgentId, resources }) },
  accepted,
)

export const CreateVolumes = member(
  'CREATE_VOLUMES',
  'Creates persistent volumes from reserved disk space.',
  { create_volumes: Type.Object({ agent_id: AgentId, volumes: resources }) },
  accepted,
)

export const DestroyVolumes = member(
  'DESTROY_VOLUMES',
  'Destroys unused persistent volumes and their data. The disk space stays reserved.',
  { destroy_volumes: Type.Object({ agent_id: AgentId, volumes: resources }) },
  accepted,
)

export const GrowVolume = member(
  'GROW_VOLUME',
  'Adds reserved disk space to an unused volume.',
  {
    grow_volume: Type.Object({
      /** Required, although Mesos' documentation says otherwise. */
      agent_id: AgentId,
      volume: Resource,
      addition: Resource,
    }),
  },
  accepted,
)

export const ShrinkVolume = member(
  'SHRINK_VOLUME',
  'Removes disk space from an unused volume.',
  {
    shrink_volume: Type.Object({
      agent_id: AgentId,
      volume: Resource,
      /** MB. */
      subtract: ValueScalar,
    }),
  },
  accepted,
)

/** Calls to masters and to agents. */
export const GetOperations = list(
  'GET_OPERATIONS',
  'Operations that are under way or not yet acknowledged.',
  { get_operations: Type.Object({ operations: Type.Array(Operation) }) },
)

/** The changes, which a master accepts. */
export const resourceCalls = [
  ReserveResources,
  UnreserveResources,
  CreateVolumes,
  DestroyVolumes,
  GrowVolume,
  ShrinkVolume,
] as const
