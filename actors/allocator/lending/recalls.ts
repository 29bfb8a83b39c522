/**
 * A recall lends protected offers before their time is up, because another client waits below its
 * fair share. That client is the recaller, and the slow client that has the offers is the holder.
 *
 * On a cluster whose tasks keep ending, the order of shares serves a waiting client anyway. So a
 * recall takes only stale offers, and only as many as the recaller lacks. A gang that gathers
 * offers loses little, and a framework that is still thinking loses nothing.
 *
 * For example, a frozen client has protected offers of 4 CPUs on each of four agents. Another
 * client holds nothing, has a fair share of 16 CPUs, and has requested 6. After 1 s, it recalls the
 * offers of two agents. Amounts are thousandths.
 *
 * An offer is stale once its holder has had it for 1 s plus twice as long as the holder's last
 * answer took, or for 24 s.
 */
import { EndProtection } from '../../../protocol/allocator/index.ts'
import type { Context, Pid } from '../../../src/runtime/index.ts'
import type { Cluster } from '../cluster.ts'
import { availableOf } from '../ledger/ledger.ts'
import { type Agent, type Amount, type Client, isSlow, type Requests, wantsMore } from '../model.ts'
import type { NominatedRoom } from '../nominations/state.ts'
import { withinLimit } from '../quotas/quota.ts'
import { admits } from '../requests/need.ts'
import { RECALL_MS, TERM_MS } from '../tuning.ts'
import { accountOf, isStale } from './account.ts'
import { fairCpusIn, roundUp, usableCpus } from './allowance.ts'
import { isBelowAllowance } from './protected-offers.ts'
import type { Acquisition } from './state.ts'

/** A holder's protected offers of one agent. They are recalled together. */
export interface Recallable {
  readonly holder: Client
  readonly agent: Agent
  readonly millis: readonly number[]
}

/**
 * Before each periodic run: records the recalls of waiting clients, and returns the offers to lend.
 * A slow client recalls only while it may get further protected offers itself, or in a deadlock.
 */
export function recallOffers(cluster: Cluster, nowMs: number): Recallable[] {
  const waiting = [...cluster.waiting]
  // In a deadlock, only slow clients wait, and nobody has launched for 12 s. Two gangs of 12 CPUs
  // may each have 8 of 16. Each has its fair share then, so a recaller's own offers are not
  // counted.
  const isDeadlock = nowMs - cluster.launchedMs >= TERM_MS && waiting.every(isSlow)
  const recallers = waiting.filter(
    (each) =>
      (!isSlow(each) || isDeadlock || isBelowAllowance(each)) && mayRecall(cluster, each, nowMs),
  )
  if (recallers.length === 0) return []
  // Prompt clients come first, because they use or return what they recall at once.
  recallers.sort((a, b) => Number(isSlow(a)) - Number(isSlow(b)))
  // The fair share leaves out the headroom. If 60 of 100 CPUs are held back, a busy client could
  // never reach a share of 50, and would recall for ever.
  const fairCpusOf = fairCpusIn(cluster, usableCpus(cluster))
  const stale = new Set(staleOffers(cluster, nowMs))
  const recalled: Recallable[] = []
  for (const recaller of recallers) {
    if (stale.size === 0) break
    const gathered = isDeadlock ? accountOf(recaller).cpus : 0
    const own = recallsOf(cluster, recaller, stale, fairCpusOf(recaller) + gathered, nowMs)
    if (own.length === 0) continue
    for (const offers of own) stale.delete(offers)
    recalled.push(...own)
    recaller.waitingSinceMs = nowMs
    recaller.recalls++
    cluster.lending.recalled.set(recaller, new Set(own.map(({ agent }) => agent)))
  }
  return recalled
}

/**
 * Returns the protected offers of an agent that must be lent, so that an ACCEPT of a lent offer can
 * get its resources. The ACCEPT proves a need, and losing a launch costs more than losing an offer.
 * So the offers need not be stale. Only those of a requested gang or under an operator's grant are
 * spared. The offers may be the client's own, if it has accepted an offer that was rescinded.
 */
export function recallsForAccept({ client, agent }: Acquisition): Recallable[] {
  return agent.holdings.flatMap(({ client: holder }) => {
    const offers = holder.account?.offers.get(agent)
    const isSpared =
      holder !== client && (holder.standing === 'gang' || holder.standing === 'granted')
    if (offers === undefined || isSpared) return []
    return { holder, agent, millis: offers.millis }
  })
}

/** Tells the master to lend the recalled offers. */
export function lendRecalled(recalls: readonly Recallable[], master: Pid, cx: Context): void {
  for (const [{ framework, role }, own] of Map.groupBy(recalls, ({ holder }) => holder)) {
    const agent_ids = own.map(({ agent }) => agent.id)
    cx.send(master, EndProtection, { framework_id: framework.id, role, agent_ids })
  }
}

/**
 * A client may recall after it has waited for 1 s. The wait doubles after each recall without a
 * launch (2 s, 4 s, 8 s), because nothing may ever fit this client's tasks.
 */
function mayRecall(cluster: Cluster, recaller: Client, nowMs: number): boolean {
  // A slow client that has never asked for offers or launched may be frozen itself.
  const canUse = !isSlow(recaller) || Number.isFinite(recaller.askedMs)
  const hasWaited = nowMs - recaller.waitingSinceMs >= RECALL_MS * 2 ** recaller.recalls
  return hasWaited && canUse && wantsMore(recaller) && !declinesRequested(cluster, recaller, nowMs)
}

