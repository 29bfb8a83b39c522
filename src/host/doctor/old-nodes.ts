/** Nodes that an upgrade has left behind. */
import type { NodeInfo } from '../../../protocol/node.ts'
import type { ServiceState } from '../../../protocol/work/index.ts'
import { roleOfName } from '../../../protocol/work/names.ts'
import type { Documents } from '../../backup/data/coverage.ts'
import type { ConnectionOptions } from '../../cluster/connection.ts'
import { briefNodesOf } from '../../cluster/nodes.ts'
import { isOfCluster, isOfKind, releasesText } from '../../cluster/old-nodes.ts'
import { ignoreRefusal } from '../../cluster/refusals.ts'
import { withActors } from '../../cluster/service-actors.ts'
import { isOlder, isTooOld, oldestNeighbour } from '../../version.ts'
import type { Finding } from './finding.ts'

/**
 * @param leader its release
 * @param nodes those that this login sees
 * @param confined those that only the login of a task sees
 */
export function* checkOldNodes(
  leader: string,
  nodes: readonly NodeInfo[],
  confined: readonly NodeInfo[],
): Generator<Finding> {
  const refused = nodes.filter((each) => isOfCluster(each) && isTooOld(each.version))
  if (refused.length > 0)
    yield {
      check: 'old-nodes',
      level: 'bad',
      what: `these nodes are older than ${oldestNeighbour}, and cannot work with this release: ${releasesText(refused)}`,
      next: 'Stop them, or upgrade them. See docs/operate/upgrading.md.',
    }
  const unfinished = leftBehind(
    nodes.filter((each) => isOfCluster(each) && !isTooOld(each.version)),
  )
  if (unfinished.length > 0)
    yield {
      check: 'node-versions',
      level: 'warn',
      what: `these nodes run an older Meseta than others in the cluster: ${releasesText(unfinished)}`,
      next: 'Finish the upgrade: install the new release on their hosts, and restart them. "meseta node ls" shows the hosts.',
    }
  const ofUsers = [...nodes.filter((each) => !isOfCluster(each)), ...confined]
  const behind = ofUsers.filter(({ version }) => isOlder(version, leader))
  if (behind.length > 0)
    yield {
      check: 'service-versions',
      level: behind.some(({ version }) => isTooOld(version)) ? 'warn' : 'info',
      what: `these nodes of services and programs run an older Meseta than the leader (${leader}): ${releasesText(behind)}`,
      next: 'Once their agents are upgraded, restart each service: meseta service restart NAME. A program with a Meseta of its own needs a newer package.',
    }
}

/** Leaves out the agents, because `checkVersions` reports them. */
function leftBehind(nodes: readonly NodeInfo[]): NodeInfo[] {
  const releases = [...new Set(nodes.flatMap(({ version }) => version ?? []))]
  return nodes.filter(
    (each) => !isOfKind(each, 'agent') && releases.some((other) => isOlder(each.version, other)),
  )
}

/** The nodes of the services whose tasks have logins. One leased login sees all of its role. */
export async function confinedNodes(
  options: ConnectionOptions,
  services: readonly ServiceState[],
  documents: Documents,
): Promise<NodeInfo[]> {
  const confined = services.filter(
    ({ name, logins, running }) => logins && running > 0 && documents.get(name)?.module,
  )
  const oneOfEachRole = new Map(confined.map(({ name }) => [roleOfName(name), name]))
  const purpose = 'doctor: read the releases of nodes'
  const found = await Promise.all(
    [...oneOfEachRole.values()].map((service) =>
      withActors({ ...options, service, purpose }, ({ client }) => briefNodesOf(client)).catch(
        ignoreRefusal,
      ),
    ),
  )
  return found.flatMap((nodes) => nodes ?? [])
}
