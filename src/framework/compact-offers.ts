/** Turns compact offers into whole ones, so that the author of a framework never sees the difference. */
import {
  type AgentPart,
  type AllocationPart,
  OfferCache,
} from '../../protocol/scheduler/compact-offers.ts'
import type { EventOf } from '../../protocol/scheduler/index.ts'
import type { Offer } from '../../protocol/v1/offer.ts'
import type { Resource } from '../../protocol/v1/resources.ts'

export type WholeOffers = OfferCache<AgentPart, AllocationPart, Offer>

/** For one subscription. Each offer is a copy, because an author may subtract tasks from it. */
export function wholeOffers(frameworkId: string): WholeOffers {
  return new OfferCache({
    agent: (part) => part,
    allocation: (part) => part,
    offer(value, agent, { resources, allocation_info }) {
      const offer: Offer = {
        id: { value },
        framework_id: { value: frameworkId },
        agent_id: { value: agent.agent_id.value },
        hostname: agent.hostname,
      }
      for (const name in agent)
        if (name !== 'agent_id' && name !== 'hostname') copyField(offer, agent, name)
      if (resources) offer.resources = resources.map(copyResource)
      if (allocation_info) offer.allocation_info = { ...allocation_info }
      return offer
    },
  })
}

/** Undefined if an earlier event was lost. */
export function offersIn({ offers }: EventOf<'OFFERS'>, cache: WholeOffers): Offer[] | undefined {
  return offers.compact === undefined ? (offers.offers ?? []) : cache.read(offers.compact)
}

/** Names the usual fields, which makes a copy five times faster than `copyOf`. */
function copyResource(resource: Resource): Resource {
  const copy = { ...resource }
  for (const name in resource) {
    if (name === 'scalar') copy.scalar = { ...resource.scalar! }
    else if (name === 'allocation_info') copy.allocation_info = { ...resource.allocation_info }
    else if (name === 'ranges' && resource.ranges?.range)
      copy.ranges = { range: resource.ranges.range.map(({ begin, end }) => ({ begin, end })) }
    else if (name !== 'name' && name !== 'type') copyField(copy, resource, name)
  }
  return copy
}

function copyField(target: object, source: object, name: string): void {
  const fields = target as Record<string, unknown>
  fields[name] = copyOf(source[name as keyof object])
}

/** Offers are plain data without bytes. `structuredClone` would take longer than decoding them. */
function copyOf(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value
  if (Array.isArray(value)) return value.map(copyOf)
  const copy = {}
  for (const name in value) copyField(copy, value, name)
  return copy
}
