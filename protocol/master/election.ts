/** Messages from an election to the component that it elects. See actors/election. */
import Type from 'typebox'
import { message } from '../schemas/message.ts'
import { Uint64 } from '../schemas/schema.ts'

/** Election -> the elected actor, once in its life. */
export const Elected = message(
  'ELECTED',
  'The receiver is the leader while its fence is open.',
  Type.Object({
    /** Higher than the epoch of every earlier leader. */
    epoch: Type.Integer({ minimum: 1 }),
    /**
     * Last position of the log at the election. The local replica has learned everything up to it.
     */
    position: Uint64,
    /** The members of the log. */
    replicas: Type.Optional(Type.Array(Type.String())),
  }),
)
