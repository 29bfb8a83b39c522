/** Connections that the proxy forwards as bytes: TCP, and upgraded HTTP requests. */

import { createHash } from 'node:crypto'
import { connect, Socket } from 'node:net'
import type { Duplex } from 'node:stream'
import { TLSSocket } from 'node:tls'
import type { Path } from '../../protocol/network/client-addresses.ts'
import type { RouteTarget } from '../../protocol/network/routes.ts'
import { reset } from '../base/reset.ts'
import { pathAsClient } from './addresses.ts'
import { CONNECT_MS, type ProxiedService, RETRY_MS, RETRY_TIMEOUT_MS } from './service.ts'

/**
 * Without probes, a client that vanishes would keep its session, and with it a database's locks. They
 * are rare, because Node gives up after 10 s, which a short outage may outlast.
 */
const PROBE_AFTER_MS = 30 * 60_000

/** Connects a TCP client with an instance. Tries others until one accepts the connection. */
export function forwardConnection(service: ProxiedService, client: Socket): void {
  const { clock, balancer } = service
  const untilMs = clock.monotonic() + RETRY_TIMEOUT_MS
  const tried = new Set<string>()
  client.on('error', () => client.destroy())
  const attempt = (): void => {
    if (client.destroyed) return
    const { sticky, targets } = service.route
    const untried = targets.filter(({ task_id }) => !tried.has(task_id))
    const taskId = sticky ? stickyTarget(untried, client.remoteAddress ?? '') : undefined
    const target = service.choose({ tried, taskId })
    if (target === undefined) {
      tried.clear()
      if (clock.monotonic() < untilMs) clock.setTimeout(attempt, RETRY_MS)
      else client.destroy()
      return
    }
    tried.add(target.task_id)
    connectTo(target, pathAsClient(client.remoteAddress ?? '', target, clock.monotonic()))
  }
  const connectTo = (target: RouteTarget, asClient?: Path): void => {
    const socket = connect({ host: target.address, port: target.port, ...asClient, noDelay: true })
    const timer = clock.setTimeout(() => socket.destroy(new Error('no connection')), CONNECT_MS)
    const counts = service.metrics.of(target.version)
    const failed = () => {
      clock.clearTimeout(timer)
      if (asClient !== undefined) return connectTo(target)
      counts.failed('unreachable')
      balancer.failed(target, clock.monotonic())
      attempt()
    }
    socket.once('error', failed)
    socket.once('connect', () => {
      clock.clearTimeout(timer)
      socket.off('error', failed)
      balancer.succeeded(target)
      socket.once('close', counts.use(socket))
      join(client, socket)
    })
  }
  attempt()
}

/**
 * Chooses the same instance for the same address while the instances stay the same, and divides the
 * addresses by their weights (weighted rendezvous hashing).
 */
export function stickyTarget(targets: readonly RouteTarget[], address: string): string | undefined {
  const score = ({ task_id, weight }: RouteTarget) => {
    const digest = createHash('sha256').update(`${address} ${task_id}`).digest()
    return -Math.log1p(-digest.readUIntBE(0, 6) / 2 ** 48) / weight
  }
  return targets
    .filter(({ weight }) => weight > 0)
    .map((target) => ({ id: target.task_id, score: score(target) }))
    .sort((a, b) => a.score - b.score)[0]?.id
}

/** Each direction ends by itself, after all its bytes. A broken connection resets the other. */
export function join(one: Duplex, other: Duplex): void {
  for (const [from, to] of [
    [one, other],
    [other, one],
  ] as const) {
    const closed = () => {
      if (from.readableEnded) to.end(() => to.destroy())
      // Node cannot reset a connection with TLS.
      else if (to instanceof Socket && !(to instanceof TLSSocket)) reset(to)
      else to.destroy()
    }
    from.allowHalfOpen = true
    if (from instanceof Socket) from.setKeepAlive(true, PROBE_AFTER_MS)
    from.on('error', () => {})
    from.pipe(to)
    if (from.destroyed) closed()
    else from.once('close', closed)
  }
}
