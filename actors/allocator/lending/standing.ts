/**
 * A client's standing says which of its offers are exclusive. Only this file changes it.
 *
 *     prompt            -> stalled, unprotected   one of its offers is lent
 *     stalled           -> unprotected            it stays silent
 *     unprotected       -> protected              it has no debt, and others launch
 *     protected         -> unprotected            it owes a term, or launches nothing for a term
 *     any slow standing -> gang                   it requests a gang, and others launch
 *     gang              -> unprotected            it stops repeating the request
 *     any slow standing -> prompt                 it answers in time, and keeps no offer
 *
 * Only the operator begins and ends `granted`.
 */
import type { Request } from '../../../protocol/v1/framework.ts'
import type { Resource } from '../../../protocol/v1/resources.ts'
import { merge } from '../../../src/resources/index.ts'
import { bundleOf, EMPTY } from '../bundle.ts'
import { type Cluster, open } from '../cluster.ts'
import { type Agent, type Client, isSlow, takesOffers } from '../model.ts'
import { needOf } from '../need.ts'
import {
  EARNED_MS,
  EXCLUSIVE_MS,
  EXCLUSIVE_MS_MAX,
  GANG_MS,
  STALL_MS,
  TERM_MS,
  WASTE_MAX,
} from '../tuning.ts'
import { accountOf, charge, newAccount, removeProtected, repay, termOf } from './account.ts'
import { setLent } from './lent.ts'

/** Stands for "no term". */
const DAY_MS = 86_400_000

/** How long a new exclusive offer to the client must not be lent. Undefined: `EXCLUSIVE_MS`. */
export function exclusiveMsOf(client: Client): number | undefined {
  const { standing, gang, promptLaunches } = client
  switch (standing) {
    case 'prompt':
    case 'stalled':
      if (gang !== undefined) return EXCLUSIVE_MS_MAX
      if (promptLaunches === 0) return undefined
      return Math.min(EXCLUSIVE_MS_MAX, EXCLUSIVE_MS + EARNED_MS * promptLaunches)
    case 'unprotected':
      return termOf(accountOf(client), 0)
    case 'protected':
      return termOf(accountOf(client), accountOf(client).misses)
    case 'gang':
      return gang === undefined ? TERM_MS : DAY_MS
    case 'granted':
      return client.grantedMs
  }
}

/** Applies the changes that time brings. Returns whether the client's protected offers must be lent now. */
export function reviewStanding(cluster: Cluster, client: Client, nowMs: number): boolean {
  const account = accountOf(client)
  const { standing } = client
  const hasGang = nowMs - client.gangMs < GANG_MS
  charge(account, standing === 'protected' ? account.cpus : 0, nowMs)
  if (standing === 'granted') return false
  if (standing === 'stalled' && nowMs - account.lateMs < STALL_MS) return false
  if (hasGang && (standing === 'gang' || isContended(cluster, client))) {
    client.standing = 'gang'
    return false
  }
  if (standing === 'gang' || (standing === 'protected' && hasMissed(client, nowMs))) {
    client.standing = 'unprotected'
    account.rivalLaunches = rivalLaunches(cluster, client)
    account.unusedSinceMs = Number.POSITIVE_INFINITY
    account.misses++
    if (isSilent(client)) passTurn(cluster, client, nowMs + account.debtMs / WASTE_MAX)
    return true
  }
  if (standing === 'protected') return false
  const takesTurns = account.misses > 0 && isSilent(client)
  const hasTurn = !takesTurns || nowMs >= cluster.lending.nextTurnMs
  const isDue =
    account.debtMs === 0 && hasTurn && takesOffers(client) && isContended(cluster, client)
  client.standing = isDue ? 'protected' : 'unprotected'
  if (isDue && takesTurns)
    passTurn(cluster, client, nowMs + termOf(account, account.misses) / WASTE_MAX)
  return false
}

/** It has never asked for offers or launched, so it may be frozen. */
export function isSilent({ askedMs }: Client): boolean {
  return askedMs === Number.NEGATIVE_INFINITY
}

/** After their first miss, silent clients wait for each other's debts, so many cost no more than one. */
function passTurn({ lending }: Cluster, client: Client, nextTurnMs: number): void {
  lending.nextTurnMs = nextTurnMs
  lending.slow.delete(client)
  lending.slow.add(client)
}

/** Whether the client owes a whole term, or has held a protected offer for a term without any launch. */
function hasMissed(client: Client, nowMs: number): boolean {
  const account = accountOf(client)
  const termMs = termOf(account, account.misses)
  return account.debtMs >= termMs || nowMs - account.unusedSinceMs >= termMs
}

/** Without launches of others, lent offers last, and the client needs no protection. */
export function isContended(cluster: Cluster, client: Client): boolean {
  return rivalLaunches(cluster, client) > accountOf(client).rivalLaunches
}

function rivalLaunches({ launches }: Cluster, { framework }: Client): number {
  return launches - framework.launches
}

/** The master has lent an offer of the client. */
export function noteLent(cluster: Cluster, client: Client, nowMs: number): void {
  if (isSlow(client)) return
  const isNew = client.account === undefined
  client.account ??= newAccount(nowMs)
  const { account } = client
  const isRare = nowMs - account.lateMs >= TERM_MS
  const isStall = client.promptLaunches > 0 && client.gang === undefined && isRare
  charge(account, 0, nowMs)
  // A single launch of another framework does not justify protecting a framework that may be frozen.
  if (isNew && client.framework.launches === 0) account.debtMs = STALL_MS * WASTE_MAX
  if (isRare) account.rivalLaunches = rivalLaunches(cluster, client)
  account.lateMs = nowMs
  client.promptLaunches = 0
  client.standing = isStall ? 'stalled' : 'unprotected'
  cluster.lending.slow.add(client)
}

/** The client has answered offers, the oldest of which had this age. */
export function noteAnswer(cluster: Cluster, client: Client, ageMs: number, nowMs: number): void {
  client.answerMs = ageMs
  if (!isSlow(client)) return
  const account = accountOf(client)
  if (ageMs >= EXCLUSIVE_MS) account.lateMs = nowMs
  // A framework that answers all its offers every few seconds is prompt for the youngest of them.
  if (nowMs - account.lateMs < EXCLUSIVE_MS && client.standing !== 'stalled') return
  if (client.lent.size + account.offers.size === 0) becomePrompt(cluster, client)
}

/** The client has launched tasks with these resources, on offers of this age. */
export function noteAccept(
  { names }: Cluster,
  client: Client,
  { total }: Agent,
  used: readonly Resource[],
  ageMs: number,
  nowMs: number,
): void {
  if (!isSlow(client)) {
    if (ageMs < EXCLUSIVE_MS) client.promptLaunches++
    return
  }
  const account = accountOf(client)
  const { millis } = bundleOf(merge(used), names)
  const cpus = names.number('cpus')
  const fraction = (millis[cpus] ?? 0) / (total.millis[cpus] ?? 1)
  account.acceptMs = ageMs
  account.unusedSinceMs = Number.POSITIVE_INFINITY
  account.launch = millis
  account.launchedMs = nowMs
  account.needsWholeOffers = millis.some(
    (amount, i) => amount > Math.ceil(fraction * (total.millis[i] ?? 0)),
  )
  repay(account, millis[cpus] ?? 0, ageMs)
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
  client.account ??= newAccount(nowMs)
  client.standing = 'granted'
  cluster.lending.slow.add(client)
  cluster.lending.granted.add(client)
}

/** The client keeps its debt, so it gains nothing by changing its pace. */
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
