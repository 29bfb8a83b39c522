/** Reads and removes the grants of exclusive offers. */
import {
  GetOfferGrants,
  type OfferGrantState,
  RemoveOfferGrant,
} from '../../protocol/operator/index.ts'
import { defined } from '../base/defined.ts'
import type { ClusterClient } from './connection.ts'

export async function offerGrantsOf(client: ClusterClient): Promise<readonly OfferGrantState[]> {
  return (await client.master(GetOfferGrants)).get_offer_grants.grants
}

/** Removes the grants that name this role. Its subroles may belong to others. */
export async function revokeGrantsOf(client: ClusterClient, name: string): Promise<void> {
  for (const { role, framework } of await offerGrantsOf(client)) {
    if (role === name)
      await client.master(RemoveOfferGrant, { remove_offer_grant: defined({ role, framework }) })
  }
}
