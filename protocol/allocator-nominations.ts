/** The messages with which an allocator finds agents on which room will come free, and clears them. */
import Type, { type Static } from 'typebox'
import { message } from './message.ts'
import { Resource } from './v1/resources.ts'

/** A task, an executor without its tasks, or an offer. */
export const Holder = Type.Object({
  framework_id: Type.String(),
  role: Type.String(),
  resources: Type.Array(Resource),
  /** Time since it started, or since the offer was made. */
  seconds: Type.Number(),
  /** Lent offers are listed only if they keep their framework from offers in another role. */
  offer: Type.Optional(Type.Enum(['EXCLUSIVE', 'LENT'])),
  /** The service or job that it belongs to, as in `job/report`. */
  workload: Type.Optional(Type.String()),
})
export type Holder = Static<typeof Holder>

export const ListHolders = message(
  'LIST_HOLDERS',
  'Asks what holds the resources of agents, to choose those on which room is kept for large tasks.',
  Type.Object({ agent_ids: Type.Array(Type.String()) }),
  Type.Object({
    agents: Type.Array(Type.Object({ agent_id: Type.String(), holders: Type.Array(Holder) })),
  }),
)

export const RescindEarlier = message(
  'RESCIND_EARLIER',
  'Offers that a framework still has of agents on which room is now kept for it. They become a part of that room.',
  Type.Object({
    framework_id: Type.String(),
    agent_ids: Type.Array(Type.String()),
    /** Only offers that were made until this time, on the monotonic clock of the node. */
    until_ms: Type.Number(),
  }),
)
