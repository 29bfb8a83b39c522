/**
 * Follows what becomes of an allocation, which is the resources of one agent that a run has offered
 * to one client. The master's messages call an allocation a `Share`. There are three outcomes:
 * - used: the client has launched tasks, and the resources stay in the ledger.
 * - lent: the client has not answered in time. The offer stays valid, but its resources are free.
 * - recovered: the offer was declined or rescinded, or the tasks have ended.
 *
 * Requests, precedence, lending, nominations and preemption each keep notes about offers. The
 * functions here tell all of them.
 */

import {
  agentOfShare,
  type RecoverResources,
  type Share,
} from '../../../protocol/allocator/index.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import type { Resource } from '../../../protocol/v1/resources.ts'
import { equals, merge, type Resources } from '../../../src/resources/index.ts'
import { type Bundle, bundleOf, EMPTY } from '../bundles/bundle.ts'
import type { Cluster } from '../cluster.ts'
import { refusalMs, refuse } from '../eligibility/filters.ts'
import { removeProtected } from '../lending/account.ts'
import { addLent, removeLent } from '../lending/lent.ts'
import { hasNewOffer, noteProtectedDecline } from '../lending/protected-offers.ts'
import { noteAccept, noteAnswer, noteLent } from '../lending/standing.ts'
import type { Agent, Client } from '../model.ts'
import { notePartDeclined, noteRoomAnswer, noteRoomUse } from '../nominations/offers.ts'
import { keepFreed } from '../nominations/rooms.ts'
import { noteReturn, noteUse } from '../preemption/offers.ts'
import { millisOf, removeOffered } from '../requests/requests.ts'
import {
  awaitsAnswer,
  isFresh,
  isWanted,
  noteDecline,
  noteFreed,
  noteLaunch,
  notePartBack,
  noteTaskEnd,
  noteUnused,
} from '../runs/precedence.ts'
import { refresh } from './frameworks.ts'
import { release, use } from './ledger.ts'

/**
 * The client has launched tasks with these offered resources. Returns the agent if it has freed
 * resources that waited for this answer, and should now be offered.
 *
 * @param answerMs the age of the offer when the client accepted it
 */
export function useAllocation(
  cluster: Cluster,
  share: Share,
  nowMs = 0,
  answerMs = 0,
): Agent | undefined {
  const agent = agentOfShare(cluster, share)
  const client = clientOf(cluster, share)
  if (agent === undefined || client === undefined) return undefined
  use(agent, client)
  removeOffered(cluster, client, agent, share.resources)
  noteUse(cluster, client, agent, share.resources)
  noteRoomUse(cluster, client, agent, share.resources, nowMs)
  noteLaunch(cluster, client, agent, share.resources, nowMs)
  noteAccept(cluster, client, agent, share.resources, answerMs, nowMs)
  settleProtected(cluster, client, agent, share.resources)
  noteAnswer(cluster, client, answerMs, nowMs)
  return agent.hasUnoffered ? agent : undefined
}

/**
 * Frees the resources of an offer that stays valid, and makes the client slow. The offer still
 * counts towards the client's requests, so the client is not offered more for the same tasks.
 */
export function lendAllocation(cluster: Cluster, share: Share, nowMs: number): void {
  const agent = agentOfShare(cluster, share)
  const client = clientOf(cluster, share)
  if (agent === undefined || client === undefined) return
  const { resources } = share
  const held = release(cluster, agent, client, resources)
  if (held === EMPTY) return
  use(agent, client)
  noteReturn(cluster, client, agent, resources, nowMs)
  settleProtected(cluster, client, agent, resources)
  noteLent(cluster, client, nowMs)
  addLent(cluster, client, agent, partOf(cluster, held, resources))
  noteFreed(agent, nowMs)
  if (cluster.nominations.all.size === 0) return
  noteRoomAnswer(cluster, client, agent, resources)
  keepFreed(cluster, agent, nowMs)
}

/**
 * Frees allocations, and returns the agents that should be offered at once. Ignores an allocation
 * whose agent, framework or holding no longer exists, because it was freed with them. The fields of
 * the message tell four cases apart:
 * - `used`: tasks have ended.
 * - `answer_ms` without `launched`: the client has declined the offers.
 * - `answer_ms` with `launched`: these are the leftovers of offers that the client has accepted.
 * - none of these: the master has rescinded the offers.
 */
