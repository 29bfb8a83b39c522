/**
 * Decides what a protected offer contains. The allowance counts only CPUs, but 1 CPU with all free
 * memory or all ports would block its whole agent. So an offer has the other resources in
 * proportion to its CPUs: 2 CPUs of an agent with 8 CPUs and 32 GB come with 8 GB and the upper
 * quarter of the free ports.
 *
 * A client gets all free memory and ports instead (`needsWholeOffers`) if its last launch needed
 * more than that proportion, or if it declines a protected offer and launches nothing. The offers
 * of a client with requests are cut to its requests later. Amounts are thousandths.
 */
import { type Bundle, EMPTY } from '../bundles/bundle.ts'
import { chop } from '../bundles/chop.ts'
import type { Cluster } from '../cluster.ts'
import { type Agent, type Client, isSlow } from '../model.ts'
import { EXCLUSIVE_MS } from '../tuning.ts'
import { accountOf, addProtected, isLaunching } from './account.ts'
import { besideLent } from './lent.ts'
import { withoutLowestPorts } from './ports.ts'

/** Whether the slow client may get another protected offer. */
export function isBelowAllowance(client: Client): boolean {
  const { cpus, allowance } = accountOf(client)
  return cpus < allowance
}

/** The slow client's next protected offer, cut from the free resources that its role may use. */
export function protectedPart(
  cluster: Cluster,
  client: Client,
  agent: Agent,
  rolePart: Bundle,
): Bundle {
  const { names, random } = cluster
  const { requests } = client
  if (isRecalledByOther(cluster, client, agent)) return EMPTY
  const free = besideLent(cluster, client, agent, rolePart)
  const cpus = names.number('cpus')
  const reservedCpus = (free.millis[cpus] ?? 0) - (free.plain[cpus] ?? 0)
  const plainCpus = Math.min(free.plain[cpus] ?? 0, offerCpusMax(client))
  const offeredCpus = reservedCpus + plainCpus
  if (offeredCpus === 0) return EMPTY
  const isWhole = accountOf(client).needsWholeOffers && requests === undefined
  const fraction = isWhole ? 1 : offeredCpus / agent.total.millis[cpus]!
  const kept = free.plain.map((amount, i) => {
    if (i === cpus) return plainCpus
    // Rounded up to whole units: a GPU cannot be divided, and a fraction of a megabyte is of no
    // use.
    return requests ? amount : 1000 * Math.ceil((fraction * agent.total.millis[i]!) / 1000)
  })
  const part = chop(free, kept, names, random)
  if (fraction === 1 && requests === undefined) return part
  // Prompt frameworks use the lowest ports, so the offer has at most the upper half.
  return withoutLowestPorts(cluster, client, part, part.resources, Math.max(1 - fraction, 0.5))
}

/**
 * Whether the agent or the client's quota is kept for a client that has just recalled offers.
 * Frozen clients have the smallest shares, so they would get the recalled resources straight back.
 * The block lasts until the recaller launches, or the next periodic run. It does not apply to a
 * client with a grant, and a slow recaller does not block clients that have recalled too.
 */
function isRecalledByOther(cluster: Cluster, client: Client, agent: Agent): boolean {
  const { recalled } = cluster.lending
  if (client.standing === 'granted') return false
  for (const [recaller, agents] of recalled) {
    if (recaller.recalls === 0 || (isSlow(recaller) && recalled.has(client))) continue
    if (agents.has(agent) || (recaller.quota !== undefined && recaller.quota === client.quota))
      return true
  }
  return false
}

/**
 * The most CPUs that the next protected offer may have. That is the whole allowance, not the rest
 * of it, because a part of an agent is often of no use. With an allowance of 8 and offers of 7, the
 * next offer may have 8 CPUs. Only a grant is exact, and would allow 1.
 */
function offerCpusMax(client: Client): number {
  const { cpus, allowance } = accountOf(client)
  return client.standing === 'granted' ? allowance - cpus : allowance
}

/**
 * A run has made a protected offer. The first offer since a launch starts the time of unused
 * offers.
 */
export function noteProtectedOffer(
  cluster: Cluster,
  client: Client,
  agent: Agent,
  { millis }: Bundle,
  nowMs: number,
): void {
  const account = accountOf(client)
  addProtected(cluster, client, agent, millis, nowMs)
  if (client.standing === 'protected')
    account.unusedSinceMs = Math.min(account.unusedSinceMs, nowMs)
}

/**
 * The client has declined an offer of the agent. If that was a protected offer, and the client has
 * not launched for a term, the offer may have had too little memory. So the next offers are whole.
 * Must be called before the offer is removed from the account.
 */
export function noteProtectedDecline({ account }: Client, agent: Agent, nowMs: number): void {
  if (account?.offers.has(agent) && !isLaunching(account, nowMs)) account.needsWholeOffers = true
}

/**
 * Whether the client has got a protected offer of the agent within 500 ms. Resources that the
 * client declines then wait for its answer to that offer too. Aurora, for example, declines two
 * offers of one agent in order to get them back as one.
 */
export function hasNewOffer({ account }: Client, agent: Agent, nowMs: number): boolean {
  const offers = account?.offers.get(agent)
  return offers !== undefined && nowMs - offers.latestMs < EXCLUSIVE_MS
}
