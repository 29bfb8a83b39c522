/**
 * Precedence serves clients that wait for resources before clients that keep declining. Fair
 * sharing alone does the opposite, because an idle client has the smallest share.
 *
 * Few frameworks say whether they wait, so the allocator infers it. A client waits while it has
 * declines left, and each decline uses one up. The client gets
 * - 1 decline when it subscribes, or one of its tasks ends,
 * - 8 declines when it launches,
 * - 8 more than there are agents when it revives or requests more.
 *
 * A prompt client without declines left is idle. A run offers an agent to the tiers below in order,
 * and within a tier in the order of shares. Only general runs reach all idle clients. So a decline
 * can start a run at once, and an idle cluster still makes only one offer for each agent and
 * interval.
 *
 * An agent is fresh for 100 ms after resources were freed on it. An idle client is then in the
 * first tier too, because it may have new work without saying so. After such an offer the client
 * rests: it stays out of that tier for a while.
 */
import type { Resource } from '../../../protocol/v1/resources.ts'
import type { Cluster } from '../cluster.ts'
import { isBelowAllowance } from '../lending/protected-offers.ts'
import { type Agent, type Client, isSlow, type RunInfo, takesOffers, wantsMore } from '../model.ts'
import { millisOf } from '../requests/requests.ts'
import {
  DECLINES_AFTER_LAUNCH,
  FRESH_MS,
  REST_CREDIT_MS,
  REST_FACTOR,
  REST_MS_MAX,
  REVIVED_MS,
  SHORT_REST_MS,
  TASK_CPUS_MAX,
} from '../tuning.ts'

export const Tier = {
  /** The client waits or the agent is fresh, and the client has not declined the agent yet. */
  WAITING: 1,
  /** The client is not in the first tier, and has had no offer in this round. */
  UNSERVED: 2,
  /** All other clients that this run serves. */
  LAST: 3,
  /** The client gets nothing in this run. */
  NONE: 4,
} as const

export function tierOf(cluster: Cluster, client: Client, agent: Agent, run: RunInfo): number {
  if (isEager(client, agent, run.queuedMs)) {
    const declinedRun = agent.declinedBy?.get(client)
    if (declinedRun === undefined) return Tier.WAITING
    // The client declined the agent before run 7, and revived before run 9. It may have new tasks,
    // so it sees the agent again, but after the clients that have not seen the agent at all.
    if (!run.isGeneral && isWaiting(client) && declinedRun < client.askedRun) return Tier.LAST
  }
  if (!run.isGeneral) return Tier.NONE
  return isUnserved(cluster, client, run) ? Tier.UNSERVED : Tier.LAST
}

/** Whether the client has had no offer in this round, apart from offers of this run. */
export function isUnserved({ roundRun }: Cluster, { servedRun }: Client, run: RunInfo): boolean {
  return servedRun < roundRun || servedRun === run.number
}

/** Whether any client can be in the first tier for this agent. */
export function isWanted(cluster: Cluster, agent: Agent, nowMs: number): boolean {
  return cluster.waiting.size > 0 || cluster.lending.slow.size > 0 || isFresh(agent, nowMs)
}

/**
 * With the setting `exclusiveOffers`, a framework that asks for offers starts a general run, as in
 * Mesos. A framework that has requests in all its roles does not: requests say what it needs, so
 * its run can end as soon as they are met.
 *
 * @param asker the id of the framework that has asked for offers
 */
export function needsGeneralRun(
  { settings, frameworks }: Cluster,
  asker: string | undefined,
): boolean {
  if (!settings.exclusiveOffers) return false
  const framework = frameworks.get(asker ?? '')
  if (framework === undefined) return true
  for (const client of framework.clients.values())
    if (takesOffers(client) && client.requests === undefined) return true
  return false
}

/** Whether no waiting client can take another offer, so that a run for them can end. */
export function isDemandMet(cluster: Cluster): boolean {
  for (const client of cluster.waiting) if (canTakeMore(client)) return false
  return true
}

/** Whether the client's requests, and a slow client's allowance, permit another exclusive offer. */
export function canTakeMore(client: Client): boolean {
  return wantsMore(client) && (!isSlow(client) || isBelowAllowance(client))
}

