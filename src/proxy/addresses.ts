/** The addresses of a proxy's host. */
import { BlockList, isIPv4 } from 'node:net'
import { networkInterfaces } from 'node:os'
import { type Path, pathFor } from '../../protocol/network/client-addresses.ts'
import { PROXY_ADDRESSES_MAX, type RouteTarget } from '../../protocol/network/routes.ts'

/** Those from which it may connect to instances on other hosts. */
export function ownAddresses(): string[] {
  return Object.values(networkInterfaces())
    .flatMap((each) => each ?? [])
    .filter(({ internal, scopeid }) => !internal && !scopeid)
    .map(({ address }) => address)
    .slice(0, PROXY_ADDRESSES_MAX)
}

const REFRESH_MS = 2000

/** The host's addresses, and the network of its containers. Listing them takes longer than a connection. */
let host:
  | { readonly atMs: number; readonly own: Set<string>; readonly bridge: BlockList }
  | undefined

/**
 * The path on which an instance on this host may see the address of the client. A container on the same
 * bridge gets none, because the answers to it would not pass the host.
 */
export function pathAsClient(given: string, target: RouteTarget, nowMs: number): Path | undefined {
  const client = given.replace(/^::ffff:/, '')
  if (!isIPv4(client) || client.startsWith('127.')) return undefined
  if (host === undefined || Math.abs(nowMs - host.atMs) > REFRESH_MS) {
    const devices = networkInterfaces()
    const all = Object.values(devices).flatMap((each) => each ?? [])
    host = { atMs: nowMs, own: new Set(all.map(({ address }) => address)), bridge: new BlockList() }
    for (const { family, address, cidr } of devices.meseta0 ?? [])
      if (family === 'IPv4') host.bridge.addSubnet(address, Number(cidr?.split('/')[1]))
  }
  const isLocal = host.own.has(target.address) || target.address.startsWith('127.')
  return isLocal && !host.bridge.check(client) ? pathFor(client, target.port) : undefined
}

/** An operator who has bound a proxy to one network keeps routes off the others. */
export function mayListenOn(wanted: string, own: string): boolean {
  const isLoopback = (host: string) => /^(?:127\.|::1$|localhost$)/.test(host)
  return [wanted, '0.0.0.0', '::'].includes(own) || isLoopback(own) || isLoopback(wanted)
}
