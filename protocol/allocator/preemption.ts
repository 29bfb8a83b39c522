/** The message with which an allocator tells its master the victims of preemption. */
import Type from 'typebox'
import { message } from '../schemas/message.ts'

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
