/** The totals of a cluster. Meseta only. */

import Type, { type Static } from 'typebox'
import { answered } from '../schemas/calls.ts'
import { Double, mapOf, Uint32 } from '../schemas/schema.ts'

const summary = Type.Object({
  /** `recovered`: known from the registry, but not registered again yet. */
  agents: Type.Object({ active: Uint32, inactive: Uint32, recovered: Uint32 }),
  /** By state, for those that have not ended. `completed` counts the ended ones that are still listed. */
  tasks: mapOf(Uint32),
  /** Of all registered agents, without revocable resources. Ports are counted. */
  resources: Type.Array(
    Type.Object({ name: Type.String(), total: Double, used: Double, offered: Double }),
  ),
})
export interface ClusterSummary extends Static<typeof summary> {}

export const GetSummary = answered(
  'GET_SUMMARY',
  'The totals of the agents, tasks and resources that GET_STATE lists.',
  {},
  { get_summary: summary },
)