/** The client has subscribed. It waits until it has declined one offer. */
export function noteSubscription(cluster: Cluster, client: Client, nowMs: number): void {
  client.askedRun = cluster.runs + 1
  client.mayWantMore = false
  client.waitingSinceMs = Math.min(client.waitingSinceMs, nowMs)
  allowDeclines(cluster, client, 1)
}

/**
 * The client has revived its offers or requested more. Only one agent may suit its task, so with
 * 100 agents the client waits until it has declined 108 offers.
 */
export function noteDemand(cluster: Cluster, client: Client, nowMs: number): void {
  noteSubscription(cluster, client, nowMs)
  client.askedMs = nowMs
  client.hasRevived = client.requests === undefined
  allowDeclines(cluster, client, cluster.agents.size + DECLINES_AFTER_LAUNCH)
}

/** The client has launched tasks with these resources, and probably has more tasks. */
export function noteLaunch(
  cluster: Cluster,
  client: Client,
  agent: Agent,
  resources: readonly Resource[],
  nowMs: number,
): void {
  client.waitingSinceMs = nowMs
  client.mayWantMore = client.requests === undefined
  client.hasRevived = false
  client.lastLaunch = resources
  client.recalls = 0
  client.askedMs = nowMs
  client.framework.launches++
  cluster.launches++
  cluster.launchedMs = nowMs
  agent.declinedBy?.delete(client)
  allowDeclines(cluster, client, DECLINES_AFTER_LAUNCH)
}

/**
 * A task of the client has ended. The client waits again, because it may want to replace the task,
 * and the freed resources may be the only ones of that size.
 */
export function noteTaskEnd(cluster: Cluster, client: Client, agent: Agent, nowMs: number): void {
  noteFreed(agent, nowMs)
  client.waitingSinceMs = Math.min(client.waitingSinceMs, nowMs)
  allowDeclines(cluster, client, 1)
}

/**
 * The client has left these offered resources unused. After a launch, a client without requests is
 * assumed to want more, until it leaves CPUs unused.
 */
export function noteUnused(
  { lending }: Cluster,
  client: Client,
  resources: readonly Resource[],
): void {
  if (!client.mayWantMore || !resources.some(({ name }) => name === 'cpus')) return
  // While there are slow clients, their offers may have the rest of what this client needs. So a
  // decline of 1 CPU after a launch of 2 CPUs proves nothing, and a decline of 2 CPUs does.
  if (lending.slow.size > 0 && !fitsAnotherTask(resources, client.lastLaunch)) return
  client.mayWantMore = false
  client.waitingSinceMs = Number.POSITIVE_INFINITY
}

/**
 * A run has offered the agent to the client. If the client is idle and the agent is fresh, the
 * client rests for 30 times as long as it takes to answer: 600 ms if it answers in 20 ms. The rest
 * is at most 10 s, or 2 s for a client that has revived or launched and may still want more.
 */
export function noteOffer(cluster: Cluster, client: Client, agent: Agent, run: RunInfo): void {
  agent.hasUnoffered = false
  if (client.servedRun < cluster.roundRun) client.servedRun = run.number
  if (isWaiting(client) || !isFresh(agent, run.queuedMs)) return
  // A general run would have served the client anyway, and rests that add up would never end.
  if (run.isGeneral && client.restsUntilMs > run.queuedMs) return
  const mostMs = client.hasRevived || client.mayWantMore ? SHORT_REST_MS : REST_MS_MAX
  const restMs = Math.min(mostMs, REST_FACTOR * Math.max(1, client.answerMs))
  // The rest may begin up to 500 ms in the past, so a quick client gets several offers in a row.
  client.restsUntilMs = Math.max(client.restsUntilMs, run.queuedMs - REST_CREDIT_MS) + restMs
}

/** The client has declined the agent. It loses one decline, and the first tier for this agent. */
export function noteDecline(cluster: Cluster, client: Client, agent: Agent, nowMs: number): void {
  cluster.declines++
  if (isIdle(client) && !isFresh(agent, nowMs)) return
  if (isWaiting(client) && --client.declinesLeft === 0) updateWaiting(cluster, client)
  // More has come free since the offer, so the client has not declined what is free now.
  if (agent.hasUnoffered) return
  // The size is bounded, or the map would keep ended frameworks for as long as the agent is idle.
  if (agent.declinedBy === undefined || agent.declinedBy.size > cluster.clients.length) {
    agent.declinedBy = new Map()
  }
  agent.declinedBy.set(client, cluster.runs)
}

