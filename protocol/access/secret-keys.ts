/**
 * The keys that encrypt the secrets of the cluster. They are not in the scheduler's log: each of its
 * nodes has a keyring of its own. Keyrings agree by exchanging keys, and drop one only when the leader
 * has replaced it.
 */
import Type, { type Static } from 'typebox'
import { checker, message } from '../schemas/message.ts'
import { Bytes } from '../schemas/schema.ts'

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
    /** Ids of keys to delete. */
    drop: Type.Optional(Type.Array(Type.String())),
  }),
  Type.Object({
    keys: Type.Array(Bytes),
    /** Ids of all keys of the keyring. */
    known: Type.Array(Type.String()),
  }),
)

/** The scheduler's record of the key that has replaced all others. */
export const keyRecord = 'secret-key'

/** Where the leading scheduler answers `ReplaceKey`. Only admins may publish there. */
export const replaceKeySubject = (cluster: string): string => `${cluster}.work.key`

/** Encrypts all secrets with a new key. Repeat it with the same id until it is done. */
const ReplaceKey = Type.Object({ id: Type.String({ minLength: 1, maxLength: 64 }) })
export type ReplaceKey = Static<typeof ReplaceKey>
export const checkReplaceKey = checker('request', ReplaceKey)

export interface KeyReplaced {
  readonly done: boolean
  /** Schedulers that do not answer. They drop their old keys when they return. */
  readonly silent: readonly string[]
  /** Secrets whose key was lost before. */
  readonly locked: readonly string[]
}
