/** The files of a server's broker. Each server makes its own from the shared authority. */
import { join } from 'node:path'
import { isDeepStrictEqual } from 'node:util'
import type { TaskLogin } from '../../../protocol/access/task-logins.ts'
import { brokerName } from '../../../protocol/hosts/broker-names.ts'
import { hostPortText } from '../../base/input/address.ts'
import type { Keys } from '../broker/accounts.ts'
import { accountsConf } from '../broker/brokers.ts'
import type { KeyPorts } from '../broker/ports.ts'
import { systemKeyPorts } from '../broker/ports.ts'
import { readIn } from '../broker/store.ts'
import { httpCredentialsFile } from '../http/token-file.ts'
import {
  type Address,
  clientPort,
  isLoopback,
  isSamePlace,
  placesOf,
  routePort,
  type Server,
} from './server.ts'
import { certificateOf, type SharedAuthority } from './shared-authority.ts'

const ownSettings = `# Add your own settings for this broker here. They apply when the server next starts.
include ./server.conf
`

/**
 * Also renews the broker's certificate when that is due.
 * @param keys the directory with the server's copy of the authority
 * @param peers addresses of other servers that the authority does not list yet
 * @param renewals a number for each `routeTo`. When it changes, a reload closes that route and dials it anew
 * @returns whether a running broker must reload
 */
export function writeBrokerFiles(
  directory: string,
  server: Server,
  shared: SharedAuthority,
  keys: string,
  now: Date,
  tasks: readonly TaskLogin[] = [],
  peers: readonly Address[] = [],
  { files: disk, certificates, tokensOf }: KeyPorts = systemKeyPorts,
  renewals: ReadonlyMap<string, number> = new Map(),
): boolean {
  const path = (name: string) => join(directory, name)
  const read = (name: string) => readIn(directory, name, disk)
  const own = { certificate: path('cert.pem'), key: path('key.pem') }
  // One is of no use without the other.
  if (read('cert.pem') === '' || read('key.pem') === '')
    for (const file of Object.values(own)) disk.remove(file)
  const isDue =
    read('ca.pem') !== certificateOf(shared) || !certificates.isCurrent(own, server.address, now)
  if (isDue) {
    const authority = { certificate: join(keys, 'ca.pem'), key: join(keys, 'ca-key.pem') }
    certificates.makeCertificate(authority, own, [server.address, 'localhost', '127.0.0.1'])
  }
  const files = {
    'ca.pem': certificateOf(shared),
    'accounts.conf': accountsConf(tokensOf(keysOf(shared), tasks), ''),
    'server.conf': serverConf(server, shared, peers, renewals, path),
    'nats.conf': read('nats.conf') || ownSettings,
  }
  const changed = Object.entries(files).filter(([name, text]) => read(name) !== text)
  for (const [name, text] of changed) disk.rewrite(path(name), text)
  return isDue || changed.length > 0
}

/** Whether brokers and gateways admit the same logins and tokens under both versions. */
export function admitSame(
  one: SharedAuthority,
  other: SharedAuthority,
  { tokensOf }: KeyPorts = systemKeyPorts,
): boolean {
  const accessOf = (shared: SharedAuthority) => [
    tokensOf(keysOf(shared), []),
    shared.files[httpCredentialsFile],
  ]
  return isDeepStrictEqual(accessOf(one), accessOf(other))
}

export function keysOf({ files }: SharedAuthority): Keys {
  return JSON.parse(files['authority.json'] ?? '')
}

export function routeTo(server: Address): string {
  return `nats://${hostPortText(server.address, routePort(server))}`
}

/** Even the only broker listens for routes, because a reload cannot open that port. */
function serverConf(
  server: Server,
  { servers, generation = 0 }: SharedAuthority,
  peers: readonly Address[],
  renewals: ReadonlyMap<string, number>,
  path: (name: string) => string,
): string {
  const { id, address } = server
  // To a broker, 0.0.0.0 means all addresses, including IPv6 addresses.
  const listen = isLoopback(address) ? address : '0.0.0.0'
  const file = (name: string) => JSON.stringify(path(name))
  const certificate = `cert_file: ${file('cert.pem')}, key_file: ${file('key.pem')}, timeout: 10`
  const routes = placesOf([...servers.filter((each) => each.id !== id), ...peers])
    .filter((each) => !isSamePlace(each, server))
    .map(routeTo)
    // A broker dials only the host and port, but a reload compares whole URLs (`routesOption` in reload.go).
    .map((route) => `"${route}${renewals.has(route) ? `/${renewals.get(route)}` : ''}"`)
  // Brokers refuse routes from a cluster with another name, so generations never mix.
  const cluster = generation === 0 ? 'meseta' : `meseta-${generation}`
  return `# Written by "meseta daemon", which overwrites changes.
server_name: "${brokerName(id, generation)}"
listen: "${hostPortText(listen, clientPort(server))}"
client_advertise: "${hostPortText(address, clientPort(server))}"
max_payload: 8MB
# By default, a host that has lost power keeps its subscriptions for several minutes.
ping_interval: "5s"
ping_max: 3
tls { ${certificate} }
include ./accounts.conf

cluster {
  name: ${cluster}
  listen: "${hostPortText(listen, routePort(server))}"
  advertise: "${hostPortText(address, routePort(server))}"
  routes: [ ${routes.join(', ')} ]
  # Only servers have such a certificate.
  tls { ${certificate}, ca_file: ${file('ca.pem')}, verify: true }
}
`
}
