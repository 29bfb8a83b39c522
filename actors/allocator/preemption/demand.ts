/** Which tasks wait, and how far pending offers already serve them. */
import type { Request } from '../../../protocol/v1/framework.ts'
import type { Resource } from '../../../protocol/v1/resources.ts'
import { backoff } from '../../../src/base/time.ts'
import { merge } from '../../../src/resources/index.ts'
import { bundleOf, EMPTY } from '../bundle.ts'
import type { Cluster } from '../cluster.ts'
import { type Agent, type Client, type Need, takesOffers } from '../model.ts'
import { admits, needOf } from '../need.ts'
import { type Amounts, addClaim, type Demand, type Grant, type Preemption } from './state.ts'

/** The pause after a framework did not use its room. It doubles with each repetition. */
const PAUSE_MS = 60_000
const PAUSE_MS_MAX = 3_600_000

/** Replaces the waiting tasks of a client. A request without a count stands for one task. */
export function setDemands(
  { preemption, names }: Cluster,
  client: Client,
  requests: readonly Request[],
  unsatisfiable: ReadonlySet<Request>,
): void {
  if (preemption === undefined) return
  const demands = preemption.demands.get(client) ?? new Map<string, Demand>()
  for (const demand of demands.values()) demand.count = 0
  for (const request of requests) {
    const need = needOf(request, names)
    // Tasks on revocable resources take what is left over.
    if (need.amounts.length === 0 || need.amounts.some(({ revocable }) => revocable)) continue
    const { count = 1, together = false } = request
    const demand = demands.get(need.kind) ?? newDemand(client, need, together)
    // Of several equal gangs, the first one waits.
    if (!together || demand.count === 0) demand.count += count
    demand.isUnsatisfiable = unsatisfiable.has(request)
    demands.set(need.kind, demand)
  }
  if (demands.size > 0) preemption.demands.set(client, demands)
}

function newDemand(client: Client, need: Need, together: boolean): Demand {
  const history = { isNew: true, refusals: 0, pausedUntilMs: 0, obstacle: undefined }
  return { client, need, together, count: 0, isUnsatisfiable: false, ...history }
}

/** Number of tasks that wait. None do while the client takes no offers. */
export function waitingTasks({ client, count }: Demand): number {
  return takesOffers(client) ? count : 0
}

/** The demands with waiting tasks. Forgets withdrawn ones that nothing depends on. */
export function currentDemands({ demands, claims }: Preemption, nowMs: number): Demand[] {
  const claimed = new Set([...claims].map(({ demand }) => demand))
  const current: Demand[] = []
  for (const [client, kinds] of demands) {
    for (const [kind, demand] of kinds) {
      if (waitingTasks(demand) > 0) current.push(demand)
      const isOver = !client.subscribed || (demand.count === 0 && nowMs >= demand.pausedUntilMs)
      if (isOver && !claimed.has(demand)) kinds.delete(kind)
    }
    if (kinds.size === 0) demands.delete(client)
  }
  return current
}

/** By agent: how many of the waiting tasks the client's pending offers have room for. */
export function offeredPlaces({ offers }: Preemption, demand: Demand): Map<Agent, number> {
  const { client, need, count } = demand
  const places = new Map<Agent, number>()
  for (const [agent, { millis }] of offers.get(client)?.byAgent ?? []) {
    if (places.size >= count) break
    let tasks = count
    for (const amount of need.amounts) {
      tasks = Math.min(tasks, Math.floor((millis[amount.number] ?? 0) / amount.millis))
    }
    if (tasks > 0 && admits(need, agent)) places.set(agent, tasks)
  }
  return places
}