/**
 * Whether the client has declined an offer for each kind of task that it requests, within 12 s and
 * since it last asked for more. More offers of that size would not help such a client.
 */
function declinesRequested({ demands }: Cluster, recaller: Client, nowMs: number): boolean {
  const waiting = [...(demands.get(recaller)?.values() ?? [])].filter(({ count }) => count > 0)
  const sinceMs = Math.max(recaller.askedMs, nowMs - TERM_MS)
  return waiting.length > 0 && waiting.every(({ declinedMs }) => declinedMs > sinceMs)
}

/**
 * All stale offers, except those under an operator's grant. The offers with most CPUs come first.
 */
function staleOffers({ lending, names }: Cluster, nowMs: number): Recallable[] {
  const cpus = names.number('cpus')
  const stale: Recallable[] = []
  for (const holder of lending.slow) {
    if (holder.standing === 'granted') continue
    for (const [agent, offers] of accountOf(holder).offers) {
      if (isStale(holder, offers, nowMs)) stale.push({ holder, agent, millis: offers.millis })
    }
  }
  return stale.sort((a, b) => (b.millis[cpus] ?? 0) - (a.millis[cpus] ?? 0))
}

/** The offers that one client recalls, until their CPUs cover what the client lacks. */
function recallsOf(
  cluster: Cluster,
  recaller: Client,
  stale: Iterable<Recallable>,
  fairCpus: number,
  nowMs: number,
): Recallable[] {
  const { tree, names, nominations } = cluster
  const cpus = names.number('cpus')
  const allRooms = [...nominations.all].flatMap(({ rooms }) => rooms)
  // A client has enough if one more CPU would exceed its fair share: 16 CPUs of a share of 16.5.
  const held = tree.amounts(recaller.leaf, cpus).held - keptFor(recaller, allRooms, cpus)
  if (held > 0 && held + 1000 > fairCpus) return []
  // A client without requests may need little, so it can only double what it holds: 2 CPUs if it
  // holds 2, and 1 CPU if it holds none.
  const wanted = recaller.requests ? requestedCpus(recaller.requests) : held
  // Each recall without a launch doubles the size of the next, because the offers of the last one
  // may have had enough CPUs, but too little of another resource.
  let lacking = Math.max(1000, Math.min(roundUp(fairCpus) - held, wanted)) * 2 ** recaller.recalls
  // A slow recaller also spares offers that are younger than 1 s, then 4 s, 16 s and 24 s. Slow
  // clients would otherwise take offers from each other faster than any of them can answer.
  const sparedMs = isSlow(recaller) ? Math.min(2 * TERM_MS, RECALL_MS * 4 ** recaller.recalls) : 0
  const recalls: Recallable[] = []
  for (const offers of stale) {
    const { holder, agent, millis } = offers
    if (nowMs - accountOf(holder).offers.get(agent)!.latestMs < sparedMs) continue
    if (holder.framework === recaller.framework || !canUse(cluster, recaller, offers)) continue
    recalls.push(offers)
    lacking -= millis[cpus] ?? 0
    if (lacking <= 0) break
  }
  return recalls
}

/**
 * What these rooms of nominations keep for the client. That counts in the client's share, but is of
 * no use until the room is complete, so it does not count as held here.
 */
function keptFor(client: Client, rooms: readonly NominatedRoom[], name: number): number {
  return rooms
    .filter(({ nomination }) => nomination.demand.client === client)
    .reduce((sum, { kept }) => sum + (kept.millis[name] ?? 0), 0)
}

/** The CPUs of the requested tasks that have no offer yet. */
function requestedCpus(requests: Requests): number {
  return requests.needs.reduce((sum, { amounts }, index) => {
    const cpus = amounts.find(({ name }) => name === 'cpus')
    return cpus === undefined ? sum : sum + Math.max(0, requests.left[index]!) * cpus.millis
  }, 0)
}

/**
 * Whether the recall could help. It can if the offers use quota that the recaller lacks. Otherwise
 * a requested task must fit into the agent's free resources, all its protected offers, and the room
 * kept there for the recaller. A client without requests can use any agent that its constraints
 * admit.
 */
function canUse(cluster: Cluster, recaller: Client, { holder, agent }: Recallable): boolean {
  const { requests } = recaller
  if (takesQuotaOf(cluster, holder, recaller)) return true
  if (recaller.admits?.(agent) === false) return false
  if (requests === undefined) return true
  const rooms = cluster.nominations.rooms.get(agent) ?? []
  const reachable = (name: number) =>
    agent.holdings.reduce(
      (sum, { client }) => sum + (client.account?.offers.get(agent)?.millis[name] ?? 0),
      (availableOf(cluster, agent).millis[name] ?? 0) + keptFor(recaller, rooms, name),
    )
  return requests.needs.some(
    (need, index) =>
      requests.left[index]! > 0 &&
      admits(need, agent) &&
      need.amounts.every(({ number, millis }) => millis <= reachable(number)),
  )
}

/**
 * Whether the quotas leave too little for a task of the recaller, and the holder's offers are a
 * cause. That is so if both have the same quota. It is also so if the recaller's own limit would
 * allow the task: the headroom is then in the way, and any freed CPUs help.
 */
function takesQuotaOf({ quotas }: Cluster, holder: Client, { quota, requests }: Client): boolean {
  const isTaken = ({ number, millis }: Amount) =>
    quotas.remaining(quota, number) < millis &&
    (holder.quota === quota || withinLimit(quota, number) >= millis)
  return (
    requests?.needs.some(({ amounts }, at) => requests.left[at]! > 0 && amounts.some(isTaken)) ===
    true
  )
}
