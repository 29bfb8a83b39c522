/** Keeps a daemon out of a cluster that still has nodes from before the previous release. */
import { type ServerList, serverPaths } from '../../../protocol/hosts/servers.ts'
import { withCluster } from '../../cluster/connection.ts'
import { type NodeRelease, refuseOldNodes, releasesOfNodes } from '../../cluster/old-nodes.ts'
import { ignoreRefusal } from '../../cluster/refusals.ts'
import { type Address, addressText, brokerUrl } from '../../security/servers/server.ts'
import type { Host } from '../files/host.ts'
import { callServer } from '../files/requests.ts'

/** A server that is off delays each start by this long. The nodes of the host ask again. */
const timeoutMs = 2000

/**
 * Every host asks the servers. A server also asks all nodes, through the brokers of the others.
 * @throws CommandError NEEDS_OPERATOR
 */
export async function passGate(host: Host): Promise<void> {
  const own = host.server
  const others: readonly Address[] =
    own === undefined ? host.servers : host.shared.servers.filter(({ id }) => id !== own.id)
  const answers = await Promise.all(others.map((server) => releaseOfServer(host, server)))
  const running = answers.filter((each) => each !== undefined)
  refuseOldNodes(running)
  if (own === undefined || running.length === 0) return
  const nats_url = running.map(({ server }) => brokerUrl(server)).join(',')
  const options = { ...host.connection, nats_url, request_timeout_ms: timeoutMs }
  refuseOldNodes((await withCluster(options, releasesOfNodes).catch(ignoreRefusal)) ?? [])
}

/** Undefined if it does not answer. */
async function releaseOfServer(
  host: Host,
  server: Address,
): Promise<(NodeRelease & { readonly server: Address }) | undefined> {
  const trust = { ca: host.file?.certificate ?? '' }
  const call = { path: serverPaths.servers, timeoutMs }
  const list = await callServer<ServerList>(host, server, trust, call).catch(ignoreRefusal)
  return list && { server, node: `the server at ${addressText(server)}`, version: list.release }
}
