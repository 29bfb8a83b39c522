/** Describes grants of exclusive offers. */
import type { OfferGrant } from '../../protocol/master/offer-grants.ts'
import { oneLine } from './plain-text.ts'
import { durationText } from './times.ts'

/** As in `offers to spark in the role analytics stay exclusive for 10m`. */
export function grantText({ role, framework, principal, timeout_ms }: OfferGrant): string {
  const owner = principal === undefined ? '' : ` of the principal ${principal}`
  const to = framework === undefined ? '' : ` to ${framework}${owner}`
  return oneLine(`offers${to} in the role ${role} stay exclusive for ${durationText(timeout_ms)}`)
}

export function grantFacts(grants: readonly OfferGrant[]): Array<[string, string]> {
  return grants.length === 0 ? [] : [['granted', grants.map(grantText).join('\n')]]
}
