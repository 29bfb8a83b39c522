/**
 * Calls about the secrets of the cluster (work.ts). A secret belongs to a role, and is named like a
 * service (work-names.ts). No call returns a value.
 */
import Type, { type Static } from 'typebox'
import { answered } from '../schemas/calls.ts'
import { list } from '../schemas/paging.ts'
import { Bytes, Double, named, Uint32 } from '../schemas/schema.ts'
import { author } from './apply.ts'
import { identified, name } from './fields.ts'

export const SECRET_BYTES_MAX = 128 * 1024

/**
 * Only a warning, because the agents may have a file of that name.
 * @param secret with its role, or the command would replace a secret in the role of the login
 */
export function missingSecretWarning(secret: string): string {
  return `needs the secret ${secret}, which is not set in its role: run "meseta secret set ${secret}", unless the agents have it as a file`
}

const secretUser = Type.Object({
  kind: Type.Enum(['service', 'job']),
  name: Type.String(),
  /** Some of its instances have an earlier value. */
  outdated: Type.Optional(Type.Boolean()),
})

const secretState = Type.Object({
  name: Type.String(),
  /** Counts its values, from 1. */
  version: Uint32,
  /** When it got its value, in seconds since the Unix epoch. */
  set: Double,
  author: Type.Optional(Type.String()),
  used_by: Type.Array(secretUser),
  /** The services whose data may depend on it, even if they no longer use the secret or the data. */
  data_of: Type.Optional(Type.Array(Type.String())),
  /** The leading scheduler lacks the key to its value. */
  locked: Type.Optional(Type.Boolean()),
})
/** What may be known about a secret. */
export interface SecretState extends Static<typeof secretState> {}
export const SecretState = named<SecretState>('Work.Secret', secretState)

export const GetSecrets = list('GET_SECRETS', 'The secrets, without their values.', {
  get_secrets: Type.Object({ secrets: Type.Array(SecretState) }),
})

export const SetSecret = answered(
  'SET_SECRET',
  'Stores a secret. Services whose instances have another value begin a rolling update.',
  {
    set_secret: Type.Object({ name, value: Bytes, plan: Type.Optional(Type.Boolean()), author }),
    ...identified,
  },
  {
    set_secret: Type.Object({
      name: Type.String(),
      change: Type.Enum(['create', 'change', 'none']),
      /** The services that begin an update. */
      updates: Type.Array(Type.String()),
      warnings: Type.Optional(Type.Array(Type.String())),
    }),
  },
)

export const RemoveSecret = answered(
  'REMOVE_SECRET',
  'Removes a secret. CONFLICT while a service or job uses it.',
  { remove_secret: Type.Object({ name }), ...identified },
  {},
)

export const workSecretCalls = [GetSecrets, SetSecret, RemoveSecret] as const
