/**
 * Says which clients a walk of the share tree skips, whatever the agent. The tree leaves a skipped
 * client out of all later walks of the same kind, until the client is woken. So 1,000 idle clients
 * cost nothing in a run for one waiting client. But a client that is never woken would starve, so
 * each reason for a skip must have a function that wakes the client:
 *
 *     the client has offers for all its requests    `open`, when requests or offers change
 *     it is slow, and at its allowance              `wakeSlow`
 *     it is idle                                    `updateWaiting`, or `wakeSlow`
 *     it rests, or is in another tier               `wakeForRun`
 */
import type { Cluster } from '../cluster.ts'
import type { Agent, Client, RunInfo } from '../model.ts'
import { canTakeMore, isFresh, isIdle, isUnserved, Tier } from './precedence.ts'

/** Kinds of walks, by the clients that they visit. */
const Kind = {
  ALL: 0,
  /** Clients that are not idle. */
  ACTIVE: 1,
  /** Also idle clients, unless they rest. For an agent with freshly freed resources. */
  RESTED: 2,
  /** Clients that have had no offer in this round. */
  UNSERVED: 3,
  /** Clients that have had an offer in this round. */
  SERVED: 4,
} as const

/** The kind of walk that visits all clients of the tier. Tier 0 means that there are no tiers. */
export function kindOf(tier: number, agent: Agent, run: RunInfo): number {
  if (tier === Tier.UNSERVED) return Kind.UNSERVED
  if (tier === Tier.WAITING) return isFresh(agent, run.queuedMs) ? Kind.RESTED : Kind.ACTIVE
  if (tier === Tier.LAST) return run.isGeneral ? Kind.SERVED : Kind.ACTIVE
  return Kind.ALL
}

/** Whether walks of this kind skip the client. For a client that rests, also plans its waking. */
export function isSkipped(cluster: Cluster, client: Client, kind: number, run: RunInfo): boolean {
  if (!canTakeMore(client)) return true
  if (kind === Kind.ALL) return false
  if (kind === Kind.UNSERVED) return !isUnserved(cluster, client, run)
  if (kind === Kind.SERVED) return isUnserved(cluster, client, run)
  if (!isIdle(client)) return false
  if (kind === Kind.ACTIVE) return true
  if (client.restsUntilMs <= run.queuedMs) return false
  planWaking(cluster, client)
  return true
}

function planWaking({ resting }: Cluster, client: Client): void {
  const untilMs = client.restsUntilMs
  const before = resting.findLastIndex((other) => other.untilMs <= untilMs)
  resting.splice(before + 1, 0, { client, untilMs })
}

/**
 * Must be called at the start of each run. A new round makes all clients unserved, any general run
 * may have newly served clients, and rests may have ended.
 */
export function wakeForRun({ tree, resting, roundRun }: Cluster, run: RunInfo): void {
  if (run.number === roundRun) tree.forgetSkips(Kind.UNSERVED)
  if (run.isGeneral) tree.forgetSkips(Kind.SERVED)
  while (resting[0] !== undefined && resting[0].untilMs <= run.queuedMs)
    tree.wake(resting.shift()!.client.leaf)
}

/**
 * Must be called before each slice of a run. Many events change a slow client's allowance or
 * offers, so all slow clients are checked here, instead of waking a client at each such event.
 */
export function wakeSlow({ tree, lending }: Cluster): void {
  for (const client of lending.slow) if (canTakeMore(client)) tree.wake(client.leaf)
}
