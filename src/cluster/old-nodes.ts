/** Finds the nodes that are too old to run beside this release. Only nodes that run count, never records. */
import type { Leader } from '../../protocol/master/leader.ts'
import type { NodeInfo } from '../../protocol/node.ts'
import { GetAgents, GetMaster } from '../../protocol/operator/index.ts'
import type { MasterInfo } from '../../protocol/v1/agent.ts'
import { CommandError } from '../base/command-error.ts'
import { isPid, parsePid } from '../runtime/index.ts'
import { isTooOld, oldestNeighbour, version } from '../version.ts'
import type { ClusterClient } from './connection.ts'
import { briefNodesOf } from './nodes.ts'
import { ignoreRefusal } from './refusals.ts'

export interface NodeRelease {
  readonly node: string
  /** Absent if the node is too old to tell it. */
  readonly version?: string | undefined
}

/** The nodes that make up a cluster. All others belong to its users. */
const clusterKinds: readonly string[] = [
  'master',
  'agent',
  'scheduler',
  'gateway',
  'proxy',
  'state',
  'authority',
  'daemon',
]

/** For nodes that are too old to tell their kind: an actor that only a node of the cluster has. */
const clusterActors = ['master', 'agent', 'gateway', 'proxy', 'scheduler-election']

const SHOWN_MAX = 20

export function isOfCluster({ kind, actors }: NodeInfo): boolean {
  if (kind !== undefined) return clusterKinds.includes(kind)
  return actors.some(({ id }) => clusterActors.includes(id))
}

export function isOfKind({ kind, actors }: NodeInfo, wanted: string): boolean {
  if (kind !== undefined) return kind === wanted
  return actors.some(({ id }) => id === wanted || id === `${wanted}-election`)
}

/**
 * Asks every node. Masters, agents and proxies may not do that with their own logins.
 * @param ownKind nodes of this kind count too, because they may share a log
 */
export async function releasesOfNodes(
  client: ClusterClient,
  ownKind?: string,
): Promise<NodeInfo[]> {
  const counts = (each: NodeInfo) => isOfCluster(each) || (ownKind && each.kind === ownKind)
  const nodes = (await briefNodesOf(client)).filter(counts)
  if (!nodes.some((each) => isTooOld(each.version))) return nodes
  // A refusal must name them all, also those on busy hosts. A node that has answered once still counts.
  const later = (await briefNodesOf(client, 'patient')).filter(counts)
  return [...later, ...nodes.filter(({ node }) => !later.some((each) => each.node === node))]
}

/** All that the login of an agent may ask. Undefined if no master leads. */
export async function releaseOfLeader(client: ClusterClient): Promise<NodeRelease | undefined> {
  const leader = await client.request(client.subjects.leader, {}).catch(ignoreRefusal)
  return leader === undefined ? undefined : releaseOfMaster((leader as Leader).master_info)
}

/** The leader and its active agents, which is all that the login of a master may ask. */
export async function releasesKnownToLeader(client: ClusterClient): Promise<NodeRelease[]> {
  const [leader, listed] = await Promise.all([
    client.master(GetMaster).catch(ignoreRefusal),
    client.master(GetAgents).catch(ignoreRefusal),
  ])
  const master = leader?.get_master.master_info
  const agents = listed?.get_agents.agents.filter(({ active }) => active) ?? []
  return [
    ...(master === undefined ? [] : [releaseOfMaster(master)]),
    ...agents.map(({ pid, agent_info, version }) => ({
      node: nodeOf(pid, agent_info.hostname),
      version,
    })),
  ]
}

function releaseOfMaster({ pid, id, version }: MasterInfo): NodeRelease {
  return { node: nodeOf(pid, id), version }
}

function nodeOf(pid: string | undefined, otherwise: string): string {
  return isPid(pid) ? parsePid(pid).node : otherwise
}

/** `m1 (1.2.3), m2 (1.2.4)` */
export function releasesText(nodes: readonly NodeRelease[]): string {
  const shown = nodes
    .slice(0, SHOWN_MAX)
    .map(({ node, version = 'release unknown' }) => `${node} (${version})`)
  const more = nodes.length > SHOWN_MAX ? ` and ${nodes.length - SHOWN_MAX} more` : ''
  return shown.join(', ') + more
}

/** @throws CommandError NEEDS_OPERATOR if any of them is too old */
export function refuseOldNodes(nodes: readonly NodeRelease[]): void {
  const old = nodes.filter((each) => isTooOld(each.version))
  if (old.length === 0) return
  throw new CommandError(
    'NEEDS_OPERATOR',
    `Meseta ${version} cannot run beside nodes older than ${oldestNeighbour}: ${releasesText(old)}`,
    `Install Meseta ${oldestNeighbour} on all nodes first, one release at a time, and then this release. ` +
      'Or stop the named nodes, and start them again with this release. See docs/operate/upgrading.md.',
  )
}
