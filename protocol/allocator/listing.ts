/**
 * The message with which an allocator asks its master what runs on agents. The allocator stores no
 * tasks, so nominations and preemption ask for them when they need them.
 */
import Type, { type Static } from 'typebox'
import { message } from '../schemas/message.ts'
import { mapOf } from '../schemas/schema.ts'
import { Resource } from '../v1/resources.ts'

const held = {
  framework_id: Type.String(),
  role: Type.String(),
  resources: Type.Array(Resource),
  /** Time since the task started or the offer was made. For a unit, since its oldest task started. */
  seconds: Type.Number(),
}

/** A task, an executor without its tasks, or an offer: each frees its resources by itself. */
export const ListedOccupant = Type.Object({
  ...held,
  /** Lent offers are listed only if they keep their framework from offers in another role. */
  offer: Type.Optional(Type.Enum(['EXCLUSIVE', 'LENT'])),
  /** The service or job that the occupant belongs to, as in `job/report`. */
  workload: Type.Optional(Type.String()),
})
export type ListedOccupant = Static<typeof ListedOccupant>

/** A command task, or an executor with all of its tasks. A preemption kills a unit as a whole. */
export const ListedUnit = Type.Object({
  ...held,
  framework_name: Type.String(),
  executor_id: Type.Optional(Type.String()),
  tasks: Type.Array(
    Type.Object({ id: Type.String(), name: Type.String(), labels: mapOf(Type.String()) }),
  ),
  /**
   * ENDING: the unit is being killed. EXEMPT: the unit has a persistent volume or resources of
   * several roles, and is never preempted.
   */
  state: Type.Enum(['RUNNING', 'ENDING', 'EXEMPT']),
  /** The id of the unit's gang, unique in the cluster. */
  gang: Type.Optional(Type.String()),
})
export type ListedUnit = Static<typeof ListedUnit>

export const GangMember = Type.Object({ agent_id: Type.String(), unit: ListedUnit })
export type GangMember = Static<typeof GangMember>

export const ListOccupants = message(
  'LIST_OCCUPANTS',
  'Asks what holds the resources of agents, to keep room for large tasks or to choose victims.',
  Type.Object({
    /** Which list the master fills for each agent. The other list stays empty. */
    as: Type.Enum(['OCCUPANTS', 'UNITS']),
    agent_ids: Type.Array(Type.String()),
    /** The master lists as many of these as it has time for, in order. */
    optional_agent_ids: Type.Optional(Type.Array(Type.String())),
  }),
  Type.Object({
    agents: Type.Array(
      Type.Object({
        agent_id: Type.String(),
        occupants: Type.Array(ListedOccupant),
        units: Type.Array(ListedUnit),
      }),
    ),
    /** All members of the gangs of the listed units, wherever they run. */
    gang_members: Type.Array(GangMember),
    /** Number of agents that have not returned since the failover. */
    awaited: Type.Integer(),
  }),
)
