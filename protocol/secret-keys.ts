/**
 * The keys that encrypt the secrets of the cluster. They are not in the scheduler's log: each of its
 * nodes has a keyring of its own. Keys are only ever added, so keyrings agree by exchanging them.
 */
import Type from 'typebox'
import { message } from './message.ts'
import { Bytes } from './schema.ts'

/** Id of the actor on each node of the scheduler. */
export const keyringId = 'scheduler-keyring'

export const KEY_BYTES = 32

/** The leading scheduler, or a backup -> `keyringId`. Answered when the keys are on the disk. */
export const ExchangeKeys = message(
  'EXCHANGE_KEYS',
  'Adds keys to a keyring, and returns those that the sender lacks.',
  Type.Object({
    keys: Type.Array(Bytes),
    /** Ids of all keys that the sender has. */
    known: Type.Array(Type.String()),
  }),
  Type.Object({
    keys: Type.Array(Bytes),
    /** Ids of all keys of the keyring. */
    known: Type.Array(Type.String()),
  }),
)