/**
 * A client with requests has declined its part of the agent. If that part was 2 of 8 CPUs, clients
 * without requests have seen only the other 6. So their declines no longer count.
 */
export function notePartBack(agent: Agent): void {
  for (const client of agent.declinedBy?.keys() ?? [])
    if (client.requests === undefined) agent.declinedBy?.delete(client)
  agent.hasUnoffered ||= awaitsAnswer(agent)
}

/**
 * Whether a prompt client without requests has a pending offer of the agent. Freed resources then
 * wait for the client's answer. If 2 CPUs are on offer and a task frees 2 more, a task of 4 CPUs
 * would fit into neither of two separate offers.
 */
export function awaitsAnswer({ holdings }: Agent): boolean {
  return holdings.some(({ run, client }) => run > 0 && !isSlow(client) && !client.requests)
}

/** The agent has resources that nobody has declined yet, so the agent is fresh. */
export function noteFreed(agent: Agent, nowMs: number): void {
  agent.freshUntilMs = Math.ceil(nowMs) + FRESH_MS
  agent.hasUnoffered = true
  agent.declinedBy = undefined
}

/** Must be called when the client starts or stops taking offers, or `declinesLeft` changes. */
export function updateWaiting({ waiting, tree }: Cluster, client: Client): void {
  if (isWaiting(client) && takesOffers(client)) {
    waiting.add(client)
    tree.wake(client.leaf)
  } else {
    waiting.delete(client)
    const willWaitAgain = takesOffers(client) && (client.mayWantMore || client.hasRevived)
    if (!willWaitAgain) client.waitingSinceMs = Number.POSITIVE_INFINITY
  }
}

/**
 * Called before each periodic run. A new round starts when every prompt client has had an offer, or
 * when none has had its first offer of the round since the last periodic run.
 *
 * Two kinds of idle clients get one decline, and so wait again. The first has declined only scraps
 * since its last launch. The second has revived within 48 s and launched nothing, while slow
 * clients have protected offers. Those offers may have what the client needs, and only a waiting
 * client recalls them.
 */
export function advanceRound(cluster: Cluster, nowMs = 0): void {
  const isAnyProtected = [...cluster.lending.slow].some(({ account }) => account!.cpus > 0)
  let hasUnserved = false
  let hasProgress = false
  for (const client of cluster.clients) {
    if (client === undefined || isSlow(client) || !takesOffers(client)) continue
    client.hasRevived &&= nowMs - client.askedMs < REVIVED_MS
    if (client.mayWantMore || (client.hasRevived && isAnyProtected))
      allowDeclines(cluster, client, 1)
    if (client.servedRun < cluster.roundRun) hasUnserved = true
    else if (client.servedRun >= cluster.periodicRun) hasProgress = true
  }
  cluster.periodicRun = cluster.runs + 1
  if (!hasUnserved || !hasProgress) cluster.roundRun = cluster.periodicRun
}

function allowDeclines(cluster: Cluster, client: Client, count: number): void {
  client.declinesLeft = Math.max(client.declinesLeft, count)
  updateWaiting(cluster, client)
}

/**
 * Whether the unused resources would fit one more task of the launch. A launch does not tell how
 * many tasks it has, so a launch of 8 CPUs and 4 GB counts as four tasks of 2 CPUs and 1 GB.
 */
function fitsAnotherTask(unused: readonly Resource[], launch: readonly Resource[]): boolean {
  const tasks = Math.max(1, millisOf(launch, 'cpus') / (1000 * TASK_CPUS_MAX))
  return launch.every(({ name }) => tasks * millisOf(unused, name) >= millisOf(launch, name))
}

/** Whether the client is in the first tier for the agent, unless it has declined the agent. */
function isEager(client: Client, agent: Agent, nowMs: number): boolean {
  return !isIdle(client) || (isFresh(agent, nowMs) && client.restsUntilMs <= nowMs)
}

/** A slow client is never idle: its allowance of protected offers already bounds what it gets. */
export function isIdle(client: Client): boolean {
  return !isWaiting(client) && !isSlow(client)
}

function isWaiting({ declinesLeft }: Client): boolean {
  return declinesLeft > 0
}

export function isFresh({ freshUntilMs }: Agent, nowMs: number): boolean {
  return nowMs < freshUntilMs
}
