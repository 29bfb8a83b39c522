/**
 * The account of a slow client has its protected offers, and its debt for leaving them unused. A
 * framework that gathers offers for a gang looks exactly like a frozen one. So the allocator
 * protects both, and uses the debt to bound the waste.
 *
 * The debt is measured in ms of the client's fair share. Holding the whole fair share for 1 s adds
 * 1 s, and holding half of it adds 0.5 s. The debt also shrinks by 0.2 s in each second
 * (`WASTE_MAX`), and launches repay it. Protection starts only without debt, and ends when the debt
 * reaches a term (standing.ts). A frozen client that holds its fair share for 12 s owes 9.6 s, and
 * is then unprotected for 48 s. In any time T, such a client keeps its fair share from others for
 * at most T/5 plus one term.
 *
 * Amounts are thousandths. Times are monotonic.
 */
import { invariant } from '../../../src/base/invariant.ts'
import type { Cluster } from '../cluster.ts'
import type { Agent, Client, ProtectedOffers, ProtectionAccount } from '../model.ts'
import { COUNTED_PART, RECALL_MS, TERM_MS, TERM_MS_MAX, WASTE_MAX } from '../tuning.ts'
import { addMillis } from './state.ts'

export function newAccount(rivalLaunches: number, nowMs: number): ProtectionAccount {
  return {
    offers: new Map(),
    cpus: 0,
    allowance: 0,
    fairCpus: 0,
    debtMs: 0,
    accruedMs: nowMs,
    termMs: TERM_MS,
    unusedSinceMs: Number.POSITIVE_INFINITY,
    rivalLaunches,
    lateMs: Number.NEGATIVE_INFINITY,
    launch: [],
    launchedMs: Number.NEGATIVE_INFINITY,
    needsWholeOffers: false,
    ignoredRescindMs: Number.NEGATIVE_INFINITY,
    skippedPorts: 0,
    declinedMs: new WeakMap(),
  }
}

export function accountOf({ account }: Client): ProtectionAccount {
  invariant(account !== undefined, 'a slow client has an account')
  return account
}

/** A term of twice this time, but from 12 s to 192 s: 12 s for 3 s, and 40 s for 20 s. */
export function termFor(ms: number): number {
  return Math.min(TERM_MS_MAX, Math.max(TERM_MS, 2 * ms))
}

/**
 * Whether the client has launched within a term, or tried to. The size of its tasks is then known.
 */
export function isLaunching({ launchedMs, termMs }: ProtectionAccount, nowMs: number): boolean {
  return nowMs - launchedMs < termMs
}

/**
 * Whether the client has accepted an offer long after its RESCIND within the last 192 s. Such a
 * client loses launches on lent offers, because it does not notice when others take the resources.
 */
export function ignoresRescinds({ ignoredRescindMs }: ProtectionAccount, nowMs: number): boolean {
  return nowMs - ignoredRescindMs < TERM_MS_MAX
}

/**
 * Whether the client would have used its protected offers of an agent by now, if it could. Only
 * stale offers are recalled for a waiting client. Offers are stale 1 s plus twice the client's last
 * answer time after the latest of them, or after 24 s at most. For a client that answered in 3 s,
 * that is after 7 s.
 */
export function isStale(
  { answerMs }: Client,
  { latestMs }: ProtectedOffers,
  nowMs: number,
): boolean {
  return nowMs - latestMs >= Math.min(2 * TERM_MS, RECALL_MS + 2 * answerMs)
}

/**
 * Brings the debt up to date, given that `cpus` have been unused since the last call. With 8 of a
 * fair share of 16 CPUs, 10 s add (0.5 - 0.2) × 10 s = 3 s. With no CPUs, 10 s repay 2 s.
 */
export function accrueDebt(account: ProtectionAccount, cpus: number, nowMs: number): void {
  const part = cpus === 0 ? 0 : cpus / account.fairCpus
  account.debtMs = Math.max(0, account.debtMs + (part - WASTE_MAX) * (nowMs - account.accruedMs))
  account.accruedMs = nowMs
}

/**
 * A launch repays twice what its CPUs have cost, so a client that uses half of its offers owes
 * nothing. A launch of 4 of a fair share of 16 CPUs, on an offer that is 3 s old, repays 1/4 × 6 s.
 *
 * The doubled age counts up to 12 s only. A client that hoards offers uses old ones, and would
 * otherwise earn more the longer it hoards. Any launch also cuts the debt to one term.
 */
export function repay(account: ProtectionAccount, cpus: number, ageMs: number): void {
  const part = cpus / Math.max(1, account.fairCpus)
  const repaidMs = Math.min(2 * ageMs, TERM_MS)
  account.debtMs = Math.max(0, Math.min(account.debtMs, account.termMs) - part * repaidMs)
}

/** Adds these resources to the client's protected offers of the agent. */
export function addProtected(
  cluster: Cluster,
  client: Client,
  agent: Agent,
  millis: ArrayLike<number>,
  nowMs: number,
): void {
  const { offers } = accountOf(client)
  const own = offers.get(agent) ?? { millis: [], latestMs: nowMs }
  own.latestMs = nowMs
  offers.set(agent, own)
  change(cluster, client, own, millis, 1)
}

/** Removes these resources from the client's protected offers of the agent. Default: all. */
export function removeProtected(
  cluster: Cluster,
  client: Client,
  agent: Agent,
  millis?: ArrayLike<number>,
): void {
  const own = client.account?.offers.get(agent)
  if (own === undefined) return
  // `millis` may exceed the protected offers, because the client may also have exclusive offers
  // from the time when it was prompt.
  const part = own.millis.map((had, i) => (millis ? Math.min(had, millis[i] ?? 0) : had))
  change(cluster, client, own, part, -1)
  if (own.millis.every((amount) => amount === 0)) accountOf(client).offers.delete(agent)
}

/**
 * Updates the account and the client's share. In the order of shares, a protected offer counts only
 * with a quarter of its CPUs: 8 CPUs and 32 GB count as 2 CPUs. The client would otherwise lose its
 * turns for as long as it thinks.
 */
function change(
  { names, tree }: Cluster,
  client: Client,
  own: ProtectedOffers,
  millis: ArrayLike<number>,
  sign: 1 | -1,
): void {
  const cpus = names.number('cpus')
  const account = accountOf(client)
  addMillis(own.millis, millis, sign)
  account.cpus += sign * (millis[cpus] ?? 0)
  invariant(account.cpus >= 0, 'a client gives back only protected offers that it has')
  const discount = Array.from(
    millis,
    (amount, i) => sign * (i === cpus ? amount * (1 - COUNTED_PART) : amount),
  )
  tree.discount(client.leaf, discount)
}
