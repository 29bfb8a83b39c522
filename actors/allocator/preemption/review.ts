/**
 * The review of preemption follows a periodic run while tasks wait or plans exist. It searches for
 * agents with possible victims, asks the master what runs there, decides (decision.ts), and tells
 * the master whom to warn and whom to kill. ../review.ts runs these steps.
 *
 * Each message to the master names all present victims. The master withdraws the warning of a
 * victim that is no longer named.
 */

import { Preempt } from '../../../protocol/allocator/preemption.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import type { Context, Pid } from '../../../src/runtime/index.ts'
import type { Cluster } from '../cluster.ts'
import { shuffle } from '../draw.ts'
import type { Agent, Client } from '../model.ts'
import type { Demand } from '../requests/demand.ts'
import { forgetWithdrawn, waitingDemands } from '../requests/demands.ts'
import { idsOf, type Listing, type Review, startReview } from '../review.ts'
import type { PreemptionCost } from '../shares/policies.ts'
import type { AllocatorState } from '../state.ts'
import { REVIEW_DEMANDS_MAX, REVIEW_PAUSE_FACTOR } from '../tuning.ts'
import { PreemptionDecision } from './decision.ts'
import { setRoomOffers } from './offers.ts'
import { Preemptibles } from './preemptibles.ts'
import { Projection } from './projection.ts'
import { donorsOf, type Search, search } from './search.ts'
import { executorKey, type Preemption, removePlan } from './state.ts'

/**
 * After a review of 100 ms, the pause is normally 2 s. While plans have deadlines to meet, it is
 * 200 ms.
 */
const PAUSE_FACTOR_WITH_PLANS = 2
const PAUSE_MS_MAX = 10_000

type Orders = Payload<typeof Preempt>

/** Called after each periodic run. Starts a review, unless a review or its pause is in progress. */
export function reviewPreemption({ cluster, master }: AllocatorState, cx: Context): void {
  const { preemption } = cluster
  if (preemption === undefined || cx.monotonic() < preemption.nextReviewMs) return
  forgetWithdrawn(cluster, cx.monotonic())
  const waiting = waitingDemands(cluster).filter(({ need }) => need.mayPreempt)
  for (const [agent, roomOffers] of preemption.roomOffers) {
    const lasting = roomOffers.filter(({ untilMs }) => cx.monotonic() < untilMs)
    setRoomOffers(preemption, agent, lasting)
  }
  if (waiting.length === 0 && preemption.plans.size === 0 && !preemption.hasAnnounced) return
  const review: Review<Found> = {
    schedule: preemption,
    *search() {
      const searches = yield* searchAll(cluster, preemption, waiting, cx)
      for (const agent of preemption.clearing) if (agent.gone) preemption.clearing.delete(agent)
      const required = new Set([...preemption.rooms.keys(), ...preemption.clearing])
      const optional = interleaved(searches).filter((agent) => !required.has(agent))
      return { waiting, searches, required: [...required], optional }
    },
    questions: ({ required, optional }) =>
      required.length + optional.length === 0
        ? []
        : [{ as: 'UNITS', agent_ids: idsOf(required), optional_agent_ids: idsOf(optional) }],
    *decide(found, listing) {
      sendOrders(preemption, yield* ordersFor(cluster, preemption, found, listing, cx), master, cx)
    },
    pauseMs(durationMs) {
      const factor = preemption.plans.size > 0 ? PAUSE_FACTOR_WITH_PLANS : REVIEW_PAUSE_FACTOR
      return Math.min(PAUSE_MS_MAX, factor * durationMs)
    },
  }
  startReview(cluster, master, review, cx)
}

/** The result of the search. */
interface Found {
  readonly waiting: readonly Demand[]
  readonly searches: readonly Search[]
  /** Agents with rooms or ending victims. The master must list all of them, to check the plans. */
  readonly required: readonly Agent[]
  /** Agents for new plans. The master lists as many as it has time for. */
  readonly optional: readonly Agent[]
}

/**
 * Decides, and returns what the master must do. Without reliable facts, all plans end, so that
 * nothing is killed on the strength of an old listing.
 */
