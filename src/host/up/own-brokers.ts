/** Starts the brokers of `meseta up`, and lets their owner's programs find them. */
import { credentialsFileOf } from '../../cluster/connection.ts'
import { tokenFileOf } from '../../security/http/token-file.ts'
import { Brokers, type BrokersOptions } from './brokers.ts'
import { type Access, publish, type RecordOptions } from './record.ts'
import { startSecured } from './secure.ts'
import { agentNames, masterNames } from './shares.ts'

export interface OwnBrokersOptions
  extends Omit<BrokersOptions, 'config'>,
    Omit<RecordOptions, 'workDirectory'> {
  readonly cluster: string
  /** With TLS, and a login for each node. */
  readonly secure: boolean
  readonly masters: number
  readonly agents: number
}

export interface OwnBrokers {
  readonly brokers: Brokers
  /** For the owner. */
  readonly access: Access
  /** With `secure`, the directory with the logins of nodes. */
  readonly credentials?: string
  stop(): Promise<void>
  kill(): void
}

/** @throws CommandError START_FAILED */
export async function startOwnBrokers(options: OwnBrokersOptions): Promise<OwnBrokers> {
  const started = await (options.secure ? startWithLogins(options) : startWithToken(options))
  const withdraw = publish(started.access, { ...options, workDirectory: options.directory })
  // Once a port is free, another user may listen there. So the record goes first.
  return {
    ...started,
    stop() {
      withdraw()
      return started.brokers.stop()
    },
    kill() {
      withdraw()
      started.brokers.kill()
    },
  }
}

type Started = Omit<OwnBrokers, 'stop' | 'kill'>

async function startWithToken(options: OwnBrokersOptions): Promise<Started> {
  const { cluster, secret } = options
  const brokers = await Brokers.start(options)
  const logins = secret && { token: secret, http_credentials: tokenFileOf(options) }
  return { brokers, access: { cluster, nats_url: brokers.url, ...logins } }
}

async function startWithLogins(options: OwnBrokersOptions): Promise<Started> {
  const nodes = { masters: masterNames(options.masters), agents: agentNames(options.agents) }
  const { brokers, url, credentials, tokens } = await startSecured({ ...options, ...nodes })
  const logins = { nats_credentials: credentialsFileOf(credentials), http_credentials: tokens }
  return { brokers, credentials, access: { cluster: options.cluster, nats_url: url, ...logins } }
}
