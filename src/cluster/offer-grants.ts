/** Reads and removes the grants of exclusive offers. */
import {
  GetOfferGrants,
  type OfferGrantState,
  RemoveOfferGrant,
} from '../../protocol/operator/index.ts'
import { CommandError } from '../base/command-error.ts'
import { defined } from '../base/defined.ts'
import type { ClusterClient } from './connection.ts'
import { ignoreCodes } from './refusals.ts'

/** None if the master is too old for them. */
export async function offerGrantsOf(client: ClusterClient): Promise<readonly OfferGrantState[]> {
  return (await read(client)) ?? []
}

/** @throws CommandError CONFLICT if the master is too old */
export async function requireOfferGrants(
  client: ClusterClient,
): Promise<readonly OfferGrantState[]> {
  const grants = await read(client)
  if (grants !== undefined) return grants
  const problem = 'the leading master does not know grants: it runs a release before 0.7.0'
  throw new CommandError('CONFLICT', problem, 'Upgrade the cluster; see docs/operate/upgrading.md.')
}

/** Removes the grants that name this role. Its subroles may belong to others. */
export async function revokeGrantsOf(client: ClusterClient, name: string): Promise<void> {
  for (const { role, framework } of await offerGrantsOf(client)) {
    if (role === name)
      await client.master(RemoveOfferGrant, { remove_offer_grant: defined({ role, framework }) })
  }
}

async function read(client: ClusterClient): Promise<readonly OfferGrantState[] | undefined> {
  const answer = await client.master(GetOfferGrants).catch(ignoreCodes('INVALID_MESSAGE'))
  return answer?.get_offer_grants.grants
}
