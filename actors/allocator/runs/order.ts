/**
 * Chooses the agents that a stage of a run visits, and their order. A client's share or limit may
 * be used up after a few agents. In a fixed order the client would get the same agents in each run,
 * and they may be wrong for its tasks. So the order is random, with these exceptions:
 * - In a run over all agents, agents with lent offers come last, from the highest slot down. If a
 *   slow client has lent offers of 100 agents, other frameworks then fill the same few of them in
 *   each run, and most lent offers stay whole. `orderOf` drops this rule in general runs with
 *   quotas.
 * - A run for waiting clients ends with the named agents that are too small for those clients.
 * - A slow client with a limit on CPUs is first lent the agents that it declined longest ago.
 *
 * A run may cover only *named* agents, such as the agent on which a task has just ended. That is
 * much cheaper than a run over all agents.
 */

import type { Cluster } from '../cluster.ts'
import { drawn } from '../draw.ts'
import { type Agent, type Client, isSlow, type RunInfo } from '../model.ts'
import { ANY, type MinimumFree } from './candidates.ts'
import { canTakeMore } from './precedence.ts'

/** The agents that a run covers. */
export interface Coverage {
  isAll: boolean
  /** The agents for which the run was requested. */
  readonly named: Set<Agent>
}

/** The order for a stage that makes exclusive offers. */
export function orderOf(
  cluster: Cluster,
  { isAll, named }: Coverage,
  run: RunInfo,
): Iterator<Agent> {
  const { candidates, random } = cluster
  if (!isAll) return drawn([...named], random)
  if (!run.isGeneral) return forWaiting(cluster, named)
  // `lending.size` is above 0 while any offer is lent. With quotas, the agents with lent offers are
  // shuffled among the others. In their fixed order, the same first agents would use up a role's
  // limit in each run.
  if (cluster.quotas.size > 0 && cluster.lending.size > 0) return drawn([...candidates], random)
  // This run is general and covers all agents, so it never stops early. For that, a list is much
  // cheaper than a generator.
  return [...candidates.shuffled(random), ...candidates.lent(ANY)].values()
}

/** The agents that are large enough for some waiting client, and then the smaller named agents. */
function* forWaiting(cluster: Cluster, named: ReadonlySet<Agent>): Generator<Agent, void> {
  const { candidates } = cluster
  const least = leastOfWaiting(cluster)
  yield* withAtLeast(cluster, least)
  // Idle clients may have a use for freed resources that are too small for the waiting clients.
  for (const agent of named) if (candidates.isTooSmall(agent, least)) yield agent
}

/** The order for a stage that makes lent offers to one slow client. */
export function* lendingOrder(
  cluster: Cluster,
  { isAll, named }: Coverage,
  client: Client,
  run: RunInfo,
): Generator<Agent, void> {
  const { candidates, random } = cluster
  if (!isAll) return yield* drawn([...named], random)
  // This stage usually stops early: when the client has offers for all its requests, or when a run
  // for waiting clients has made enough offers. So the agents are drawn one by one, not all
  // shuffled.
  if (!run.isGeneral || client.requests !== undefined)
    return yield* withAtLeast(cluster, leastOf(client))
  // The agents with free resources that are not yet in a lent offer to this client.
  const agents = candidates.unlent(client)
  // A limit of 8 CPUs may be used up by the first agent, which may be the wrong one for the
  // client's tasks. So agents take turns: the agent that the client declined longest ago is first.
  const cpuLimit = client.quota?.limits[cluster.names.number('cpus')] ?? Number.POSITIVE_INFINITY
  if (Number.isFinite(cpuLimit)) {
    const declinedMs = (agent: Agent) => client.account?.declinedMs.get(agent) ?? 0
    return yield* [...drawn(agents, random)].sort((a, b) => declinedMs(a) - declinedMs(b))
  }
  const lent = agents.filter(({ lenders }) => lenders > 0).sort((a, b) => b.slot - a.slot)
  const others = agents.filter(({ lenders }) => lenders === 0)
  yield* drawn(others, random)
  yield* lent
}

function* withAtLeast({ candidates, random }: Cluster, least: MinimumFree): Generator<Agent, void> {
  if (least.cpus === Number.POSITIVE_INFINITY) return
  yield* candidates.drawn(least, random)
  yield* candidates.lent(least)
}

/**
 * What an agent must have free to be of use to any waiting client. Tasks of 4 CPUs with 1 GB and of
 * 1 CPU with 8 GB give 1 CPU and 1 GB. Infinity if no waiting client can take another offer.
 */
function leastOfWaiting({ waiting }: Cluster): MinimumFree {
  let cpus = Number.POSITIVE_INFINITY
  let mem = Number.POSITIVE_INFINITY
  let gpus = Number.POSITIVE_INFINITY
  for (const client of waiting) {
    // Skips a client that has offers for all its requests, or all protected offers that it may
    // have.
    if (!canTakeMore(client)) continue
    const own = leastOf(client)
    // A protected offer always has CPUs, so a slow client needs at least a thousandth of one.
    cpus = Math.min(cpus, Math.max(own.cpus, Number(isSlow(client))))
    mem = Math.min(mem, own.mem)
    gpus = Math.min(gpus, own.gpus)
    if (cpus + mem + gpus === 0) break
  }
  return { cpus, mem, gpus }
}

/** The smallest amounts among the tasks that the client still needs offers for. */
function leastOf({ requests }: Client): MinimumFree {
  if (requests === undefined) return ANY
  let cpus = Number.POSITIVE_INFINITY
  let mem = Number.POSITIVE_INFINITY
  let gpus = Number.POSITIVE_INFINITY
  for (const [index, { amounts }] of requests.needs.entries()) {
    if (requests.left[index]! <= 0) continue
    cpus = Math.min(cpus, amounts.find(({ name }) => name === 'cpus')?.millis ?? 0)
    mem = Math.min(mem, amounts.find(({ name }) => name === 'mem')?.millis ?? 0)
    gpus = Math.min(gpus, amounts.find(({ name }) => name === 'gpus')?.millis ?? 0)
  }
  return { cpus, mem, gpus }
}