function* ordersFor(
  cluster: Cluster,
  preemption: Preemption,
  { waiting, searches, required, optional }: Found,
  listing: Listing,
  cx: Context,
): Generator<void, Orders> {
  const abandon = (obstacle: string): Orders => {
    for (const plan of [...preemption.plans]) removePlan(preemption, plan)
    for (const { demand } of searches) demand.obstacle = obstacle
    return { victims: [], rescind: [] }
  }
  if (required.length + optional.length === 0) return { victims: [], rescind: [] }
  if (!listing.isComplete) return abandon('the master is too busy')
  // Until all agents have returned, it is unknown what each role uses.
  if (listing.awaitedAgents > 0) return abandon('agents have yet to return after a failover')
  const listed = new Map(listing.agents.map(({ agent, units }) => [agent, units]))
  const cost = preemption.cost && guarded(preemption.cost, cx)
  const preemptibles = new Preemptibles(cluster, listing.gangMembers, cost)
  const decision = new PreemptionDecision(
    cluster,
    preemption,
    waiting,
    searches,
    listed,
    preemptibles,
  )
  yield* decision.steps(cx.monotonic())
  return decision.conclude(cx.monotonic())
}

/** Sends the orders if the master has anything to do, and remembers the deadlines of executors. */
function sendOrders(preemption: Preemption, orders: Orders, master: Pid, cx: Context): void {
  const { victims, rescind } = orders
  if (victims.length + rescind.length > 0 || preemption.hasAnnounced)
    cx.send(master, Preempt, orders)
  preemption.hasAnnounced = victims.length > 0
  preemption.deadlines = new Map(
    victims.flatMap(({ agent_id, framework_id, executor_id, deadline_ms }) => {
      const key = executorKey(agent_id, framework_id, executor_id)
      return key ? [[key, deadline_ms] as const] : []
    }),
  )
}

/**
 * Searches for the demands that have a plan, and for about 16 others that have donors, drawn at
 * random. The result is in the order in which the demands get room: those within a guarantee first,
 * then by the weighted share of their top-level role, smallest first.
 */
function* searchAll(
  cluster: Cluster,
  preemption: Preemption,
  waiting: readonly Demand[],
  cx: Context,
): Generator<void, Search[]> {
  const planned = new Set([...preemption.plans].map(({ demand }) => demand))
  const projection = new Projection(cluster, preemption, waiting)
  const turns = [...waiting]
  shuffle(turns, cx.random)
  const chosen = new Map<Demand, ReadonlySet<Client>>()
  for (const demand of turns) {
    if (!planned.has(demand) && chosen.size >= planned.size + REVIEW_DEMANDS_MAX) continue
    const donors =
      cx.monotonic() < demand.pausedUntilMs
        ? 'it did not use the room that was last made for it'
        : donorsOf(preemption, projection, demand)
    if (typeof donors !== 'string') chosen.set(demand, donors)
    else {
      demand.obstacle = donors
      if (planned.has(demand)) chosen.set(demand, new Set())
    }
    yield
  }
  if (chosen.size === 0) return []
  const agents = [...cluster.agents.values()]
  shuffle(agents, cx.random)
  const rank = (demand: Demand) =>
    projection.withinGuarantee(demand) > 0 ? -1 : projection.weightedShare(demand.client)
  const searches: Search[] = []
  for (const [demand, donors] of [...chosen].sort(([a], [b]) => rank(a) - rank(b))) {
    const found = yield* search(cluster, projection, demand, donors, agents, cx.monotonic())
    if (donors.size > 0 && found.promising.length === 0) {
      demand.obstacle =
        found.freePlaces > 0
          ? 'there is room for its tasks'
          : 'no agent that suits its tasks runs tasks of a role that could give way'
    }
    searches.push(found)
  }
  return searches
}

/**
 * The agents of all searches in turn, so that each search gets some if the master cuts the list.
 * The lists [a, b, c] and [x, y] give a, x, b, y, c.
 */
function interleaved(searches: readonly Search[]): Agent[] {
  const agents = new Set<Agent>()
  const longest = Math.max(0, ...searches.map(({ promising }) => promising.length))
  for (let i = 0; i < longest; i++) {
    for (const { promising } of searches) if (i < promising.length) agents.add(promising[i]!)
  }
  return [...agents]
}

/**
 * Wraps the cost function of a custom policy. If the function throws, or returns something like 0
 * or NaN, the cost is Infinity, so the task is not killed. Logs the first failure of a review.
 */
function guarded(cost: PreemptionCost, cx: Context): PreemptionCost {
  let hasFailed = false
  return (victim) => {
    try {
      const result = cost(victim)
      if (typeof result === 'number' && result > 0) return result
      throw new Error(`it returned ${String(result)} instead of a number above 0`)
    } catch (error) {
      const reason = error instanceof Error ? error.message : String(error)
      if (!hasFailed) cx.log('error', 'preemptionCost of the policy failed', { reason })
      hasFailed = true
      return Number.POSITIVE_INFINITY
    }
  }
}
