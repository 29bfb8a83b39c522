/**
 * Protection lets a slow client work on a busy cluster, where others would take its lent offers
 * before it answers. For a period, it gets some offers that are not lent.
 *
 * A client that gathers offers for a gang looks exactly like a frozen one. So every slow client gets
 * trials: periods with up to its fair share, which grow longer and rarer while it does not use them.
 * Between trials, it gets twice what it has launched.
 */
import { type Cluster, open } from '../cluster.ts'
import {
  type Client,
  type Period,
  type Protection,
  type Requests,
  takesOffers,
  wantsMore,
} from '../model.ts'
import { addMillis } from './state.ts'

/** The first trial waits this long, so that a single launch of another framework causes none. */
const FIRST_TRIAL_MS = 3000
const PERIOD_MS = 15_000
const PERIOD_MS_MAX = 600_000
/** Trials double up to 2 minutes, and the pause after one grows up to four times its length. */
const UNUSED_TRIALS_MAX = 3
/** The offers of a requested gang are protected from period to period, for at most this long. */
const GANG_MS = 24 * 3_600_000
/** A gang needs many accepts, and losing one of them wastes the others. */
const PLACE_GANG_MS = 2000
/** A client that comes first and has waited this long ends the periods of those behind it. */
const INTERRUPT_AFTER_MS = 1000
/** It may go on doing so for this long. If it launches nothing even then, it must pause. */
const INTERRUPT_FOR_MS = 10_000
const INTERRUPT_PAUSE_MS = 120_000
/** On a full cluster somebody always waits, and a holder with less than this is not the cause. */
const SMALL_SHARE = 0.1

export function newProtection(cluster: Cluster, client: Client, nowMs: number): Protection {
  return {
    period: undefined,
    unusedTrials: 0,
    nextTrialMs: client.framework.launches > 0 ? nowMs : nowMs + FIRST_TRIAL_MS,
    rivalLaunches: rivalLaunches(cluster, client),
    held: [],
    used: [],
    conflicted: [],
    hasAsked: false,
    hasGang: false,
    acceptMs: 0,
  }
}

/** Whether the client may get another protected offer. */
export function isProtected({ tree }: Cluster, { protection }: Client): boolean {
  return protection?.period !== undefined && tree.shareOf(protection.held) < protection.period.share
}

/** Starts and ends periods. Returns the clients whose protected offers must now be lent. */
export function reviewProtection(cluster: Cluster, nowMs: number): Client[] {
  const unprotected: Client[] = []
  const impatient = [...cluster.waiting].filter((waiter) => mayInterrupt(waiter, nowMs))
  for (const client of cluster.lending.slow) {
    const protection = client.protection!
    const { period } = protection
    if (period?.endMs === undefined) {
      const isContended = rivalLaunches(cluster, client) > protection.rivalLaunches
      protection.period = isContended ? nextPeriod(cluster, client, nowMs) : undefined
    } else if (interrupt(cluster, client, impatient, nowMs) || isInTheWay(cluster, client)) {
      protection.period = undefined
      protection.nextTrialMs = Math.max(protection.nextTrialMs, nowMs + PERIOD_MS)
      if (!client.hasShownNeed) cluster.lending.nextSilentTrialMs = protection.nextTrialMs
      unprotected.push(client)
    } else if (nowMs >= period.endMs) {
      if (period.isTrial) endTrial(cluster, client, period, nowMs)
      const next = nextPeriod(cluster, client, nowMs)
      protection.period = next
      if (next?.isGang) beginPeriod(cluster, client, nowMs)
      else if (next === undefined || period.isGang) unprotected.push(client)
    }
    if (isProtected(cluster, client)) open(cluster, client)
  }
  return unprotected
}

/** Counts a new protected offer. */
export function addProtected(
  cluster: Cluster,
  client: Client,
  millis: Float64Array,
  nowMs: number,
): void {
  addMillis(client.protection!.held, millis, 1)
  beginPeriod(cluster, client, nowMs)
}

/** How long a new exclusive offer to the client must not be lent. Undefined: the usual time. */
export function exclusiveMsOf({ isSlow, gang, protection }: Client): number | undefined {
  if (!isSlow) return gang && PLACE_GANG_MS
  const { isGang, durationMs } = protection!.period!
  return isGang ? GANG_MS : durationMs
}

/**
 * Starts the clock of the period, unless it runs. That happens with the first offer, because a full
 * cluster may free nothing for a long time.
 */
function beginPeriod(cluster: Cluster, client: Client, nowMs: number): void {
  const protection = client.protection!
  const period = protection.period!
  if (period.endMs === undefined) {
    period.endMs = nowMs + period.durationMs
    protection.rivalLaunches = rivalLaunches(cluster, client)
    protection.used = []
    protection.hasAsked = false
    protection.hasGang = false
    for (const { protection: other } of period.isTrial ? takingTurnsWith(cluster, client) : []) {
      if (other!.period?.isTrial && other!.period.endMs === undefined) other!.period = undefined
    }
  }
}