/** Adds resources to the client's pending offers, or subtracts them if `sign` is -1. */
export function changeOffers(
  { offers }: Preemption,
  client: Client,
  agent: Agent,
  change: Amounts,
  sign: 1 | -1,
): void {
  const own = offers.get(client) ?? { byAgent: new Map<Agent, Amounts>(), total: EMPTY }
  const before = own.byAgent.get(agent) ?? EMPTY
  const { millis, plain } = combine(before, change, sign)
  // Resources that were reserved in the meantime come back as others than were offered.
  const after = { millis, plain: plain.map((amount, i) => Math.min(amount, millis[i] ?? 0)) }
  own.total = combine(combine(own.total, before, -1), after, 1)
  if (millis.some((amount) => amount > 0)) own.byAgent.set(agent, after)
  else own.byAgent.delete(agent)
  if (own.byAgent.size > 0) offers.set(client, own)
  else offers.delete(client)
}

function combine(left: Amounts, right: Amounts, sign: 1 | -1): Amounts {
  const vector = (a: Float64Array, b: Float64Array) => {
    const result = new Float64Array(Math.max(a.length, b.length))
    for (let i = 0; i < result.length; i++)
      result[i] = Math.max(0, (a[i] ?? 0) + sign * (b[i] ?? 0))
    return result
  }
  return { millis: vector(left.millis, right.millis), plain: vector(left.plain, right.plain) }
}

/** The client has launched tasks with offered resources. */
export function noteUse(
  { preemption, names }: Cluster,
  client: Client,
  agent: Agent,
  resources: readonly Resource[],
): void {
  if (preemption === undefined) return
  changeOffers(preemption, client, agent, bundleOf(merge(resources), names), -1)
  for (const { demand } of endGrants(preemption, client, agent)) {
    demand.refusals = 0
    demand.pausedUntilMs = 0
  }
}

/** Offered resources have come back unused. */
export function noteReturn(
  { preemption, names }: Cluster,
  client: Client,
  agent: Agent,
  resources: readonly Resource[],
  nowMs: number,
): void {
  if (preemption === undefined) return
  changeOffers(preemption, client, agent, bundleOf(merge(resources), names), -1)
  for (const { demand, tasks, hadVictims, keptUntilMs } of endGrants(preemption, client, agent)) {
    if (!hadVictims || waitingTasks(demand) === 0 || nowMs < demand.pausedUntilMs) continue
    // A gang's rooms come back one by one, and are of no use apart.
    if (nowMs < keptUntilMs && !demand.together) {
      const rooms = [{ demand, agent, tasks, victims: [] }]
      const claim = { demand, rooms, deadlineMs: nowMs, isInDoubt: false, hadVictims, keptUntilMs }
      addClaim(preemption, claim)
    } else demand.pausedUntilMs = nowMs + backoff(PAUSE_MS, PAUSE_MS_MAX, demand.refusals++)
  }
}

/** The client's offers of the agent have ended with the agent or the framework. */
export function forgetOffers({ preemption }: Cluster, client: Client, agent: Agent): void {
  const offered = preemption?.offers.get(client)?.byAgent.get(agent)
  if (preemption === undefined || offered === undefined) return
  changeOffers(preemption, client, agent, offered, -1)
  endGrants(preemption, client, agent)
}

/** Ends and returns the client's grants that its pending offers no longer have room for. */
function endGrants(preemption: Preemption, client: Client, agent: Agent): Grant[] {
  const grants = preemption.grants.get(agent)
  if (grants === undefined) return []
  const left = Array.from(preemption.offers.get(client)?.byAgent.get(agent)?.millis ?? [])
  const ended = grants.filter(({ demand, tasks }) => {
    if (demand.client !== client) return false
    const { amounts } = demand.need
    if (amounts.some(({ number, millis }) => (left[number] ?? 0) < tasks * millis)) return true
    for (const { number, millis } of amounts) left[number]! -= tasks * millis
    return false
  })
  const lasting = grants.filter((grant) => !ended.includes(grant))
  setGrants(preemption, agent, lasting)
  return ended
}

export function setGrants({ grants }: Preemption, agent: Agent, list: Grant[]): void {
  if (list.length > 0) grants.set(agent, list)
  else grants.delete(agent)
}
