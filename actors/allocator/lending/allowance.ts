/**
 * Computes the allowance of a slow client: how many CPUs it may have in protected offers. Protected
 * offers keep resources idle, so a client gets them only while other frameworks would take its lent
 * offers, and normally only up to its fair share. Amounts are thousandths.
 */
import type { Cluster } from '../cluster.ts'
import { availableOf } from '../ledger/ledger.ts'
import { type Client, takesOffers } from '../model.ts'
import { ROOT } from '../shares/share-tree.ts'
import { SURPLUS_DEBT_MS, TERM_MS } from '../tuning.ts'
import { accountOf, ignoresRescinds, isLaunching } from './account.ts'
import { isContended } from './standing.ts'

/** Returns the fair share of a client. The function is valid until the ledger changes. */
export type FairCpus = (client: Client) => number

/**
 * A top-level role's fair share is its part by weight among the roles that hold resources, but at
 * least its guarantee and at most its limit. Subroles and frameworks divide that by weight. Two
 * equal roles have 50 of 100 CPUs each. If one has a limit of 20 and two frameworks, those have 10
 * each.
 *
 * @param ignored clients that count as if they held nothing
 */
export function fairCpusIn(
  cluster: Cluster,
  sharedCpus = totalCpus(cluster),
  ignored: readonly Client[] = [],
): FairCpus {
  const { tree, roles, names } = cluster
  const cpus = names.number('cpus')
  const shareOf = tree.fairShares(ignored.map(({ leaf }) => leaf))
  return ({ leaf, role, quota }) => {
    const ofClient = shareOf(leaf)
    const ofRole = shareOf(roles.find(role.split('/', 1)[0]!)!.node)
    // A client that seems to be alone gets half of the cluster, because a rival whose tasks come
    // and go may hold nothing at this moment.
    const byWeight = (ofClient === 1 ? 0.5 : ofRole) * sharedCpus
    const limit = quota?.limits[cpus] ?? Number.POSITIVE_INFINITY
    const ofQuota = Math.min(limit, Math.max(byWeight, quota?.guarantees[cpus] ?? 0))
    return Math.round((ofQuota * ofClient) / ofRole)
  }
}

/**
 * The fair shares that bound protected offers. A client counts as frozen if it has let a term pass,
 * has never launched, and holds no CPUs but those of its offers. A client that has launched before,
 * and has also let a term pass, does not share with frozen clients.
 *
 * Debts fall at one rate, so slow clients tend to have their terms together. Take 60 CPUs, a busy
 * role, a gang of 25 CPUs, and a frozen client. The gang would get 20 CPUs in each of its terms,
 * and never start. With the frozen client left out, the gang gets 30.
 */
export function protectedSharesIn(cluster: Cluster, nowMs: number): FairCpus {
  const cpus = cluster.names.number('cpus')
  const hasMissedTerm = (client: Client) =>
    accountOf(client).termMs > TERM_MS && !isLaunching(accountOf(client), nowMs)
  const hasNeverRun = (client: Client) =>
    client.framework.launches === 0 &&
    cluster.tree.amounts(client.leaf, cpus).held === accountOf(client).cpus
  const frozen = [...cluster.lending.slow].filter(
    (each) => hasMissedTerm(each) && hasNeverRun(each),
  )
  const besideAll = fairCpusIn(cluster)
  const besideLive = fairCpusIn(cluster, totalCpus(cluster), frozen)
  return (client) =>
    (client.framework.launches > 0 && hasMissedTerm(client) ? besideLive : besideAll)(client)
}

/** Rounds up to whole CPUs, and to at least 1. A fraction of a CPU is too small for most tasks. */
export function roundUp(cpus: number): number {
  return 1000 * Math.max(1, Math.ceil(cpus / 1000))
}

/** Must be called when the client's standing or its fair share may have changed. */
export function updateAllowance(
  cluster: Cluster,
  client: Client,
  fairCpusOf: FairCpus,
  nowMs: number,
): void {
  const account = accountOf(client)
  account.fairCpus = roundUp(fairCpusOf(client))
  account.allowance = takesOffers(client) ? allowanceOf(cluster, client, nowMs) : 0
}

/**
 * The first rule that applies decides. The examples are for a fair share of 20 CPUs and a last
 * launch of 3 CPUs.
 */
function allowanceOf(cluster: Cluster, client: Client, nowMs: number): number {
  const { standing, askedMs, gang } = client
  const account = accountOf(client)
  const { fairCpus, launch, termMs, ignoredRescindMs } = account
  // One launch must fit, even if it exceeds the fair share. Before any launch, this is 1 CPU.
  const needed = Math.max(1000, launch[cluster.names.number('cpus')] ?? 0)
  // The small allowance: 6 CPUs. Offers rarely have the exact size of tasks, so the launch counts
  // twice, as far as the fair share allows.
  const few = Math.max(needed, Math.min(fairCpus, 2 * needed))
  if (standing === 'granted') return fairCpus
  // A requested gang of 8 CPUs gets 16, for the same reason. The doubling stops at half the
  // cluster.
  if (standing === 'gang')
    return gang ? Math.max(gang, Math.min(2 * gang, totalCpus(cluster) / 2)) : few
  // While no other framework launches or gathers a gang, nobody takes the client's lent offers.
  if (!isContended(cluster, client)) return 0
  // If another such launch fits into free resources, lent offers are enough, and protected offers
  // would only cut up agents. But a client that ignores RESCIND would lose launches on lent offers.
  if (isLaunching(account, nowMs) && fitsFreeResources(cluster, client))
    return ignoresRescinds(account, nowMs) ? few : 0
  // A client that ignored a RESCIND within 12 s may be behind with its events, and each further
  // offer would delay it more.
  if (nowMs - ignoredRescindMs < TERM_MS) return few
  // A client that launches and still owes over 4 s does not use the offers that it has. It gets the
  // 6 CPUs, and any other protected client gets the 20.
  const hasSurplus = isLaunching(account, nowMs) && account.debtMs > SURPLUS_DEBT_MS
  if (standing === 'protected') return hasSurplus ? few : Math.max(needed, fairCpus)
  // While protection pauses, the client gets the 6 CPUs for a term after it has asked or launched.
  return nowMs - askedMs < termMs ? few : 0
}

/**
 * Whether the quotas and the free resources of some agent allow another launch like the last one.
 */
function fitsFreeResources(cluster: Cluster, client: Client): boolean {
  const launch = Array.from(accountOf(client).launch)
  if (launch.some((amount, i) => amount > cluster.quotas.remaining(client.quota, i))) return false
  for (const agent of cluster.candidates) {
    if (agent.gone || !agent.active || !agent.listed) continue
    const { plain } = availableOf(cluster, agent)
    if (launch.every((amount, i) => amount <= (plain[i] ?? 0))) return true
  }
  return false
}

/** The CPUs that are not held back for unmet guarantees. */
export function usableCpus(cluster: Cluster): number {
  return Math.max(0, totalCpus(cluster) - cluster.quotas.required(cluster.names.number('cpus')))
}

function totalCpus({ tree, names }: Cluster): number {
  return tree.amounts(ROOT, names.number('cpus')).total
}