export function recoverAllocations(
  cluster: Cluster,
  { shares, refuse_seconds, used, answer_ms, launched }: Payload<typeof RecoverResources>,
  nowMs: number,
): Agent[] {
  const durationMs = refuse_seconds === undefined ? 0 : refusalMs(refuse_seconds)
  // A filter lasts at least one interval: 1 s by default, even if the client asked for 0.1 s.
  const untilMs = nowMs + Math.max(durationMs, cluster.settings.allocationIntervalMs)
  const isAnswer = answer_ms !== undefined
  const wanted: Agent[] = []
  // The allocations of one client usually come in a row, so the client is looked up once.
  for (let at = 0, end = 0; at < shares.length; at = end) {
    const { framework_id, role } = shares[at]!
    do end++
    while (shares[end]?.framework_id === framework_id && shares[end]!.role === role)
    const client = clientOf(cluster, shares[at]!)
    if (client === undefined) continue
    const isRefusing = durationMs > 0 && client.subscribed && client.framework.active
    for (; at < end; at++) {
      const share = shares[at]!
      const agent = agentOfShare(cluster, share)
      if (agent === undefined) continue
      if (isAnswer && !launched && !share.lent) noteProtectedDecline(client, agent, nowMs)
      if (share.lent && isAnswer && !launched && millisOf(share.resources, 'cpus') > 0)
        client.account?.declinedMs.set(agent, nowMs)
      const held = used
        ? release(cluster, agent, client, share.resources)
        : endOffer(cluster, client, agent, share, nowMs)
      if (held === EMPTY) continue
      const isPartial = isAnswer && !launched && sawOnlyPart(client, agent, nowMs)
      if (used) noteTaskEnd(cluster, client, agent, nowMs)
      if (isPartial) agent.hasUnoffered = true
      if (isAnswer) noteUnused(cluster, client, share.resources)
      if (isAnswer && !launched && !isPartial) noteDecline(cluster, client, agent, nowMs)
      if (isAnswer && !launched && !share.lent && client.requests) {
        notePartBack(agent)
        notePartDeclined(cluster, client, agent, share.resources, { nowMs, refusedMs: durationMs })
      }
      // The resources of an ended task wait while a prompt client has the rest of the agent on
      // offer, so that both parts can be offered as one. Rescinded offers wait for the next run,
      // because the master usually has a use for their resources.
      const isDue = used ? !awaitsAnswer(agent) : isAnswer && !isPartial
      if (isDue && isWanted(cluster, agent, nowMs)) wanted.push(agent)
      const refused = isRefusing ? partOf(cluster, held, share.resources) : EMPTY
      if (refused !== EMPTY) refuse(client.filters, agent, { refused, untilMs })
      if (cluster.nominations.all.size === 0 || share.lent) continue
      if (!used) noteRoomAnswer(cluster, client, agent, share.resources)
      keepFreed(cluster, agent, nowMs)
    }
    if (isAnswer) noteAnswer(cluster, client, answer_ms, nowMs)
    if (client.agents.size === 0) refresh(cluster, client)
  }
  return wanted
}

/**
 * Ends an offer that was not used. Returns the holding or the lent offers that it was a part of.
 */
function endOffer(
  cluster: Cluster,
  client: Client,
  agent: Agent,
  { resources, lent }: Share,
  nowMs: number,
): Bundle {
  removeOffered(cluster, client, agent, resources)
  if (lent) return removeLent(cluster, client, agent, resources)
  noteReturn(cluster, client, agent, resources, nowMs)
  settleProtected(cluster, client, agent, resources)
  const held = release(cluster, agent, client, resources)
  use(agent, client)
  return held
}

function settleProtected(
  cluster: Cluster,
  client: Client,
  agent: Agent,
  resources: readonly Resource[],
): void {
  if (client.account?.offers.has(agent))
    removeProtected(cluster, client, agent, bundleOf(merge(resources), cluster.names).millis)
}

/**
 * Whether a decline says nothing about the agent as a whole, because another answer is about to
 * free more. A client with a task of 4 CPUs declines 2 CPUs, but may want the agent once another
 * offer of 2 CPUs has come back.
 */
function sawOnlyPart(client: Client, agent: Agent, nowMs: number): boolean {
  return hasNewOffer(client, agent, nowMs) || (isFresh(agent, nowMs) && awaitsAnswer(agent))
}

/** The bundle of these resources. Most offers come back whole, and then reuse `whole`. */
function partOf({ names }: Cluster, whole: Bundle, resources: readonly Resource[]): Bundle {
  return equals(whole.resources, resources as Resources) ? whole : bundleOf(merge(resources), names)
}

function clientOf({ frameworks }: Cluster, { framework_id, role }: Share): Client | undefined {
  return frameworks.get(framework_id)?.clients.get(role)
}
