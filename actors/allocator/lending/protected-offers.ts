/** The size of a protected offer. It must leave the rest of its agent and of the cluster usable. */
import { countRanges, merge } from '../../../src/resources/index.ts'
import { type Bundle, bundleOf, EMPTY } from '../bundle.ts'
import { chop, firstPorts } from '../chop.ts'
import type { Cluster } from '../cluster.ts'
import type { Agent, Client } from '../model.ts'
import { ROOT } from '../share-tree.ts'

/** The part of the free resources that the slow client may have as a protected offer. */
export function protectedPart(
  cluster: Cluster,
  client: Client,
  agent: Agent,
  free: Bundle,
): Bundle {
  const { names, random } = cluster
  const { requests, protection } = client
  const cpus = names.number('cpus')
  const freeCpus = free.millis[cpus] ?? 0
  const reservedCpus = freeCpus - (free.plain[cpus] ?? 0)
  const offeredCpus = Math.min(freeCpus, reservedCpus + roomOf(cluster, client, cpus))
  // The period's share is not spent on scraps beside a larger lent offer, or without any CPU.
  if (offeredCpus <= (client.lent.get(agent)?.millis[cpus] ?? 0)) return EMPTY
  // One CPU with all free memory or all ports would block the whole agent.
  const fraction = offeredCpus / agent.total.millis[cpus]!
  const kept = free.plain.map((_, i) => {
    const proportional = Math.max(fraction * agent.total.millis[i]!, protection!.conflicted[i] ?? 0)
    const room = roomOf(cluster, client, i)
    const amount = Math.round(requests === undefined ? Math.min(room, proportional) : room)
    // GPUs cannot be divided, and a fraction of a megabyte is of no use.
    return i === cpus ? amount : 1000 * Math.ceil(amount / 1000)
  })
  const part = chop(free, kept, names, random)
  const namesPorts = requests?.needs.some(({ unique }) =>
    unique.some(({ name }) => name === 'ports'),
  )
  if (namesPorts || (fraction === 1 && requests === undefined)) return part
  const ranges = part.resources.flatMap(
    (each) => (each.name === 'ports' && each.ranges?.range) || [],
  )
  const ports = Math.min(fraction, 0.5) * countRanges(ranges)
  return bundleOf(merge(firstPorts(part.resources, ports)), names)
}

/**
 * How much more of a resource may be protected for the client. All protected offers together have at
 * most half of the cluster and half of a limit, unless the client's next launch is known to need more.
 */
function roomOf({ tree, lending }: Cluster, client: Client, name: number): number {
  const { quota, protection } = client
  let inCluster = (tree.amounts(ROOT, name).total || Number.POSITIVE_INFINITY) / 2
  let inLimit = (quota?.limits[name] ?? Number.POSITIVE_INFINITY) / 2
  for (const other of lending.slow) {
    const held = other.protection!.held[name] ?? 0
    inCluster -= held
    if (other.quota === quota) inLimit -= held
  }
  const needed = nextLaunchOf(client, name) - (protection!.held[name] ?? 0)
  return Math.max(0, Math.min(inCluster, inLimit), needed)
}

function nextLaunchOf({ requests, gang, protection }: Client, name: number): number {
  let most = Math.max(gang?.[name] ?? 0, protection!.conflicted[name] ?? 0)
  for (const { amounts } of requests?.needs ?? []) {
    for (const { number, millis } of amounts) if (number === name) most = Math.max(most, millis)
  }
  return most
}
