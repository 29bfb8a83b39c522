/**
 * Makes protected offers. One CPU with all free memory or all ports would block its whole agent, so
 * an offer has the other resources in proportion to its CPUs. A client that declines such an offer,
 * or is known to need more, gets whole ones.
 */
import { countRanges, merge, portRanges, subtract } from '../../../src/resources/index.ts'
import { type Bundle, bundleOf, EMPTY } from '../bundle.ts'
import { chop, firstPorts } from '../chop.ts'
import type { Cluster } from '../cluster.ts'
import type { Account, Agent, Client } from '../model.ts'
import { EXCLUSIVE_MS, STALE_MS } from '../tuning.ts'
import { accountOf, addProtected } from './account.ts'
import { totalCpus } from './allowance.ts'

/** Whether the slow client may get another protected offer. */
export function hasRoom(client: Client): boolean {
  const { cpus, allowance } = accountOf(client)
  return cpus < allowance
}

/** The part of the free resources that the slow client may have as a protected offer. */
export function protectedPart(
  cluster: Cluster,
  client: Client,
  agent: Agent,
  free: Bundle,
  nowMs: number,
): Bundle {
  const { names, random } = cluster
  const { requests } = client
  const account = accountOf(client)
  const before = account.offers.get(agent)
  if (account.needsSingleOffers && before && nowMs - before.latestMs < STALE_MS) return EMPTY
  const cpus = names.number('cpus')
  const reservedCpus = (free.millis[cpus] ?? 0) - (free.plain[cpus] ?? 0)
  const plainCpus = Math.min(free.plain[cpus] ?? 0, roomOf(cluster, client))
  const offeredCpus = reservedCpus + plainCpus
  // The allowance is not spent on scraps beside a larger lent offer, or without any CPU.
  if (offeredCpus <= (client.lent.get(agent)?.millis[cpus] ?? 0)) return EMPTY
  const isWhole = account.needsWholeOffers && requests === undefined
  const fraction = isWhole ? 1 : offeredCpus / agent.total.millis[cpus]!
  const kept = free.plain.map((amount, i) => {
    if (i === cpus) return plainCpus
    // GPUs cannot be divided, and a fraction of a megabyte is of no use.
    return requests ? amount : 1000 * Math.ceil((fraction * agent.total.millis[i]!) / 1000)
  })
  const part = chop(free, kept, names, random)
  const namesPorts = requests?.needs.some(({ unique }) =>
    unique.some(({ name }) => name === 'ports'),
  )
  if (namesPorts || (fraction === 1 && requests === undefined)) return part
  // Prompt frameworks use the lowest ports.
  const others = Math.floor(Math.max(1 - fraction, 0.5) * countRanges(portRanges(part.resources)))
  const lowest = firstPorts(part.resources, others).filter(({ name }) => name === 'ports')
  return bundleOf(subtract(part.resources, merge(lowest)), names)
}

/**
 * The last offer may exceed the allowance, because a part of an agent is often of no use. A client
 * that has declined a part may even need more than its fair share for one task.
 */
function roomOf(cluster: Cluster, client: Client): number {
  const { cpus, allowance, needsWholeOffers } = accountOf(client)
  if (client.standing === 'granted') return allowance - cpus
  const isOnlyOffer = needsWholeOffers && cpus === 0
  return isOnlyOffer ? Math.max(allowance, Math.floor(totalCpus(cluster) / 2)) : allowance
}

/** A run has made a protected offer. */
export function noteProtectedOffer(
  cluster: Cluster,
  client: Client,
  agent: Agent,
  { millis }: Bundle,
  nowMs: number,
): void {
  const account = accountOf(client)
  addProtected(cluster, client, agent, millis, nowMs)
  account.offeredMs = nowMs
  if (client.standing === 'protected')
    account.unusedSinceMs = Math.min(account.unusedSinceMs, nowMs)
}

/** The client has declined an offer of the agent. Must be called before the offer is removed. */
export function noteProtectedDecline(account: Account, agent: Agent, nowMs: number): void {
  const own = account.offers.get(agent)
  if (own === undefined) return
  const isPair = own.firstMs < own.latestMs && nowMs - own.latestMs < EXCLUSIVE_MS
  if (isPair) account.needsSingleOffers = true
  else account.needsWholeOffers = true
}

/** A client that keeps two offers of one agent does not need single ones. */
export function reviewPairs(account: Account, nowMs: number): void {
  if (!account.needsSingleOffers) return
  for (const { firstMs, latestMs } of account.offers.values()) {
    if (firstMs < latestMs && nowMs - latestMs >= EXCLUSIVE_MS) account.needsSingleOffers = false
  }
}
