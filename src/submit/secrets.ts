/** Calls about the secrets of the cluster. */
import type { Reply } from '../../protocol/schemas/message.ts'
import { shortName } from '../../protocol/work/names.ts'
import {
  GetSecrets,
  RemoveSecret,
  SECRET_BYTES_MAX,
  type SecretState,
  SetSecret,
} from '../../protocol/work/secrets.ts'
import { CommandError, usage } from '../base/command-error.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import type { ServiceDocument } from '../workloads/spec.ts'
import { usesStorage } from '../workloads/storage.ts'
import { secretOf, secretsIn } from '../workloads/uses.ts'
import { localAuthor } from './applying.ts'
import { callScheduler, describeService, inAllRoles, unlessMissing } from './client.ts'
import { readNamedStorage } from './storage.ts'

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

/**
 * Stored data may be unusable without the present value, which nobody can read back.
 * @throws CommandError CONFLICT if a service has had the secret together with data that still exists
 */
export async function refuseChangeOverData(
  client: ClusterClient,
  given: string,
  value: Uint8Array,
): Promise<void> {
  const { name, change } = await setSecret(client, given, value, { plan: true })
  if (change !== 'change') return
  const services = await keptDataWith(client, given)
  if (services.length === 0) return
  throw new CommandError(
    'CONFLICT',
    `the secret ${name} has another value, and the data of ${services.join(', ')} may depend on it`,
    'The present value cannot be brought back. To replace it, add --overwrite.',
  )
}

/**
 * The services, removed services and named storage whose data may depend on a secret.
 * @param removes a removal is refused anyway while the secret is in use
 */
export async function keptDataWith(
  client: ClusterClient,
  given: string,
  { removes = false } = {},
): Promise<string[]> {
  const name = (await readNamedStorage(client)).fullName(given)
  const everywhere = inAllRoles(client)
  const secret = (await listSecrets(everywhere)).find((each) => each.name === name)
  // The value of a locked secret is lost already.
  if (secret === undefined || (removes ? secret.used_by.length > 0 : secret.locked)) return []
  const { all, retained } = await readNamedStorage(everywhere)
  const hasHad = ({ secrets }: { readonly secrets?: readonly string[] }) => secrets?.includes(name)
  return [
    ...(secret.data_of ?? (await usersWithStorage(everywhere, secret))),
    ...new Set(retained.filter(hasHad).map(({ service }) => `the removed service ${service}`)),
    ...all.filter((each) => each.location && hasHad(each)).map(({ name }) => `the storage ${name}`),
  ]
}

/** COMPAT(0.9.0): its scheduler sends no `data_of`. */
async function usersWithStorage(client: ClusterClient, secret: SecretState): Promise<string[]> {
  const services: string[] = []
  for (const { name } of secret.used_by.filter(({ kind }) => kind === 'service')) {
    const found = await unlessMissing(describeService(client, name))
    const document = found?.document as ServiceDocument | undefined
    if (document === undefined || !usesStorage(document)) continue
    // The certificate of a route does not reach the tasks, and is renewed by scripts.
    if (secretsIn(document).some((each) => secretOf(name, each) === secret.name))
      services.push(name)
  }
  return services
}

/**
 * A project may change only the secrets that it uses already. Somebody else has set the others.
 * @param values by full name
 * @param own short names
 * @throws CommandError CONFLICT
 */
export async function refuseForeignChange(
  client: ClusterClient,
  values: ReadonlyMap<string, Uint8Array>,
  own: readonly string[],
): Promise<void> {
  for (const [name, value] of values) {
    if (own.includes(shortName(name))) continue
    if ((await setSecret(client, name, value, { plan: true })).change === 'change')
      throw new CommandError(
        'CONFLICT',
        `the secret ${name} has another value, and no service or job of this project uses it`,
        'The present value cannot be brought back. To keep it, mark the secret as external in the file. To replace it, add --overwrite.',
      )
  }
}

/** @throws CommandError NOT_FOUND, or CONFLICT while it is used */
export async function removeSecret(client: ClusterClient, name: string): Promise<void> {
  await callScheduler(client, RemoveSecret, { remove_secret: { name } })
}

export async function listSecrets(client: ClusterClient): Promise<readonly SecretState[]> {
  return (await callScheduler(client, GetSecrets, {})).get_secrets.secrets
}
