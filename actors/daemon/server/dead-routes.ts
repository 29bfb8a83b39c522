/**
 * Makes the broker close its routes to hosts that no longer acknowledge packets.
 *
 * Before 2.9.16, nats-server does not ping a route on which it sends (`processPingTimer` in client.go). It keeps
 * a dead one, and refuses each new one as a duplicate, until TCP next retransmits: up to two minutes after
 * a partition has healed. Later versions close it after 20 s. Clients leave a broker only when it has closed it.
 */

import type { TcpConnection } from '../../../src/adapters/system/tcp-connections.ts'
import type { ChildSpec } from '../../../src/runtime/index.ts'
import { type Address, isSamePlace, routePort } from '../../../src/security/servers/server.ts'
import { periodic } from '../periodic.ts'
import type { ServerState } from './state.ts'

/**
 * TCP repeats a packet for the fourth time after about 3 s. If that is lost too, the route stalls until the fifth
 * at 6 s, which is longer than a leader's lease.
 */
const retransmitsMax = 4
const checkMs = 1000
const resolveMs = 60_000
/** The kernel lists all sockets of the host, which takes long if there are very many. */
const restFactor = 10
const restMsMax = 2000
/** By then the broker has closed a connection that has shown no certificate. */
const provenMs = 15_000

export interface Peer extends Address {
  readonly ips: readonly string[]
}

export function closeDeadRoutes({ daemon, host, copy, file }: ServerState): ChildSpec[] {
  const { clock, machine } = host.ports
  const { tcp } = machine
  if (tcp === undefined) return []
  const start = () => {
    const routes = new Routes(routePort(file))
    // A round never waits for a name server, which may be on the other side of the partition.
    const names = new Map<string, { ips: readonly string[]; askedMs: number }>()
    const peerOf = ({ address, port }: Address): Peer => {
      const known = names.get(address) ?? { ips: [address], askedMs: Number.NEGATIVE_INFINITY }
      names.set(address, known)
      if (clock.monotonic() - known.askedMs >= resolveMs) {
        known.askedMs = clock.monotonic()
        void tcp.resolve(address).then((ips) => ips.length > 0 && Object.assign(known, { ips }))
      }
      return { address, port, ips: known.ips }
    }
    return async () => {
      const others = [...copy.shared.servers, ...copy.peers].filter((at) => !isSamePlace(at, file))
      if (others.length === 0) return checkMs
      const startMs = clock.monotonic()
      const connections = await tcp.connections([file, ...others].map(routePort))
      const nowMs = clock.monotonic()
      const silent = routes.newlySilent(others.map(peerOf), connections, nowMs)
      if (silent.length > 0) {
        const hosts = [...new Set(silent.map(({ address }) => address))].join(', ')
        daemon.log.write('warn', `the broker closes its route to ${hosts}, which does not answer`)
        // The actor that follows the authority repeats a failed write, and reports it.
        await copy.renewRoutes(silent).catch(() => {})
      }
      return Math.min(Math.max(checkMs, restFactor * (nowMs - startMs)), restMsMax)
    }
  }
  return [periodic('dead-routes', checkMs, start)]
}

/** Follows the connections of one broker. No I/O. */
export class Routes {
  readonly #port: number
  #known = new Map<string, { readonly sinceMs: number; isReported: boolean }>()

  constructor(port: number) {
    this.#port = port
  }

  /** The peers whose routes must close. Each dead connection counts once. */
  newlySilent(peers: readonly Peer[], all: readonly TcpConnection[], nowMs: number): Peer[] {
    const leadsTo = (peer: Peer, { localPort, remoteIp, remotePort }: TcpConnection) =>
      peer.ips.includes(remoteIp) && (localPort === this.#port || remotePort === routePort(peer))
    // A host with several addresses may connect from another than its listed one.
    const unmatched = peers.filter((peer) => !all.some((each) => leadsTo(peer, each)))
    const before = this.#known
    this.#known = new Map()
    return all.flatMap((connection) => {
      const { localPort, remoteIp, remotePort, retransmits } = connection
      const key = `${localPort} ${remoteIp} ${remotePort}`
      const known = before.get(key) ?? { sinceMs: nowMs, isReported: false }
      this.#known.set(key, known)
      if (retransmits < retransmitsMax || known.isReported) return []
      const matched = peers.filter((peer) => leadsTo(peer, connection))
      const isRoute = localPort === this.#port && nowMs - known.sinceMs >= provenMs
      const silent = matched.length === 0 && isRoute ? unmatched : matched
      known.isReported = silent.length > 0
      return silent
    })
  }
}