function nextPeriod(cluster: Cluster, client: Client, nowMs: number): Period | undefined {
  const { tree } = cluster
  const { unusedTrials, used, hasAsked, hasGang, acceptMs } = client.protection!
  if (!takesOffers(client)) return undefined
  const isTrial = isTrialDue(cluster, client, nowMs)
  const usedShare = tree.shareOf(used)
  if (!isTrial && !hasGang && !hasAsked && usedShare === 0) return undefined
  const fairShare = tree.fairShare(client.leaf)
  const trialShare = unusedTrials === 0 ? fairShare / 2 : fairShare
  // The smallest share above 0 allows one offer.
  const earned = Math.max(Number.MIN_VALUE, 2 * usedShare, isTrial ? trialShare : 0)
  const baseMs = isTrial ? PERIOD_MS * 2 ** unusedTrials : PERIOD_MS
  return {
    isTrial,
    isGang: hasGang,
    share:
      hasGang || (isTrial && client.gang)
        ? gangShare(cluster, client)
        : Math.min(fairShare, earned),
    durationMs: Math.min(PERIOD_MS_MAX, Math.max(baseMs, 1.5 * acceptMs)),
    endMs: undefined,
  }
}

/** Twice the size of the gang, because offers rarely have the exact size of its tasks. */
function gangShare({ tree }: Cluster, { gang = [] }: Client): number {
  return 2 * tree.shareOf(gang)
}

function isTrialDue(cluster: Cluster, client: Client, nowMs: number): boolean {
  if (nowMs < client.protection!.nextTrialMs) return false
  if (!client.hasShownNeed && nowMs < cluster.lending.nextSilentTrialMs) return false
  return !takingTurnsWith(cluster, client).some(({ protection }) => {
    const { period } = protection!
    return period?.isTrial && period.endMs !== undefined
  })
}

/**
 * The clients whose trials must not overlap with this one's. Those of one role would split its share,
 * and many frozen frameworks must cost no more than one.
 */
function takingTurnsWith({ lending }: Cluster, client: Client): Client[] {
  return [...lending.slow].filter(
    (other) =>
      other !== client && (other.hasShownNeed ? other.role === client.role : !client.hasShownNeed),
  )
}

function endTrial({ tree, lending }: Cluster, client: Client, trial: Period, nowMs: number): void {
  const protection = client.protection!
  if (tree.shareOf(protection.used) >= trial.share / 2) return
  protection.nextTrialMs = nowMs + trial.durationMs * (1 + protection.unusedTrials)
  if (!client.hasShownNeed) lending.nextSilentTrialMs = protection.nextTrialMs
  protection.unusedTrials = Math.min(UNUSED_TRIALS_MAX, protection.unusedTrials + 1)
}

function mayInterrupt({ isSlow, waitingSinceMs, interruptedMs }: Client, nowMs: number): boolean {
  const sinceMs = nowMs - interruptedMs
  const isPausing = sinceMs >= INTERRUPT_FOR_MS && sinceMs < INTERRUPT_PAUSE_MS
  return !isSlow && nowMs - waitingSinceMs >= INTERRUPT_AFTER_MS && !isPausing
}

/** Returns whether one of the waiting clients has a better claim than the holder. */
function interrupt(
  { tree }: Cluster,
  holder: Client,
  impatient: readonly Client[],
  nowMs: number,
): boolean {
  const { held, period } = holder.protection!
  const heldShare = tree.shareOf(held)
  if (heldShare === 0) return false
  const isYoung = nowMs < period!.endMs! - period!.durationMs + PERIOD_MS
  const isMinor = heldShare < SMALL_SHARE && isYoung
  const ahead = impatient.filter(({ framework, quota, leaf, requests }) => {
    if (framework === holder.framework) return false
    if (quota?.unmet && quota !== holder.quota) return true
    const sharesQuota = quota !== undefined && quota === holder.quota
    if (isMinor && !sharesQuota) return false
    // A holder that may be frozen also gives way to modest waiters, whatever the policy says.
    const isModest = tree.dominantShare(leaf) === 0 || fitsInto(requests, held)
    return tree.precedes(leaf, holder.leaf) || (isModest && !holder.hasShownNeed)
  })
  for (const waiter of ahead) {
    if (nowMs - waiter.interruptedMs >= INTERRUPT_PAUSE_MS) waiter.interruptedMs = nowMs
  }
  return ahead.length > 0
}

/** Whether these resources are enough for all tasks that are still requested. */
function fitsInto(requests: Requests | undefined, held: readonly number[]): boolean {
  if (requests === undefined) return false
  const rest = [...held]
  for (const [index, { amounts }] of requests.needs.entries()) {
    for (const { number, millis } of amounts) {
      rest[number] = (rest[number] ?? 0) - requests.left[index]! * millis
    }
  }
  return rest.every((amount) => amount >= 0)
}

/** Whether a client that may be frozen holds offers while a slow one with real work lacks them. */
function isInTheWay(cluster: Cluster, holder: Client): boolean {
  if (holder.hasShownNeed) return false
  return [...cluster.waiting].some(
    (other) =>
      other.isSlow &&
      other.hasShownNeed &&
      wantsMore(other) &&
      isProtected(cluster, other) &&
      !cluster.tree.precedes(holder.leaf, other.leaf),
  )
}

function rivalLaunches({ launches }: Cluster, { framework }: Client): number {
  return launches - framework.launches
}
