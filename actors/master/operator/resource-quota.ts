/**
 * What the master does when quotas leave no room for a member's reservation. The allocator counts
 * offers as taken, so they may be all that is in the way.
 */
import type { QuotaShortage } from '../../../protocol/allocator/index.ts'
import { isInSubtree, isReserved, isRevocable } from '../../../src/resources/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { rescindOffers } from '../books/offers.ts'
import type { MasterState, Offer } from '../books/state.ts'
import { amountOf, amountText } from '../offers/team-reservations.ts'

/** Rescinds the offers that are in the way. If that is not enough, rescinds none and says why. */
export function makeRoom(
  state: MasterState,
  shortage: QuotaShortage,
  refuseSeconds: number,
  cx: Context,
): string | undefined {
  const { cause, role, name, wanted, guaranteed = 0 } = shortage
  let { left } = shortage
  const needed: Offer[] = []
  for (const offer of state.offers.values()) {
    if (left >= wanted) break
    const { share } = offer
    // The allocator does not count lent offers.
    if (share.lent) continue
    const guarantees = state.registry.quotas.get(share.role.split('/')[0] ?? '')?.guarantees
    const isOwn = isInSubtree(share.role, role)
    // What a role with a guarantee gives back may be kept for it.
    if (!isOwn && (cause === 'limit' || guarantees?.[name] !== undefined)) continue
    const amount = amountOf(
      share.resources,
      (each) => each.name === name && !isReserved(each) && !isRevocable(each),
    )
    if (amount > 0) needed.push(offer)
    left += amount
  }
  if (left >= wanted) {
    rescindOffers(state, needed, cx, refuseSeconds)
    return undefined
  }
  const what =
    cause === 'limit'
      ? `The limit of the role ${role} leaves`
      : 'The guarantees of other roles leave'
  return `${what} ${amountText(name, Math.max(left, guaranteed))}, but this needs ${amountText(name, wanted)}.`
}
