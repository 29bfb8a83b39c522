/** Keeps a node out of a cluster that still has nodes from before the previous release. */
import type { NodeInfo } from '../../../protocol/node.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import {
  isOfKind,
  type NodeRelease,
  refuseOldNodes,
  releaseOfLeader,
  releasesKnownToLeader,
  releasesOfNodes,
} from '../../cluster/old-nodes.ts'
import { hasOwnAccount, isIssued } from '../../security/broker/tokens.ts'
import { isTooOld, version } from '../../version.ts'

/**
 * @param kind the name of the node's module
 * @param login its credentials; empty if it has none
 * @throws CommandError NEEDS_OPERATOR
 */
export async function passGate(client: ClusterClient, kind: string, login: string): Promise<void> {
  // The update of a service is what replaces its old nodes.
  if ('MESETA_SERVICE' in process.env || 'MESETA_JOB' in process.env) return
  refuseOldNodes(await visibleReleases(client, kind, login))
}

/** Asks only what the login may ask, because the broker logs each refusal as an error. */
async function visibleReleases(
  client: ClusterClient,
  kind: string,
  login: string,
): Promise<NodeRelease[]> {
  const isLimited = isIssued(login)
  if (isLimited && hasOwnAccount(login)) return []
  if (kind === 'master' && isLimited) return releasesKnownToLeader(client)
  if (kind !== 'agent') return unlessKeptOut(client, kind, await releasesOfNodes(client, kind))
  const leader = await releaseOfLeader(client)
  // Thousands of agents may start at once, so they cannot each ask all nodes. A leader of this
  // release has passed the gate itself, and an agent never registers with one that is too old.
  if (leader === undefined || leader.version === version) return []
  return isLimited ? [leader] : releasesOfNodes(client, kind)
}

/**
 * A leader of this release refuses old agents, so beside it only the nodes of the same kind matter.
 * A node without data cannot remember that it has passed, and may start before any master leads.
 */
async function unlessKeptOut(
  client: ClusterClient,
  kind: string,
  nodes: NodeInfo[],
): Promise<NodeRelease[]> {
  const old = nodes.filter((each) => isTooOld(each.version))
  if (old.length === 0) return old
  const leader = await releaseOfLeader(client)
  if (leader?.version === version) return old.filter((each) => isOfKind(each, kind))
  const isEarly = leader === undefined && (kind === 'gateway' || kind === 'proxy')
  return isEarly ? old.filter((each) => isOfKind(each, 'master')) : old
}
