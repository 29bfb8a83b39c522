/** Transitions of lent offers: an offer is lent, and it is taken when others use its resources. */
import { LENT_OFFERS_MAX, LendResources } from '../../../protocol/allocator/index.ts'
import {
  contains,
  distinct,
  filter,
  isShared,
  merge,
  type Resources,
  subtract,
} from '../../../src/resources/index.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { count } from './counters.ts'
import { rescindOffers, resourcesOf, SHARES_MAX } from './offers.ts'
import { usedOnAgent } from './shares.ts'
import { type Agent, type Framework, isInService, type MasterState, type Offer } from './state.ts'
import { open } from './write.ts'

/** Number of taken offers that each framework shows to operators. */
const LOSSES_MAX = 10

/** Lets the allocator offer the resources of these exclusive offers to other frameworks. */
export function lendOffers(state: MasterState, offers: readonly Offer[], cx: Context): void {
  if (offers.length === 0) return
  for (let at = 0; at < offers.length; at += SHARES_MAX) {
    const shares = offers.slice(at, at + SHARES_MAX).map(({ share }) => share)
    cx.send(state.allocator, LendResources, Object.freeze({ shares }))
  }
  for (const offer of offers) open(state).offers.lend(offer)
  count(state, 'master/offers_lent', offers.length)
  const excess = state.offers.lent - LENT_OFFERS_MAX
  if (excess > 0) rescindOffers(state, offers.slice(-excess), cx)
}

/** Rescinds the lent offers of the agent that its holders can no longer use whole. Old ones stay first. */
export function rescindConflicts(
  state: MasterState,
  agent: Agent,
  by: Framework,
  cx: Context,
): void {
  if (state.offers.lent === 0) return
  const offers = [...agent.offers]
  if (!offers.some(({ share }) => share.lent)) return
  const unused = unusedOf(agent)
  const conflicts: Offer[] = []
  for (const own of Map.groupBy(offers, ({ framework }) => framework).values()) {
    let left = subtract(unused, unshared(resourcesOf(own.filter(({ share }) => !share.lent))))
    for (const offer of own.filter(({ share }) => share.lent)) {
      const offered = unshared(resourcesOf([offer]))
      if (contains(left, offered)) left = subtract(left, offered)
      else conflicts.push(offer)
    }
  }
  takeOffers(state, conflicts, by, cx)
}

/** Rescinds lent offers whose resources, or whose room in a quota, others have used. */
export function takeOffers(
  state: MasterState,
  offers: readonly Offer[],
  by: Framework | undefined,
  cx: Context,
): void {
  for (const offer of offers) {
    const { info: agentInfo, unavailability } = offer.agent
    const framework = open(offer.framework)
    const loss = {
      share: offer.share,
      hostname: agentInfo.hostname,
      timeMs: cx.now(),
      by: by?.info,
    }
    framework.offersTaken++
    framework.losses = [...framework.losses.slice(1 - LOSSES_MAX), loss]
    open(state).taken.set(offer.id, {
      offer,
      takenMs: cx.monotonic(),
      streamId: framework.streamId,
      agentInfo,
      unavailability,
    })
  }
  count(state, 'master/offers_taken', offers.length)
  rescindOffers(state, offers, cx)
}

/** The taken offer with this id, unless it would have been rescinded for another reason since. */
export function takenOffer(state: MasterState, id: string): Offer | undefined {
  const taken = state.taken.get(id)
  if (taken === undefined) return undefined
  const { agent, framework, share } = taken.offer
  const isValid =
    framework.streamId === taken.streamId &&
    framework.roles.includes(share.role) &&
    state.agents.get(agent.id) === agent &&
    isInService(state, agent) &&
    agent.info === taken.agentInfo &&
    agent.unavailability === taken.unavailability
  return isValid ? taken.offer : undefined
}

/** Whether the agent has these resources beside the ones that its tasks and executors use. */
export function fitsBesideTasks(agent: Agent, wanted: Resources): boolean {
  return contains(unusedOf(agent), merge(distinct(wanted)))
}

/** Shared volumes stay available while they are in use. */
function unusedOf(agent: Agent): Resources {
  return subtract(agent.total, unshared(usedOnAgent(agent)))
}

function unshared(all: Resources): Resources {
  return filter(all, (resource) => !isShared(resource))
}
