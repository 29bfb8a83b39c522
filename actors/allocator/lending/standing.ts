/**
 * A client's standing says which of its offers are exclusive. A client in `prompt` or `working`
 * answers in time, and all its offers are exclusive. In the other standings the client is slow, and
 * gets lent offers and protected offers. Only this file changes a standing:
 *
 *     prompt            -> working       the client launches within 500 ms, or requests a gang
 *     prompt, working   -> unprotected   the master lends one of its offers
 *     unprotected       -> protected     it has no debt, and others launch
 *     protected         -> unprotected   it owes a term, or launches nothing for a term
 *     any slow standing -> gang          it requests a gang, and others launch
 *     gang              -> unprotected   it has not repeated the request for 24 s
 *     any slow standing -> prompt        it answers within 500 ms, and keeps no offer
 *
 * Only the operator begins and ends `granted`.
 */
import type { Request } from '../../../protocol/v1/framework.ts'
import type { Resource } from '../../../protocol/v1/resources.ts'
import { merge } from '../../../src/resources/index.ts'
import { type Bundle, bundleOf, EMPTY } from '../bundles/bundle.ts'
import { type Cluster, open } from '../cluster.ts'
import { type Agent, type Client, type ClientStanding, isSlow } from '../model.ts'
import { needOf } from '../requests/need.ts'
import { EXCLUSIVE_MS, TERM_MS, WORKING_MS } from '../tuning.ts'
import { accountOf, accrueDebt, newAccount, removeProtected, repay, termFor } from './account.ts'
import { setLent } from './lent.ts'
import { portsToSkip } from './ports.ts'

/** How long a new exclusive offer to the client must not be lent. Undefined: the usual 500 ms. */
export function exclusiveMsOf(client: Client): number | undefined {
  switch (client.standing) {
    case 'prompt':
      return undefined
    case 'working':
      return WORKING_MS
    case 'unprotected':
    case 'protected':
      return accountOf(client).termMs
    case 'gang':
      return Number.MAX_SAFE_INTEGER
    case 'granted':
      return client.grantedMs
  }
}

/**
 * Before each periodic run: updates a slow client's debt and standing. Returns true if protection
 * has just ended, so that the client's protected offers must be lent now. When the standing
 * `protected` ends, the next term is twice as long: a gang that needs 20 s fails in 12 s, and
 * starts in 24 s.
 */
export function updateStanding(cluster: Cluster, client: Client, nowMs: number): boolean {
  const account = accountOf(client)
  const before = client.standing
  // An unprotected client gets a few protected offers after each REVIVE. They are free, because a
  // gang that keeps reviving could otherwise never repay its debt.
  accrueDebt(account, before === 'protected' ? account.cpus : 0, nowMs)
  client.standing = nextStanding(cluster, client, nowMs)
  if (client.standing !== 'unprotected' || before === 'unprotected') return false
  if (before === 'protected') account.termMs = termFor(account.termMs)
  account.rivalLaunches = rivalLaunches(cluster, client)
  account.unusedSinceMs = Number.POSITIVE_INFINITY
  return true
}

function nextStanding(cluster: Cluster, client: Client, nowMs: number): ClientStanding {
  const { standing, gangMs } = client
  const { debtMs, termMs, unusedSinceMs } = accountOf(client)
  if (standing === 'granted') return standing
  // The SDK repeats the request of a gang every 10 s, so 24 s allow for one lost request.
  const hasGang = nowMs - gangMs < 2 * TERM_MS
  if (standing === 'gang') return hasGang ? standing : 'unprotected'
  if (hasGang && isContended(cluster, client)) return 'gang'
  if (standing === 'protected')
    return debtMs < termMs && nowMs - unusedSinceMs < termMs ? standing : 'unprotected'
  return debtMs === 0 && isContended(cluster, client) ? 'protected' : 'unprotected'
}

/**
 * Whether others would take the client's lent offers, so that it needs protection. That is so if
 * another framework has launched since the client first became slow or its protection last ended,
 * or if another client has protected offers for a requested gang.
 */
export function isContended(cluster: Cluster, client: Client): boolean {
  if (rivalLaunches(cluster, client) > accountOf(client).rivalLaunches) return true
  for (const other of cluster.lending.slow)
    if (other !== client && other.standing === 'gang' && accountOf(other).cpus > 0) return true
  return false
}

function rivalLaunches({ launches }: Cluster, { framework }: Client): number {
  return launches - framework.launches
}

/** The master has lent an offer of the client, which makes a prompt client slow. */
export function noteLent(cluster: Cluster, client: Client, nowMs: number): void {
  if (isSlow(client)) return
  client.account ??= newAccount(rivalLaunches(cluster, client), nowMs)
  const { account } = client
  accrueDebt(account, 0, nowMs)
  account.lateMs = nowMs
  client.standing = 'unprotected'
  cluster.lending.slow.add(client)
}

