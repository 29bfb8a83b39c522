/** The messages with which an allocator chooses victims of preemption, and tells its master. */
import Type, { type Static } from 'typebox'
import { message } from './message.ts'
import { mapOf } from './schema.ts'
import { Resource } from './v1/resources.ts'

/** A command task, or an executor with all of its tasks: what a preemption ends as a whole. */
export const ListedOccupant = Type.Object({
  framework_id: Type.String(),
  framework_name: Type.String(),
  role: Type.String(),
  executor_id: Type.Optional(Type.String()),
  tasks: Type.Array(
    Type.Object({ id: Type.String(), name: Type.String(), labels: mapOf(Type.String()) }),
  ),
  resources: Type.Array(Resource),
  /** Time since its oldest task started. */
  seconds: Type.Number(),
  /** ENDING: it is being killed. PROTECTED: it has a persistent volume, and is never preempted. */
  state: Type.Enum(['RUNNING', 'ENDING', 'PROTECTED']),
  /** The id of its gang, unique in the cluster. */
  gang: Type.Optional(Type.String()),
})
export type ListedOccupant = Static<typeof ListedOccupant>

export const GangMember = Type.Object({ agent_id: Type.String(), occupant: ListedOccupant })
export type GangMember = Static<typeof GangMember>

export const ListOccupants = message(
  'LIST_OCCUPANTS',
  'Asks for the tasks and executors on agents, to choose victims among them.',
  Type.Object({
    agent_ids: Type.Array(Type.String()),
    /** The master lists as many of these as it has time for, in order. */
    optional_agent_ids: Type.Array(Type.String()),
  }),
  Type.Object({
    agents: Type.Array(
      Type.Object({ agent_id: Type.String(), occupants: Type.Array(ListedOccupant) }),
    ),
    /** All members of the gangs on these agents, wherever they run. */
    gang_members: Type.Optional(Type.Array(GangMember)),
    /** Number of agents that have not returned since the failover. */
    awaited: Type.Integer(),
  }),
)

export const Preempt = message(
  'PREEMPT',
  'All present victims of preemption. Their frameworks get inverse offers, and those of former victims are rescinded.',
  Type.Object({
    victims: Type.Array(
      Type.Object({
        agent_id: Type.String(),
        framework_id: Type.String(),
        executor_id: Type.Optional(Type.String()),
        task_ids: Type.Array(Type.String()),
        /** The role that waits. */
        for_role: Type.String(),
        /** End of the grace period, on the monotonic clock of the node. */
        deadline_ms: Type.Number(),
        /** It is to be killed now. */
        kill: Type.Boolean(),
      }),
    ),
    /** Offers that are in the way: all offers on an agent, or only one framework's. */
    rescind: Type.Array(
      Type.Object({ agent_id: Type.String(), framework_id: Type.Optional(Type.String()) }),
    ),
  }),
)
