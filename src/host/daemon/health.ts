/** What only a server can see of the cluster's health: the others' ports, its address and its disk. */
import { once } from 'node:events'
import { readFile, statfs } from 'node:fs/promises'
import { connect, type Socket } from 'node:net'
import { hostname } from 'node:os'
import { type ConnectionOptions, connect as connectTls } from 'node:tls'
import { diskSpace } from '../../../protocol/agent/disk-space.ts'
import { authorityLog } from '../../../protocol/hosts/servers.ts'
import type { AgedReport, HealthReport, ServerView } from '../../../protocol/operator/index.ts'
import { detectAddress } from '../../adapters/system/own-addresses.ts'
import { afterInput } from '../../adapters/system/timers.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import { asNode } from '../../cluster/nodes.ts'
import { lookAtReplicas } from '../../cluster/replica-health.ts'
import { daemonName } from '../../health/picture.ts'
import { clientPort, nodeName, routePort, type Server } from '../../security/servers/server.ts'
import type { Host } from '../files/host.ts'
import { hasLostAddress } from '../files/new-address.ts'
import { hasUnit } from '../files/unit.ts'

const timeoutMs = 3000

/** What this server sees now, with the replicas of all servers, for a command on a server. */
export async function lookFromServer(host: Host, client: ClusterClient): Promise<AgedReport[]> {
  const places = host.shared.servers.flatMap((server) =>
    logsOfServers.map(([kind, log]) => ({ node: nodeName(kind, server), kind, log })),
  )
  const [own, replicas] = await Promise.all([
    observe(host, client, () => false),
    asNode(host.connection, (ask) => lookAtReplicas(ask, places)),
  ])
  // The daemon's own report, if there is one, knows the clock and how long it has run.
  const node = nodeName('gateway', own.server)
  return [{ ...own, server: { ...own.server, ...setupOf(host) }, node, age_ms: 0 }, ...replicas]
}

export function setupOf(host: Host): Pick<ServerView, 'without_unit'> {
  const { directory, config, isDefault } = host
  return hasUnit(host) ? {} : { without_unit: { directory, ...(!isDefault && { config }) } }
}

const logsOfServers = [
  ['master', 'log'],
  ['scheduler', 'scheduler-election'],
  ['scheduler', 'scheduler-log'],
  ['authority', authorityLog],
] as const

/** @param isSuspect whether to try the route port of a server even if its node answers */
export async function observe(
  host: Host,
  { request, subjects }: Pick<ClusterClient, 'request' | 'subjects'>,
  isSuspect: (server: Server) => boolean,
): Promise<HealthReport & { server: ServerView }> {
  const own = host.requireServer()
  const { servers, version } = host.shared
  const answers = (node: string) =>
    request(subjects.nodeActors(node), { actors_max: 0 }, timeoutMs).then(Boolean, () => false)
  const closedOf = async (server: Server) => {
    const isRouted = async () =>
      (!isSuspect(server) && (await answers(nodeName('authority', server)))) ||
      isOpen(server.address, routePort(server), (socket, end) => greetAsRoute(host, socket, end))
    const ports = [server.port, clientPort(server), routePort(server)]
    const open = await Promise.all([
      isOpen(server.address, server.port),
      isOpen(server.address, clientPort(server), greetAsClient),
      isRouted(),
    ])
    return ports.filter((_, at) => !open[at]).map((port) => ({ server: server.id, port }))
  }
  const gateway = nodeName('gateway', own)
  const path = host.path('server')
  const [closed, isServing, new_address, { blocks, bavail, bsize, files, ffree }] =
    await Promise.all([
      Promise.all(servers.filter(({ id }) => id !== own.id).map(closedOf)),
      answers(gateway),
      hasLostAddress(host).then((isLost) => (isLost ? (detectAddress() ?? '') : undefined)),
      statfs(path),
    ])
  const space = {
    total: blocks * bsize,
    free: bavail * bsize,
    ...(files > 0 && { freeInodes: ffree }),
  }
  return {
    node: daemonName(own),
    kind: 'daemon',
    host: hostname(),
    logs: [],
    disk: diskSpace(path, space),
    server: {
      id: own.id,
      version,
      up_ms: 0,
      closed: closed.flat(),
      silent: isServing ? [] : [gateway],
      servers: servers.map(({ id, name, address, port }) => ({ id, name, address, port })),
      ...(new_address !== undefined && { new_address }),
    },
  }
}

/**
 * The kernel accepts a connection, so the answer does not depend on how busy the server is.
 * @param greet completes a handshake, without which a broker logs an error
 */
async function isOpen(
  address: string,
  port: number,
  greet?: (socket: Socket, end: () => void) => void,
): Promise<boolean> {
  const socket = connect(port, address).on('error', () => undefined)
  const timer = afterInput(timeoutMs, () => socket.destroy(new Error('no answer')))
  const isConnected = await once(socket, 'connect').then(Boolean, () => false)
  const end = () => {
    clearTimeout(timer)
    socket.destroy()
  }
  if (isConnected && greet !== undefined) greet(socket, end)
  else end()
  return isConnected
}

/** The handshake of a client follows the broker's INFO line. */
function greetAsClient(socket: Socket, end: () => void): void {
  socket.once('data', () => shakeHands({ socket }, end))
}

/** A route begins with its handshake, and shows the certificate of a broker. */
function greetAsRoute(host: Host, socket: Socket, end: () => void): void {
  const read = (name: string) => readFile(host.path('server', 'broker', name))
  Promise.all([read('cert.pem'), read('key.pem')])
    .then(([cert, key]) => shakeHands({ socket, cert, key }, end))
    .catch(end)
}

function shakeHands(options: ConnectionOptions, end: () => void): void {
  const secure = connectTls({ ...options, rejectUnauthorized: false })
  secure
    .on('error', end)
    .on('close', end)
    .once('secureConnect', () => secure.end().resume())
}