/**
 * The client has answered offers, the oldest of which had this age. A slow client becomes prompt if
 * none of its answers in the last 500 ms was late, and it has no offers left.
 */
export function noteAnswer(cluster: Cluster, client: Client, ageMs: number, nowMs: number): void {
  client.answerMs = ageMs
  if (!isSlow(client)) return
  const account = accountOf(client)
  if (ageMs >= EXCLUSIVE_MS) account.lateMs = nowMs
  // A framework that answers all its offers every 3 s answers the youngest of them within 500 ms.
  // The late answers just before show that the framework is still slow.
  if (nowMs - account.lateMs < EXCLUSIVE_MS) return
  if (client.lent.size + account.offers.size === 0) becomePrompt(cluster, client)
}

/** The client has launched tasks with these resources, on offers of this age. */
export function noteAccept(
  cluster: Cluster,
  client: Client,
  agent: Agent,
  used: readonly Resource[],
  ageMs: number,
  nowMs: number,
): void {
  if (!isSlow(client)) {
    if (ageMs < EXCLUSIVE_MS) client.standing = 'working'
    return
  }
  const account = accountOf(client)
  const launch = bundleOf(merge(used), cluster.names)
  noteAttempt(cluster, client, agent, launch, ageMs, nowMs)
  account.unusedSinceMs = Number.POSITIVE_INFINITY
  repay(account, launch.millis[cluster.names.number('cpus')] ?? 0, ageMs)
}

/**
 * The client has tried to launch. Even a failed launch shows how much the client needs and how long
 * it thinks, so its next offers can fit both. After an ACCEPT of an offer that is 10 s old, the
 * term is 20 s. A launch with 1/8 of the agent's CPUs and 1/2 of its memory needs whole offers,
 * because an offer with memory in proportion to its CPUs would be too small.
 */
export function noteAttempt(
  cluster: Cluster,
  client: Client,
  { total }: Agent,
  launch: Bundle,
  ageMs: number,
  nowMs: number,
): void {
  const { account } = client
  client.askedMs = nowMs
  if (account === undefined) return
  const cpus = cluster.names.number('cpus')
  const fraction = (launch.millis[cpus] ?? 0) / (total.millis[cpus] ?? 1)
  account.launch = launch.millis
  account.launchedMs = nowMs
  account.termMs = termFor(ageMs)
  account.skippedPorts = portsToSkip(cluster, launch)
  account.needsWholeOffers = launch.millis.some(
    (amount, i) => amount > Math.ceil(fraction * (total.millis[i] ?? 0)),
  )
}

/** Records the gang that the client waits for, if any. */
export function setGang(
  { names }: Cluster,
  client: Client,
  request: Request | undefined,
  nowMs: number,
): void {
  client.gang = undefined
  if (request === undefined) return
  const { amounts, atOnce } = needOf(request, names)
  client.gang = atOnce * (amounts.find(({ name }) => name === 'cpus')?.millis ?? 0)
  client.gangMs = nowMs
  // A gang needs many accepts, and losing one of them wastes the others. So its offers last 2 s.
  if (client.standing === 'prompt') client.standing = 'working'
}

/** Sets the time-out of the exclusive offers that the operator has granted. Undefined: no grant. */
export function setGrant(
  cluster: Cluster,
  client: Client,
  grantedMs: number | undefined,
  nowMs: number,
): void {
  client.grantedMs = grantedMs
  if (grantedMs === undefined) {
    if (client.standing === 'granted') client.standing = 'unprotected'
    cluster.lending.granted.delete(client)
    return
  }
  client.account ??= newAccount(rivalLaunches(cluster, client), nowMs)
  client.standing = 'granted'
  cluster.lending.slow.add(client)
  cluster.lending.granted.add(client)
}

/** Makes a slow client prompt. The debt stays, so one quick answer does not buy a new term. */
export function becomePrompt(cluster: Cluster, client: Client): void {
  if (!isSlow(client) || client.standing === 'granted') return
  dropProtected(cluster, client)
  client.standing = 'prompt'
  cluster.lending.slow.delete(client)
  open(cluster, client)
}

/** Must be called when the client's record is deleted. */
export function forgetClient(cluster: Cluster, client: Client): void {
  for (const agent of client.lent.keys()) setLent(cluster, client, agent, EMPTY)
  if (isSlow(client)) dropProtected(cluster, client)
  cluster.lending.slow.delete(client)
  cluster.lending.granted.delete(client)
}

function dropProtected(cluster: Cluster, client: Client): void {
  const account = accountOf(client)
  for (const agent of account.offers.keys()) removeProtected(cluster, client, agent)
  account.allowance = 0
  account.unusedSinceMs = Number.POSITIVE_INFINITY
}
