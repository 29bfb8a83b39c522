/** Decisions about roles: their weights, their quotas, and grants of exclusive offers. */
import { isDeepStrictEqual } from 'node:util'
import { offerGrantName } from '../../protocol/master/offer-grants.ts'
import type { QuotaConfig } from '../../protocol/v1/index.ts'
import { put, remove } from './contents.ts'
import { changed, type Decisions, unchanged } from './decision.ts'

type Operation =
  'UPDATE_WEIGHTS' | 'REMOVE_WEIGHTS' | 'UPDATE_QUOTA' | 'UPDATE_OFFER_GRANT' | 'REMOVE_OFFER_GRANT'

export const roles: Decisions<Operation> = {
  UPDATE_WEIGHTS({ weights }, operation) {
    return changed(
      Object.entries(operation.weights).flatMap(([role, weight]) =>
        weights.get(role) === weight ? [] : [put('weights', role, weight)],
      ),
    )
  },

  REMOVE_WEIGHTS(contents, operation) {
    return changed(operation.roles.flatMap((role) => remove(contents, 'weights', role)))
  },

  UPDATE_QUOTA(contents, { quota_configs }) {
    return changed(
      quota_configs.flatMap((config) => {
        const { role } = config
        if (isDefault(config)) return remove(contents, 'quotas', role)
        if (isDeepStrictEqual(contents.quotas.get(role), config)) return []
        return [put('quotas', role, config)]
      }),
    )
  },

  UPDATE_OFFER_GRANT({ offerGrants }, { grant }) {
    const name = offerGrantName(grant)
    if (isDeepStrictEqual(offerGrants.get(name), grant)) return unchanged
    return changed([put('offerGrants', name, grant)])
  },

  REMOVE_OFFER_GRANT(contents, { name }) {
    return changed(remove(contents, 'offerGrants', name))
  },
}

/** A role without guarantees and limits has no quota. */
function isDefault({ guarantees = {}, limits = {} }: QuotaConfig): boolean {
  return Object.keys(guarantees).length === 0 && Object.keys(limits).length === 0
}
