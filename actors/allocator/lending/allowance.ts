/** How many CPUs a slow client may have in protected offers. Amounts are thousandths. */
import { EMPTY } from '../bundle.ts'
import type { Cluster } from '../cluster.ts'
import { availableOf } from '../ledger.ts'
import { type Client, takesOffers } from '../model.ts'
import { ROOT } from '../share-tree.ts'
import { LOSS_MS } from '../tuning.ts'
import { accountOf, termOf } from './account.ts'
import { isContended } from './standing.ts'

/** Returns the fair share of a client. It is valid until the ledger changes. */
export type FairCpus = (client: Client) => number

/**
 * A top-level role's fair share is its part by weight among the roles that hold resources, at least
 * its guarantee, and at most its limit. Subroles and frameworks divide it in the same way.
 */
export function fairCpusIn(cluster: Cluster): FairCpus {
  const { tree, roles, names } = cluster
  const cpus = names.number('cpus')
  const shareOf = tree.fairShares()
  return ({ leaf, role, quota }) => {
    const ofClient = shareOf(leaf)
    const ofRole = shareOf(roles.find(role.split('/', 1)[0]!)!.node)
    // A rival whose tasks come and go may hold nothing at this moment.
    const byWeight = (ofClient === 1 ? 0.5 : ofRole) * totalCpus(cluster)
    const limit = quota?.limits[cpus] ?? Number.POSITIVE_INFINITY
    const ofQuota = Math.min(limit, Math.max(byWeight, quota?.guarantees[cpus] ?? 0))
    // A fraction of a CPU would be too small for most tasks.
    return 1000 * Math.max(1, Math.ceil(Math.round((ofQuota * ofClient) / ofRole) / 1000))
  }
}

/** Must be called when the client's standing or its fair share may have changed. */
export function updateAllowance(
  cluster: Cluster,
  client: Client,
  fairCpusOf: FairCpus,
  nowMs: number,
): void {
  const account = accountOf(client)
  account.allowance = 0
  if (!takesOffers(client) || !hasProtection(cluster, client, nowMs)) return
  account.fairCpus = fairCpusOf(client)
  account.allowance = allowanceOf(cluster, client)
}

function hasProtection(cluster: Cluster, client: Client, nowMs: number): boolean {
  const { standing, askedMs } = client
  if (standing === 'granted' || standing === 'gang') return true
  if (standing === 'stalled' || !isContended(cluster, client)) return false
  const account = accountOf(client)
  const termMs = termOf(account, 0)
  if (standing === 'unprotected' && nowMs - askedMs >= termMs) return false
  // While it launches without losses, and there is room, protected offers would only cut up agents.
  const isWellServed = nowMs - account.launchedMs < termMs && nowMs - account.lostMs >= LOSS_MS
  return !isWellServed || !hasRoomForTwo(cluster, client)
}

/** Whether the resources that nobody wants would be enough for two more launches like its last. */
function hasRoomForTwo(cluster: Cluster, client: Client): boolean {
  const launch = Array.from(accountOf(client).launch)
  if (launch.some((amount, i) => 2 * amount > cluster.quotas.room(client.quota, i))) return false
  let places = 0
  for (const agent of cluster.candidates) {
    if (agent.available === EMPTY || agent.gone || !agent.active || !agent.listed) continue
    const { plain } = availableOf(cluster, agent)
    const fits = (times: number) => launch.every((amount, i) => times * amount <= (plain[i] ?? 0))
    if (fits(1) && (fits(2) || ++places === 2)) return true
  }
  return false
}

/** Offers rarely have the exact size of tasks, so a known need counts twice. */
function allowanceOf(cluster: Cluster, client: Client): number {
  const { standing, gang = 0 } = client
  const { fairCpus, launch } = accountOf(client)
  const launchCpus = launch[cluster.names.number('cpus')] ?? 0
  if (standing === 'granted') return fairCpus
  if (standing === 'gang' && gang > 0)
    return Math.max(gang, Math.min(2 * gang, totalCpus(cluster) / 2))
  // One launch must fit even if it exceeds the fair share.
  const needed = Math.max(1000, launchCpus, largestTaskOf(client))
  return Math.max(needed, standing === 'protected' ? fairCpus : Math.min(fairCpus, 2 * needed))
}

function largestTaskOf({ requests }: Client): number {
  let most = 0
  for (const { amounts } of requests?.needs ?? []) {
    for (const { name, millis } of amounts) if (name === 'cpus') most = Math.max(most, millis)
  }
  return most
}

export function totalCpus({ tree, names }: Cluster): number {
  return tree.amounts(ROOT, names.number('cpus')).total
}
