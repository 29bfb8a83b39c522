/**
 * The configuration of the brokers: `nats.conf` for each, and `accounts.conf`, which is the same
 * for all. Operators add settings of their own to these files, so existing ones are edited.
 */
import { join } from 'node:path'

export interface Broker {
  readonly name: string
  /** Host by which clients and the other brokers reach it. */
  readonly host: string
  readonly port: number
  /** Directory of the files on its host; default: where they were written. */
  readonly directory?: string
}

export interface BrokerTopology {
  readonly brokers: readonly Broker[]
  /** The brokers when the file was last written. */
  readonly former: readonly Broker[]
  /** Directory in which to write the files. */
  readonly directory: string
}

export interface Tokens {
  readonly operator: string
  /** By public key. */
  readonly accounts: Readonly<Record<string, string>>
}

/** A broker for this machine alone does not listen on the network. */
function listenOn(host: string, port: number): string {
  const address = host === 'localhost' ? '127.0.0.1' : host
  return `"${address.startsWith('127.') ? address : '0.0.0.0'}:${port}"`
}

/** Between brokers; clients do not need access to it. */
const routePort = ({ port }: Broker) => port + 2000

const routeTo = (broker: Broker) => `"nats://${broker.host}:${routePort(broker)}"`

const clusterStart = /^[ \t]*cluster[ \t]*[:=]?\s*\{/im

/** A running broker cannot open its port for routes: if this changes, it needs a restart. */
export function hasRoutes(natsConf: string): boolean {
  return clusterStart.test(natsConf)
}

/** @param present the text of the file so far; empty if there is none */
export function natsConf(broker: Broker, topology: BrokerTopology, present: string): string {
  const { brokers, former, directory } = topology
  const brokerDirectory = broker.directory ?? directory
  const file = (name: string) => JSON.stringify(join(brokerDirectory, name))
  // The default of 2 s for a handshake is too short for a JVM that has just started on a busy host.
  const certificate = `cert_file: ${file('cert.pem')}, key_file: ${file('key.pem')}, timeout: 10`
  const before = former.find(({ name }) => name === broker.name)
  const text =
    present === ''
      ? `# Written by "meseta security", which keeps the settings that you add.
server_name: "${broker.name}"
listen: ${listenOn(broker.host, broker.port)}
max_payload: 8MB
tls { ${certificate} }
include ./accounts.conf
`
      : // Follows a change of `--broker-dir`, and an authority that was moved.
        present.replaceAll(/"([^"\n]*)\/((?:cert|key|ca)\.pem)"/g, (path, parent, name) =>
          path === JSON.stringify(join(before?.directory ?? directory, name)) ||
          parent.endsWith(`/brokers/${broker.name}`)
            ? file(name)
            : path,
        )
  if (hasRoutes(text)) return withRoutes(text, former.map(routeTo), brokers.map(routeTo))
  // A broker that had routes before has them in another file of the operator.
  if (brokers.length === 1 || (present !== '' && before !== undefined && former.length > 1))
    return text
  return `${text}
cluster {
  name: meseta
  listen: ${listenOn(broker.host, routePort(broker))}
  routes: [ ${brokers.map(routeTo).join(', ')} ]
  # Only brokers have such a certificate.
  tls { ${certificate}, ca_file: ${file('ca.pem')}, verify: true }
}
`
}

/** Adds the routes to new brokers, and removes those to brokers that are gone. */
function withRoutes(text: string, former: readonly string[], wanted: readonly string[]): string {
  const gone = former.filter((route) => !wanted.includes(route))
  const kept = text.replaceAll(/("nats:\/\/[^"\n]*"),? ?/g, (all, route) =>
    gone.includes(route) ? '' : all,
  )
  const added = wanted.filter((route) => !former.includes(route) && !kept.includes(route))
  if (added.length === 0) return kept
  const listStart = /^[^#\n]*\broutes\s*[:=]?\s*\[/im
  return listStart.test(kept)
    ? kept.replace(listStart, (start) => `${start} ${added.join(', ')},`)
    : kept.replace(clusterStart, (start) => `${start}\n  routes: [ ${added.join(', ')} ]\n`)
}

const accountEntry = /\n[ \t]*"?(A[A-Z2-7]{55})"?[ \t:=]+"?[\w.-]+"?,?/g

/** For another operator, under which no account of the former one is valid. */
export function withoutAccounts(accountsConf: string): string {
  return accountsConf.replaceAll(accountEntry, '')
}

/** @param present the text of the file so far; empty if there is none */
export function accountsConf({ operator, accounts }: Tokens, present: string): string {
  const listStart = /^[ \t]*resolver_preload\s*[:=]?\s*\{/m
  const frame = listStart.test(present)
    ? present.replace(/^(operator: )\S+/m, `$1${operator}`)
    : `${present}# Written by "meseta security". The same for all brokers, and nothing in it is secret.
operator: ${operator}
# From nats-server 2.10 on, a reload would delete the default system account and break its routes.
no_system_account: true
resolver: MEMORY
resolver_preload: {
}
`
  const others = frame.replaceAll(accountEntry, (entry, key) => (key in accounts ? '' : entry))
  const entries = Object.entries(accounts).map(([key, token]) => `\n  ${key}: ${token}`)
  return others.replace(listStart, (start) => start + entries.join(''))
}
