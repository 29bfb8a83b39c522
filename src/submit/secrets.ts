/** Calls about the secrets of the cluster. */
import type { Reply } from '../../protocol/schemas/message.ts'
import {
  GetSecrets,
  RemoveSecret,
  SECRET_BYTES_MAX,
  type SecretState,
  SetSecret,
} from '../../protocol/work/secrets.ts'
import { CommandError, usage } from '../base/command-error.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import { localAuthor } from './applying.ts'
import { callScheduler } from './client.ts'

export type SecretChange = Reply<typeof SetSecret>['set_secret']

const refusals = ['INVALID_MESSAGE', 'CONFLICT']

/** @throws CommandError */
export async function setSecret(
  client: ClusterClient,
  name: string,
  value: Uint8Array,
  { plan = false }: { readonly plan?: boolean } = {},
): Promise<SecretChange> {
  if (value.length > SECRET_BYTES_MAX)
    throw usage(`the secret ${name} is larger than the limit of ${SECRET_BYTES_MAX / 1024} KiB`, '')
  const set_secret = { name, value, plan, author: localAuthor() }
  try {
    return (await callScheduler(client, SetSecret, { set_secret })).set_secret
  } catch (error) {
    if (!(error instanceof CommandError) || !refusals.includes(error.code)) throw error
    throw new CommandError(error.code, error.message, 'The secret was not changed.')
  }
}

/** @throws CommandError NOT_FOUND, or CONFLICT while it is used */
export async function removeSecret(client: ClusterClient, name: string): Promise<void> {
  await callScheduler(client, RemoveSecret, { remove_secret: { name } })
}

export async function listSecrets(client: ClusterClient): Promise<readonly SecretState[]> {
  return (await callScheduler(client, GetSecrets, {})).get_secrets.secrets
}
