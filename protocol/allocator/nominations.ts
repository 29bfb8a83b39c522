/** The message with which an allocator clears the agents on which it keeps room. */
import Type from 'typebox'
import { message } from '../schemas/message.ts'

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
