/** Turns compact offers into whole ones, so that the author of a framework never sees the difference. */
import { type AgentPart, type AllocationPart, OfferCache } from '../../protocol/compact-offers.ts'
import type { EventOf } from '../../protocol/scheduler.ts'
import type { Offer } from '../../protocol/v1/offer.ts'

export type WholeOffers = OfferCache<AgentPart, AllocationPart, Offer>

/** For one subscription. Each offer is a copy, because an author may subtract tasks from it. */
export function wholeOffers(frameworkId: string): WholeOffers {
  return new OfferCache({
    agent: (part) => part,
    allocation: (part) => part,
    offer(value, agent, allocation) {
      const offer = { id: { value }, framework_id: { value: frameworkId } }
      return copyInto(copyInto(offer, agent), allocation) as Offer
    },
  })
}

/** Undefined if an earlier event was lost. */
export function offersIn({ offers }: EventOf<'OFFERS'>, cache: WholeOffers): Offer[] | undefined {
  return offers.compact === undefined ? (offers.offers ?? []) : cache.read(offers.compact)
}

/** Offers are plain data without bytes. `structuredClone` would take longer than decoding them. */
function copyOf(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  return Array.isArray(value) ? value.map(copyOf) : copyInto({}, value)
}

function copyInto(target: object, source: object): object {
  const fields = target as Record<string, unknown>
  for (const name in source) fields[name] = copyOf(source[name as keyof object])
  return target
}
