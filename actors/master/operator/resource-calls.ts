/** Operators' calls that are equivalent to an operation on the resources of one agent. */
import type { MasterCall } from '../../../protocol/operator/index.ts'
import type { OfferOperation } from '../../../protocol/v1/index.ts'

export type ResourceCall = Extract<
  MasterCall,
  {
    type:
      | 'RESERVE_RESOURCES'
      | 'UNRESERVE_RESOURCES'
      | 'CREATE_VOLUMES'
      | 'DESTROY_VOLUMES'
      | 'GROW_VOLUME'
      | 'SHRINK_VOLUME'
  }
>

/** Converts the call to an operation of ACCEPT. */
export function operationOf(call: ResourceCall): { agentId: string; operation: OfferOperation } {
  switch (call.type) {
    case 'RESERVE_RESOURCES': {
      const { agent_id, source, resources } = call.reserve_resources
      const reserve = { resources, ...(source !== undefined && { source }) }
      return { agentId: agent_id.value, operation: { type: 'RESERVE', reserve } }
    }
    case 'UNRESERVE_RESOURCES': {
      const { agent_id, resources } = call.unreserve_resources
      const operation = { type: 'UNRESERVE', unreserve: { resources } } as const
      return { agentId: agent_id.value, operation }
    }
    case 'CREATE_VOLUMES': {
      const { agent_id, volumes } = call.create_volumes
      return { agentId: agent_id.value, operation: { type: 'CREATE', create: { volumes } } }
    }
    case 'DESTROY_VOLUMES': {
      const { agent_id, volumes } = call.destroy_volumes
      return { agentId: agent_id.value, operation: { type: 'DESTROY', destroy: { volumes } } }
    }
    case 'GROW_VOLUME': {
      const { agent_id, volume, addition } = call.grow_volume
      const operation = { type: 'GROW_VOLUME', grow_volume: { volume, addition } } as const
      return { agentId: agent_id.value, operation }
    }
    case 'SHRINK_VOLUME': {
      const { agent_id, volume, subtract } = call.shrink_volume
      const operation = { type: 'SHRINK_VOLUME', shrink_volume: { volume, subtract } } as const
      return { agentId: agent_id.value, operation }
    }
  }
}
