/** `meseta up --secure`: TLS and least permissions as on real hosts, created anew at each start. */
import { readFileSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { usage } from '../../base/command-error.ts'
import { Authority } from '../../security/broker/authority.ts'
import { type Role, reservedClusterNames } from '../../security/broker/roles.ts'
import { tokenFileOf } from '../../security/http/token-file.ts'
import { Brokers, type BrokersOptions } from './brokers.ts'
import { freePort } from './occupied.ts'

export interface Security {
  /** Directory with the credentials of all nodes, and of `admin` and `operator`. */
  readonly credentials: string
  /** Configuration file for people. */
  readonly configuration: string
  /** The file in which `meseta security token` keeps the logins for HTTP. */
  readonly tokens: string
}

export interface SecuredBrokers extends Security {
  readonly brokers: Brokers
  readonly url: string
}

interface Nodes {
  readonly cluster: string
  readonly directory: string
  readonly masters: readonly string[]
  readonly agents: readonly string[]
}

/** Starts brokers that know the nodes of the cluster. */
export async function startSecured(
  wanted: Nodes & Omit<BrokersOptions, 'config'>,
): Promise<SecuredBrokers> {
  const port = await freePort(wanted.port)
  const { config, ...security } = makeSecurity(wanted, port)
  const brokers = await Brokers.start({ ...wanted, port, config })
  return { ...security, brokers, url: brokers.url.replaceAll('nats://', 'tls://') }
}

/** Creates the credentials and the matching lines of the brokers' configuration. */
export function makeSecurity(
  { cluster, directory: parent, masters, agents }: Nodes,
  port: number,
): Security & { readonly config: string } {
  if (reservedClusterNames.includes(cluster))
    throw usage(`--cluster: ${cluster} is reserved for the subjects of answers`)
  const directory = join(parent, 'security')
  rmSync(directory, { recursive: true, force: true })
  const broker = { name: 'broker', host: '127.0.0.1', port }
  const now = new Date()
  const users: ReadonlyArray<readonly [Role, readonly string[]]> = [
    ['master', masters],
    ['agent', agents],
    ['node', ['gateway', 'scheduler']],
    ['proxy', ['proxy']],
    ['admin', ['admin']],
    ['operator', ['operator']],
  ]
  const authority = Authority.create(
    directory,
    { cluster, masters, brokers: [broker] },
    users.flatMap(([role, names]) => names.map((name) => ({ role, name }))),
    now,
  )
  const file = (name: string) => join(authority.brokerDirectory(broker), name)
  const [certificate, key] = [file('cert.pem'), file('key.pem')].map((path) => JSON.stringify(path))
  const accounts = readFileSync(file('accounts.conf'), 'utf8')
  return {
    credentials: join(directory, 'credentials'),
    configuration: authority.configurationPath('admin'),
    tokens: tokenFileOf(authority),
    config: `tls { cert_file: ${certificate}, key_file: ${key}, timeout: 10 }\n${accounts}`,
  }
}
