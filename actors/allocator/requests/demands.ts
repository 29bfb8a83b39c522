/**
 * Keeps the demands up to date as frameworks send requests. Nominations and preemption make room
 * for demands. A demand outlives the request that created it: a framework repeats its requests
 * after each launch, and the demand remembers since when its tasks have waited.
 */
import type { Request } from '../../../protocol/v1/framework.ts'
import { backoff } from '../../../src/base/time.ts'
import type { Cluster } from '../cluster.ts'
import { missingCapability } from '../eligibility/eligibility.ts'
import { type Agent, type Client, NEVER, type Need, takesOffers } from '../model.ts'
import { UNUSED_PAUSE_MS, UNUSED_PAUSE_MS_MAX } from '../tuning.ts'
import type { Demand } from './demand.ts'
import { admits, needOf } from './need.ts'

/**
 * Replaces the waiting tasks of a client. A request without a count stands for one task. A kind
 * that is no longer requested keeps its demand with a count of 0, until `forgetWithdrawn`.
 */
export function setDemands(
  cluster: Cluster,
  client: Client,
  requests: readonly Request[],
  unsatisfiable: ReadonlySet<Request>,
  nowMs: number,
): void {
  const demands = cluster.demands.get(client) ?? new Map<string, Demand>()
  for (const demand of demands.values()) demand.count = 0
  for (const request of requests) {
    const need = needOf(request, cluster.names)
    // No room is made for tasks on revocable resources, because those take only what is left over.
    if (need.amounts.length === 0 || need.amounts.some(({ revocable }) => revocable)) continue
    const demand = demands.get(need.kind) ?? newDemand(cluster, client, need, request, nowMs)
    addTasks(demand, request)
    demand.isUnsatisfiable = unsatisfiable.has(request)
    demands.set(need.kind, demand)
  }
  if (demands.size > 0) cluster.demands.set(client, demands)
}

function newDemand(
  { launches }: Cluster,
  client: Client,
  need: Need,
  { together = false }: Request,
  nowMs: number,
): Demand {
  return {
    client,
    need,
    together,
    count: 0,
    priority: 0,
    countAtPriority: 0,
    maxPerAgent: Number.POSITIVE_INFINITY,
    isService: false,
    isSelfOrdered: false,
    sinceMs: nowMs,
    servedMs: nowMs,
    reviewedLaunches: launches,
    isUnsatisfiable: false,
    isNew: true,
    refusals: 0,
    pausedUntilMs: 0,
    declinedMs: Number.NEGATIVE_INFINITY,
    yieldsToShares: false,
    obstacle: undefined,
  }
}

/**
 * Adds a request to the demand of its kind. Requests for 5 tasks at priority 0 and 2 tasks at
 * priority 1 give a count of 7, of which 2 are at the demand's priority.
 */
function addTasks(demand: Demand, request: Request): void {
  const { count = 1, priority = 0, max_per_agent, service = false, self_ordered = false } = request
  const isFirst = demand.count === 0
  // Of several equal gangs, only the first counts as waiting.
  if (demand.together && !isFirst) return
  if (isFirst || priority > demand.priority) {
    // A higher priority may allow a nomination, so a review is due even without a new launch.
    if (priority > demand.priority) demand.reviewedLaunches = NEVER
    demand.priority = priority
    demand.countAtPriority = 0
    demand.maxPerAgent = max_per_agent ?? Number.POSITIVE_INFINITY
    demand.isService = service
    demand.isSelfOrdered = self_ordered
  }
  if (priority === demand.priority) demand.countAtPriority += count
  demand.count += count
}

/** Number of the demand's tasks that wait. 0 while the client takes no offers. */
export function waitingTasks({ client, count }: Demand): number {
  return takesOffers(client) ? count : 0
}

/** The demands with waiting tasks. */
export function waitingDemands({ demands }: Cluster): Demand[] {
  const waiting: Demand[] = []
  for (const kinds of demands.values()) {
    for (const demand of kinds.values()) if (waitingTasks(demand) > 0) waiting.push(demand)
  }
  return waiting
}

/**
 * Deletes the demands that are no longer requested. A demand with a plan stays. So does a paused
 * demand, or a framework could end a pause of 60 s by withdrawing and repeating its request. Such a
 * demand only starts its wait again.
 */
export function forgetWithdrawn({ demands, preemption }: Cluster, nowMs: number): void {
  const planned = new Set([...(preemption?.plans ?? [])].map(({ demand }) => demand))
  for (const [client, kinds] of demands) {
    for (const [kind, demand] of kinds) {
      if (waitingTasks(demand) === 0) restartWait(demand, nowMs)
      const isOver = !client.subscribed || (demand.count === 0 && nowMs >= demand.pausedUntilMs)
      if (isOver && !planned.has(demand)) kinds.delete(kind)
    }
    if (kinds.size === 0) demands.delete(client)
  }
}

/** Starts the demand's wait again, so that no task that runs now counts as an overtaker. */
export function restartWait(demand: Demand, nowMs: number): void {
  demand.sinceMs = nowMs
  demand.servedMs = nowMs
  demand.yieldsToShares = false
}

/**
 * The framework has not used the room that was made for the demand. The demand gets no more room
 * for 1 minute, then for 2, 4 and so on, up to an hour.
 */
export function pauseDemand(demand: Demand, nowMs: number): void {
  demand.pausedUntilMs = nowMs + backoff(UNUSED_PAUSE_MS, UNUSED_PAUSE_MS_MAX, demand.refusals++)
}

/**
 * The framework has used the room that was made for the demand, so the next pause is short again.
 */
export function resumeDemand(demand: Demand): void {
  demand.refusals = 0
  demand.pausedUntilMs = 0
}

/** Whether the waiting tasks could be launched on the agent, if enough of it were free. */
export function isEligible({ client, need }: Demand, agent: Agent): boolean {
  return (
    agent.active &&
    agent.listed &&
    !agent.gone &&
    admits(need, agent) &&
    client.admits?.(agent) !== false &&
    missingCapability(agent, client) === undefined
  )
}
