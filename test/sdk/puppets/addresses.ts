/** Reads addresses that a test must not dial. `addresses.py` is its twin. */
import { hostAndPortOf } from '../../../src/adapters/nats/address.ts'
import type { Puppet } from './puppet.ts'

export function spell(_: Puppet, { texts }: { texts: string[] }): string[] {
  return texts.map(hostAndPortOf)
}
