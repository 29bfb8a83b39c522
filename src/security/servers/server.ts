/** A server: a host with a broker, a master, a scheduler, a gateway and a copy of the authority. */
import { hostPortText } from '../../base/input/address.ts'
import type { Role } from '../broker/roles.ts'

export interface Address {
  /** Host name or IP address by which the other hosts reach it. */
  readonly address: string
  /** For hosts that join. The next two ports belong to its broker. */
  readonly port: number
}

export interface Server extends Address {
  readonly name: string
  /** Part of the names of its nodes. Never used twice, because a removed replica cannot return. */
  readonly id: string
}

/** Not 4222, where Debian starts a broker of its own when it installs the program. */
export const defaultPort = 4322

/** The system user of a server's processes. It can read their logins, so tasks must not run as it. */
export const serverUser = 'meseta-server'

/** The same for proxies and the package's other units. Another user, because anyone can reach a proxy. */
export const nodeUser = 'meseta'

export const clientPort = ({ port }: Address): number => port + 1
export const routePort = ({ port }: Address): number => port + 2

export const brokerUrl = (server: Address): string =>
  `tls://${hostPortText(server.address, clientPort(server))}`

/** As `meseta join` takes it. */
export const addressText = ({ address, port }: Address): string =>
  port === defaultPort ? address : hostPortText(address, port)

export const isSamePlace = (a: Address, b: Address): boolean =>
  a.address === b.address && a.port === b.port

/** Only the addresses and ports, each pair once. */
export function placesOf(servers: readonly Address[]): Address[] {
  return servers
    .filter((each, index) => servers.findIndex((other) => isSamePlace(each, other)) === index)
    .map(({ address, port }) => ({ address, port }))
}

/** A server with such an address serves only its own machine. */
export const isLoopback = (address: string): boolean =>
  address === 'localhost' || address === '::1' || address.startsWith('127.')

export type Part = 'authority' | 'master' | 'scheduler' | 'gateway'

export const nodeName = (part: Part, { id }: Pick<Server, 'id'>): string => `${part}-${id}`

export const agentName = (host: string): string => `agent-${host}`
export const proxyName = (host: string): string => `proxy-${host}`

/** For the commands on a server, and for its replica of the authority. */
export const adminName = ({ id }: Pick<Server, 'id'>): string => `admin-${id}`

export function loginsOf(server: Server): Array<{ readonly role: Role; readonly name: string }> {
  return [
    { role: 'admin', name: adminName(server) },
    { role: 'master', name: nodeName('master', server) },
    { role: 'node', name: nodeName('scheduler', server) },
    { role: 'node', name: nodeName('gateway', server) },
  ]
}
