/**
 * Compact offers. An offer has two parts that seldom change: its agent and its allocation. A subscriber with this
 * capability keeps both by number, and the master sends a part only if the subscriber lacks it.
 */
import Type, { type Static, type TObject, type TSchema } from 'typebox'
import { named, Uint64 } from '../schemas/schema.ts'
import type { OfferId } from '../v1/ids.ts'
import { Offer } from '../v1/offer.ts'

export const CACHE_SIZE_DEFAULT = 65_536
/** Limits of a call, so that a few bytes cannot ask the master for much work. */
const RANGE_OFFERS_MAX = 1000
const RANGES_MAX = 5000

/** In SUBSCRIBE. It belongs to the subscription, because the next instance may not have it. */
export const CompactOffersCapability = Type.Object({
  /** How many agents, and how many allocations, the subscriber keeps. All numbers are below it. */
  cache_size: Type.Optional(
    Type.Integer({ minimum: 1, maximum: 2 ** 30, default: CACHE_SIZE_DEFAULT }),
  ),
})

const { properties } = Offer as unknown as TObject<Record<keyof Offer, TSchema>>
const { id: _, framework_id: __, resources, allocation_info, ...agentFields } = properties

export type AllocationPart = Pick<Offer, 'resources' | 'allocation_info'>
const allocationPart = Type.Unsafe<AllocationPart>(Type.Object({ resources, allocation_info }))

export type AgentPart = Omit<Offer, 'id' | 'framework_id' | keyof AllocationPart>
const agentPart = Type.Unsafe<AgentPart>(Type.Object(agentFields))

/** Offers with consecutive ids. The id of an offer is `id_prefix`, followed by a decimal number. */
const firstId = { id_prefix: Type.String(), first: Uint64 }

const compactOffers = Type.Object({
  /** Counts the compact events of a subscription from 1. After a gap, the kept parts may be outdated. */
  sequence: Uint64,
  ...firstId,
  /** For each offer, the numbers of its parts. */
  agents: Type.Array(Uint64),
  allocations: Type.Array(Uint64),
  /** Parts to keep under the numbers of the offer at `index`, from that offer on. Sorted by `index`. */
  changes: Type.Optional(
    Type.Array(
      Type.Object({
        index: Uint64,
        agent: Type.Optional(agentPart),
        allocation: Type.Optional(allocationPart),
      }),
    ),
  ),
})
export interface CompactOffers extends Static<typeof compactOffers> {}
export const CompactOffers = named<CompactOffers>('CompactOffers', compactOffers)

const offerRange = Type.Object({
  ...firstId,
  count: Type.Integer({ minimum: 0, maximum: RANGE_OFFERS_MAX }),
})
export type OfferRange = Static<typeof offerRange>
export const OfferRanges = Type.Array(offerRange, { maxItems: RANGES_MAX })

/** How a subscriber wants its offers. It converts each part once, when it arrives. */
export interface OfferFormat<Agent, Allocation, Result> {
  agent(part: AgentPart): Agent
  allocation(part: AllocationPart): Allocation
  offer(id: string, agent: Agent, allocation: Allocation): Result
}

/** The parts that one subscription has been sent. */
export class OfferCache<Agent, Allocation, Result> {
  readonly #format: OfferFormat<Agent, Allocation, Result>
  readonly #agents: Agent[] = []
  readonly #allocations: Allocation[] = []
  #sequence = 0

  constructor(format: OfferFormat<Agent, Allocation, Result>) {
    this.#format = format
  }

  /**
   * The offers of an event, and none if it came before. Undefined if an earlier one is missing, in which case the
   * subscriber must subscribe again.
   */
  read(event: CompactOffers): Result[] | undefined {
    const { sequence, id_prefix, first, agents, allocations, changes = [] } = event
    if (sequence <= this.#sequence) return []
    if (sequence !== this.#sequence + 1) return undefined
    const format = this.#format
    const offers: Result[] = []
    for (let index = 0, next = 0; index < agents.length; index++) {
      if (next < changes.length && changes[next]!.index === index) {
        const { agent, allocation } = changes[next++]!
        if (agent) this.#agents[agents[index]!] = format.agent(agent)
        if (allocation) this.#allocations[allocations[index]!] = format.allocation(allocation)
      }
      const agent = this.#agents[agents[index]!]
      const allocation = this.#allocations[allocations[index]!]
      if (agent === undefined || allocation === undefined) return undefined
      offers.push(format.offer(id_prefix + (first + index), agent, allocation))
    }
    this.#sequence = sequence
    return offers
  }
}

/** The number in an id with this prefix. Accepts only the spelling that ids have: no sign, no leading zeros. */
export function serialIn(id: string, prefix: string): number | undefined {
  if (id.length === prefix.length || id.indexOf(prefix) !== 0) return undefined
  let serial = 0
  for (let at = prefix.length; at < id.length; at++) {
    const digit = id.charCodeAt(at) - 0x30
    if (digit < 0 || digit > 9 || (serial === 0 && at > prefix.length)) return undefined
    serial = 10 * serial + digit
  }
  return serial <= Number.MAX_SAFE_INTEGER ? serial : undefined
}

/**
 * Names offers for DECLINE in few bytes.
 * @param id_prefix of the last compact offers, if any. Only a master that sends them understands ranges.
 */
export function shortenIds(
  ids: readonly OfferId[],
  id_prefix: string | undefined,
): { offer_ids?: OfferId[]; offer_ranges?: OfferRange[] } {
  if (id_prefix === undefined) return { offer_ids: [...ids] }
  const offer_ids: OfferId[] = []
  const offer_ranges: OfferRange[] = []
  let last: OfferRange | undefined
  for (const id of ids) {
    const first = serialIn(id.value, id_prefix)
    if (last !== undefined && first === last.first + last.count && last.count < RANGE_OFFERS_MAX) {
      last.count++
    } else if (first !== undefined && offer_ranges.length < RANGES_MAX) {
      last = { id_prefix, first, count: 1 }
      offer_ranges.push(last)
    } else offer_ids.push(id)
  }
  return { ...(offer_ids.length > 0 && { offer_ids }), offer_ranges }
}
