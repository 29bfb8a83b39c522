/**
 * Makes offers to slow clients that are lent from the start. Such an offer takes nothing from other
 * frameworks, so nobody waits for its answer. If an agent has 8 CPUs free, three slow clients can
 * each have a lent offer of all 8. The first client that launches gets them (acquisitions.ts).
 */
import { LENT_OFFERS_MAX } from '../../../protocol/allocator/index.ts'
import { type Bundle, EMPTY, Trait } from '../bundles/bundle.ts'
import type { Cluster } from '../cluster.ts'
import { isAllocatable, missingCapability, usableBy } from '../eligibility/eligibility.ts'
import { refusedUntil } from '../eligibility/filters.ts'
import { type Agent, type Client, isSlow, takesOffers } from '../model.ts'
import { freeBesidePlans } from '../preemption/rooms.ts'
import { addOffered, requestedOf } from '../requests/requests.ts'
import { accountOf, ignoresRescinds, isStale } from './account.ts'
import { addLent, besideLent } from './lent.ts'
import { withoutSkippedPorts } from './ports.ts'

/**
 * Records and returns the client's next lent offer of the agent, or `EMPTY`. The offer has the free
 * resources that the client's framework has not been offered yet, and that no plan needs. Minimums,
 * capabilities, constraints, requests and filters apply as to any offer.
 */
export function makeLentOffer(
  cluster: Cluster,
  client: Client,
  agent: Agent,
  queuedMs: number,
): Bundle {
  const { names, settings, lending } = cluster
  const { requests, minimums = settings.minAllocatable } = client
  if (!isSlow(client) || !takesOffers(client) || lending.size >= LENT_OFFERS_MAX) return EMPTY
  const account = accountOf(client)
  // A client with a protected offer of the agent gets the rest only once that offer is stale: after
  // 1 s plus twice the client's answer time. The protected offer alone was then of no use.
  const protectedOffers = account.offers.get(agent)
  if (protectedOffers && !isStale(client, protectedOffers, queuedMs)) return EMPTY
  const usable = usableBy(client, freeBesidePlans(cluster, agent), names)
  // A client that accepts offers long after their RESCIND would lose launches on lent offers. While
  // it has an allowance, it gets lent offers only where it has reservations. Protected offers
  // always have CPUs, so they cannot bring it a volume on an agent whose CPUs are all in use.
  const isReserved = (usable.traits & Trait.RESERVED) !== 0
  if (account.allowance > 0 && ignoresRescinds(account, queuedMs) && !isReserved) return EMPTY
  const unseen = besideLent(cluster, client, agent, usable)
  if (!isAllocatable(unseen, minimums)) return EMPTY
  const free = withoutSkippedPorts(cluster, client, agent, unseen, queuedMs)
  if (missingCapability(agent, client) !== undefined || client.admits?.(agent) === false)
    return EMPTY
  const offer = requests ? requestedOf(requests, agent, free, names) : free
  if (offer === EMPTY || refusedUntil(client.filters, agent, offer, queuedMs) !== undefined)
    return EMPTY
  addLent(cluster, client, agent, offer)
  addOffered(client, agent, offer)
  return offer
}
