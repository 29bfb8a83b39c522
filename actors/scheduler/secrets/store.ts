/** The secrets of the cluster: one record for each, whose values are encrypted. */
import { decrypt, type Encrypted } from '../../../src/security/secrets/index.ts'
import type { Keys } from './keys.ts'

/** The leader keeps them in memory. */
export const TOTAL_BYTES_MAX = 64 * 1024 * 1024

export const secretPrefix = 'secret/'

export interface StoredSecret {
  readonly version: number
  readonly set_ms: number
  readonly author?: string
  value: Encrypted
  former: readonly FormerValue[]
  /** The updates to this value may not have begun. A new leader then begins them. */
  is_new: boolean
}

/** An earlier value. Instances keep it until their update is complete, so that it can be reverted. */
export interface FormerValue {
  /** Absent: the secret did not exist, so they use the agents' file. */
  readonly value?: Encrypted
  readonly holders: readonly Holder[]
}

/** The instances of one generation of a service (services/service.ts). */
export interface Holder {
  readonly service: string
  /** Tells the service from a later one with its name. */
  readonly created_ms: number
  readonly generation: number
}

export interface Secrets {
  /** By full name. */
  readonly stored: Map<string, StoredSecret>
  readonly keys: Keys
}

interface HasSecrets {
  readonly secrets: Secrets
}

export function hasSecret({ secrets }: HasSecrets, name: string): boolean {
  return secrets.stored.has(name)
}

/** The current value. Undefined if there is no such secret, or while its key is missing. */
export function secretValue(state: HasSecrets, name: string): Uint8Array | undefined {
  const secret = state.secrets.stored.get(name)
  return secret && openSecret(state, name, secret.value)
}

/** Undefined while its key is missing. */
export function openSecret(
  { secrets }: HasSecrets,
  name: string,
  value: Encrypted,
): Uint8Array | undefined {
  const key = secrets.keys.get(value.key)
  return key && decrypt(name, value, key)
}
