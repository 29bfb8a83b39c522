/**
 * The agents that a stage of a run visits, and their order. It is random, but among all agents, those
 * with lent offers come last, and always in the same order. Borrowers then fill the same few agents,
 * and most lent offers stay whole.
 */
import type { Cluster } from './cluster.ts'
import { drawn } from './draw.ts'
import { type Agent, type Client, isSlow, type Occasion } from './model.ts'
import { canTakeMore } from './precedence.ts'

/** The agents that a run covers. */
export interface Coverage {
  isAll: boolean
  /** The agents for which the run was requested. */
  readonly named: Set<Agent>
}

/** For exclusive offers. */
export function orderOf(
  cluster: Cluster,
  { isAll, named }: Coverage,
  run: Occasion,
): Iterator<Agent> {
  const { candidates, random } = cluster
  if (!isAll) return drawn([...named], random)
  if (!run.isGeneral) return forWaiting(cluster, named)
  // A general run visits them all, and a list is much cheaper than a generator.
  return [...candidates.shuffled(random), ...candidates.lent(0)].values()
}

function* forWaiting(cluster: Cluster, named: ReadonlySet<Agent>): Generator<Agent, void> {
  const { candidates } = cluster
  const cpuMillis = leastCpusOfWaiting(cluster)
  yield* withCpus(cluster, cpuMillis)
  if (cpuMillis === 0) return
  // Idle clients may have a use for freed resources that are too small for the waiting ones.
  for (const agent of named) if (candidates.isTooSmall(agent, cpuMillis)) yield agent
}

/** For the lent offers of a slow client. */
export function* lendingOrder(
  cluster: Cluster,
  { isAll, named }: Coverage,
  client: Client,
  run: Occasion,
): Generator<Agent, void> {
  const { candidates, random } = cluster
  if (!isAll) return yield* drawn([...named], random)
  // These stages end after a few agents.
  if (!run.isGeneral || client.requests !== undefined)
    return yield* withCpus(cluster, leastCpusOf(client))
  const agents = candidates.unlent(client)
  const lent = agents.filter(({ lenders }) => lenders > 0).sort((a, b) => b.slot - a.slot)
  const others = agents.filter(({ lenders }) => lenders === 0)
  yield* drawn(others, random)
  yield* lent
}

function* withCpus(cluster: Cluster, cpuMillis: number): Generator<Agent, void> {
  if (cpuMillis === Number.POSITIVE_INFINITY) return
  yield* cluster.candidates.drawn(cpuMillis, cluster.random)
  yield* cluster.candidates.lent(cpuMillis)
}

/** Thousandths of the CPUs without which an agent is of no use to any waiting client. */
function leastCpusOfWaiting({ waiting }: Cluster): number {
  let least = Number.POSITIVE_INFINITY
  for (const client of waiting) {
    // A protected offer has CPUs.
    if (canTakeMore(client))
      least = Math.min(least, Math.max(leastCpusOf(client), Number(isSlow(client))))
    if (least === 0) break
  }
  return least
}

/** Thousandths of the CPUs of the smallest task that the client still needs offers for. */
function leastCpusOf({ requests }: Client): number {
  if (requests === undefined) return 0
  let least = Number.POSITIVE_INFINITY
  for (const [index, { amounts }] of requests.needs.entries()) {
    if (requests.left[index]! > 0)
      least = Math.min(least, amounts.find(({ name }) => name === 'cpus')?.millis ?? 0)
  }
  return least
}
