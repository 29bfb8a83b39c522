/** Creates and reads the keys that sign NATS logins. */
import { loadNats } from '../on-demand.cjs'
import type { KeyPair } from './nats-client.ts'

interface Nkeys {
  createOperator(): KeyPair
  createAccount(): KeyPair
  createUser(): KeyPair
  fromSeed(seed: Uint8Array): KeyPair
  fromPublic(key: string): { verify(input: Uint8Array, signature: Uint8Array): boolean }
}

/**
 * Loaded on demand: the library takes longer to load than most commands run, and few of them need
 * it.
 */
export function nkeys(): Nkeys {
  return (loadNats() as { readonly nkeys: Nkeys }).nkeys
}
