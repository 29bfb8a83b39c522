/**
 * Protected offers give way to a framework that waits below its fair share. On a cluster whose tasks
 * keep ending, the order of shares serves it anyway. So it claims only stale offers, and only as many
 * as it lacks: a gang loses little, and a framework that is still thinking loses nothing.
 */
import { EndProtection } from '../../../protocol/allocator.ts'
import { groupBy } from '../../../src/base/group-by.ts'
import type { Context, Pid } from '../../../src/runtime/index.ts'
import type { Cluster } from '../cluster.ts'
import { availableOf } from '../ledger.ts'
import { type Agent, type Client, isSlow, type Requests, wantsMore } from '../model.ts'
import { admits } from '../need.ts'
import { CLAIM_MS } from '../tuning.ts'
import { accountOf, isStale } from './account.ts'
import { type FairCpus, roundUp } from './allowance.ts'
import { hasRoom } from './protected-offers.ts'
import type { Acquisition } from './state.ts'

/** A client's protected offers of one agent. */
export interface Claimable {
  readonly holder: Client
  readonly agent: Agent
  readonly millis: readonly number[]
}

/** Returns the protected offers that must be lent for waiting clients. */
export function claimOffers(cluster: Cluster, fairCpusOf: FairCpus, nowMs: number): Claimable[] {
  const waiters = [...cluster.waiting].filter((each) => mayClaim(each, nowMs))
  if (waiters.length === 0) return []
  const stale = new Set(staleOffers(cluster, nowMs))
  const claimed: Claimable[] = []
  for (const waiter of waiters) {
    if (stale.size === 0) break
    const own = claimsOf(cluster, waiter, stale, fairCpusOf(waiter))
    if (own.length === 0) continue
    for (const offers of own) stale.delete(offers)
    claimed.push(...own)
    waiter.waitingSinceMs = nowMs
    waiter.claims++
  }
  return claimed
}

/**
 * Returns the protected offers that must be lent for the ACCEPT of an earlier, lent offer. That ACCEPT
 * proves a need, and losing a launch costs more than losing an offer. They may be the client's own, if
 * it accepts an offer that was rescinded.
 */
export function claimsForAccept({ client, agent }: Acquisition): Claimable[] {
  return agent.holdings.flatMap(({ client: holder }) => {
    const offers = holder.account?.offers.get(agent)
    const isSpared =
      holder !== client && (holder.standing === 'gang' || holder.standing === 'granted')
    if (offers === undefined || isSpared) return []
    return { holder, agent, millis: offers.millis }
  })
}

export function lendClaimed(claims: readonly Claimable[], master: Pid, cx: Context): void {
  for (const [{ framework, role }, own] of groupBy(claims, ({ holder }) => holder)) {
    const agent_ids = own.map(({ agent }) => agent.id)
    cx.send(master, EndProtection, { framework_id: framework.id, role, agent_ids })
  }
}

/** The wait doubles after each claim without a launch, because nothing may ever fit this client. */
function mayClaim(waiter: Client, nowMs: number): boolean {
  // A slow client that has never asked for offers or launched may be frozen itself.
  const canUse = !isSlow(waiter) || (Number.isFinite(waiter.askedMs) && hasRoom(waiter))
  const hasWaited = nowMs - waiter.waitingSinceMs >= CLAIM_MS * 2 ** waiter.claims
  return hasWaited && canUse && wantsMore(waiter)
}

/** Most CPUs first. */
function staleOffers({ lending, names }: Cluster, nowMs: number): Claimable[] {
  const cpus = names.number('cpus')
  const stale: Claimable[] = []
  for (const holder of lending.slow) {
    if (holder.standing === 'granted') continue
    for (const [agent, offers] of accountOf(holder).offers) {
      if (isStale(holder, offers, nowMs)) stale.push({ holder, agent, millis: offers.millis })
    }
  }
  return stale.sort((a, b) => (b.millis[cpus] ?? 0) - (a.millis[cpus] ?? 0))
}

function claimsOf(
  cluster: Cluster,
  waiter: Client,
  stale: Iterable<Claimable>,
  fairCpus: number,
): Claimable[] {
  const { tree, names } = cluster
  const cpus = names.number('cpus')
  // A client has enough if one more CPU would exceed its fair share.
  const { held } = tree.amounts(waiter.leaf, cpus)
  if (held > 0 && held + 1000 > fairCpus) return []
  // A client without requests may need little, so it can only double what it has.
  const wanted = waiter.requests ? requestedCpus(waiter.requests) : held
  // The last claim may have lacked another resource than CPUs.
  let lacking = Math.max(1000, Math.min(roundUp(fairCpus) - held, wanted)) * 2 ** waiter.claims
  const claims: Claimable[] = []
  for (const offers of stale) {
    const { holder, millis } = offers
    if (holder.framework === waiter.framework || !canUse(cluster, waiter, offers)) continue
    claims.push(offers)
    lacking -= millis[cpus] ?? 0
    if (lacking <= 0) break
  }
  return claims
}

function requestedCpus(requests: Requests): number {
  return requests.needs.reduce((sum, { amounts }, index) => {
    const cpus = amounts.find(({ name }) => name === 'cpus')
    return cpus === undefined ? sum : sum + Math.max(0, requests.left[index]!) * cpus.millis
  }, 0)
}

/** Whether one of the waiter's tasks would fit on the agent without any of its protected offers. */
function canUse(cluster: Cluster, waiter: Client, { agent }: Claimable): boolean {
  const { requests } = waiter
  if (waiter.admits?.(agent) === false) return false
  if (requests === undefined) return true
  const roomFor = (name: number) =>
    agent.holdings.reduce(
      (sum, { client }) => sum + (client.account?.offers.get(agent)?.millis[name] ?? 0),
      availableOf(cluster, agent).millis[name] ?? 0,
    )
  return requests.needs.some(
    (need, index) =>
      requests.left[index]! > 0 &&
      admits(need, agent) &&
      need.amounts.every(({ number, millis }) => millis <= roomFor(number)),
  )
}
