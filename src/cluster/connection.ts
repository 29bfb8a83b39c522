/**
 * The command's connection to a cluster: one NATS connection, operator calls as requests, and
 * refusals as errors. It is a client like any other.
 */
import { accessSync, constants, statSync } from 'node:fs'
import { join } from 'node:path'
import { withUnixUser } from '../../protocol/access/audit.ts'
import { advice } from '../../protocol/errors.ts'
import { isList } from '../../protocol/operator/index.ts'
import type { Message, Payload, Reply } from '../../protocol/schemas/message.ts'
import { clusterNameProblem, type Subjects, subjects } from '../../protocol/subjects.ts'
import { addressProblem, splitAddresses } from '../adapters/nats/address.ts'
import type { BrokerSearchOptions } from '../adapters/nats/broker-search.ts'
import { isUnreachable, natsTransport } from '../adapters/nats/nats.ts'
import { tlsOption } from '../adapters/nats/tls-files.ts'
import { systemClock } from '../adapters/system/system-clock.ts'
import { systemRandom } from '../adapters/system/system-random.ts'
import { CommandError, codeOf, commandError, usage } from '../base/command-error.ts'
import { askList, askOnce, type Carrier } from '../framework/operator-calls.ts'
import { type Connection, type Ports, type Transport, TransportError } from '../runtime/ports.ts'
import { denied } from '../runtime/remote/refusals.ts'
import { Requests } from '../runtime/remote/requests.ts'
import { SchedulerCalls } from './scheduler-calls.ts'
import { unixUser } from './unix-user.ts'

/** The values of `connectionSettings`. */
export interface ConnectionOptions {
  readonly nats_url: string
  readonly nats_credentials: string
  readonly nats_ca?: string
  readonly nats_cert?: string
  readonly nats_key?: string
  /** False: only the brokers in `nats_url`, not those that they announce. */
  readonly nats_discovery?: boolean
  /** Without discovery: also those, but only while the given ones are cut off from others. */
  readonly nats_fallback?: boolean
  readonly cluster: string
  readonly request_timeout_ms: number
  /** The value of `roleSetting`, for commands about services and jobs. */
  readonly role?: string
}

/** A connection to a cluster. */
export interface ClusterClient {
  readonly connection: Connection
  readonly subjects: Subjects
  /** The role in which it names services and jobs; empty: none. */
  readonly role?: string
  /**
   * Calls the leading master. Lists are read page by page.
   * @throws CommandError NO_LEADER, TIMEOUT, or the master's refusal
   */
  master<M extends Message>(call: M, fields?: Omit<Payload<M>, 'type'>): Promise<Reply<M>>
  /**
   * Calls an agent by its id, in the same way.
   * @throws CommandError NO_RESPONDERS, TIMEOUT, or the agent's refusal
   */
  agent<M extends Message>(
    id: string,
    call: M,
    fields?: Omit<Payload<M>, 'type'>,
  ): Promise<Reply<M>>
  /** For calls to the scheduler of services and jobs. */
  readonly scheduler: SchedulerCalls
  /** A request on any subject. Resolves with the decoded answer. @throws CommandError as above */
  request(subject: string, document: unknown, timeoutMs?: number): Promise<unknown>
  close(): Promise<void>
}

/**
 * The addresses in `--nats`.
 * @throws CommandError USAGE for an invalid server address
 */
export function serversOf(natsUrl: string): string[] {
  const servers = splitAddresses(natsUrl)
  const problem = servers.map(addressProblem).find((each) => each !== undefined)
  if (problem !== undefined) throw usage(`--nats: ${problem}`)
  return servers
}

/**
 * The credentials that commands, which are not nodes, use from a directory of `meseta security`.
 */
const person = 'admin'

/**
 * The transport to the configured broker. `connectTimeoutMs` limits the attempts of `connect`.
 * `name` is the name of the node. `search` says how it finds a better broker in a partition.
 * @throws CommandError USAGE if the address or a file cannot be used
 */
export function transportOf(
  options: Omit<ConnectionOptions, 'cluster' | 'request_timeout_ms'>,
  connectTimeoutMs = 0,
  name = person,
  search: BrokerSearchOptions | 'never' = {},
): Transport {
  const file = credentialsFileOf(options.nats_credentials, name)
  if (file !== '') checkReadable(file)
  const fallsBack = options.nats_discovery === false && options.nats_fallback === true
  const transport = natsTransport({
    servers: serversOf(options.nats_url),
    connectTimeoutMs,
    ignoreClusterUpdates: options.nats_discovery === false,
    ...(search !== 'never' && { search: { ...search, fallsBack } }),
    ...tlsOf(options),
    ...(file !== '' && { credentialsFile: file }),
  })
  return file === '' ? transport : withReasons(transport, file)
}

/** The transport of a command that needs the leading master. @throws CommandError USAGE */
export function commandTransport(
  options: Omit<ConnectionOptions, 'request_timeout_ms'>,
): Transport {
  checkCluster(options.cluster)
  return transportOf(options, 0, person, { subject: subjects(options.cluster).leader })
}

function tlsOf({ nats_ca, nats_cert, nats_key }: Partial<ConnectionOptions>) {
  try {
    return tlsOption({ ca: nats_ca, cert: nats_cert, key: nats_key })
  } catch (error) {
    throw usage((error as Error).message, 'Check --nats-ca, --nats-cert and --nats-key.')
  }
}

/** Brokers do not say why they refuse a login. */
function withReasons(transport: Transport, file: string): Transport {
  return {
    async connect(options) {
      try {
        return await transport.connect(options)
      } catch (error) {
        const { message, cause } = error as Error
        if (isUnreachable(cause)) throw error
        const { explainRefusal } = await import('./refused-login.ts')
        const problem = explainRefusal(file, message, Date.now(), cause)
        if (problem === undefined) throw error
        throw new TransportError('CONNECT_FAILED', problem, { cause: error })
      }
    },
  }
}

/** The file named by `--nats-credentials`. */
export function credentialsFileOf(given: string, name = person): string {
  try {
    const isDirectory = statSync(given, { throwIfNoEntry: false })?.isDirectory()
    return isDirectory ? join(given, `${name}.creds`) : given
  } catch (error) {
    if (codeOf(error) !== 'EACCES') throw error
    throw new CommandError(
      codeOf(error),
      `this user may not read the login ${given}`,
      'Use sudo, or get a login of your own: ask an administrator for a line that begins with "meseta join".',
    )
  }
}

function checkReadable(path: string): void {
  try {
    accessSync(path, constants.R_OK)
  } catch (error) {
    const problem = `could not read the credentials file: ${(error as Error).message}`
    const details = codeOf(error) === 'ENOENT' ? { missing_credentials: path } : {}
    throw new CommandError('USAGE', problem, advice('USAGE'), { details })
  }
}

/** @throws CommandError USAGE for an invalid cluster name */
export function checkCluster(cluster: string): void {
  const problem = clusterNameProblem(cluster)
  if (problem !== undefined) throw usage(`--cluster: ${problem}`)
}

/**
 * Connects.
 * @throws CommandError CONNECTION_FAILED with the reason
 */
export async function connectCluster(
  options: ConnectionOptions,
  transport: Transport = commandTransport(options),
): Promise<ClusterClient> {
  checkCluster(options.cluster)
  const connection = await connect(transport, options.nats_credentials !== '')
  const { cluster, request_timeout_ms, role = '' } = options
  return { ...clientOf(connection, cluster, request_timeout_ms), role }
}

async function connect(transport: Transport, hasLogin: boolean): Promise<Connection> {
  try {
    return await transport.connect({ name: 'meseta command' })
  } catch (error) {
    if (!(error instanceof TransportError)) throw error
    // The advice to run `meseta up` is not for those who have the login of a cluster.
    const next = isUnreachable(error.cause) && !hasLogin ? advice('CONNECTION_FAILED') : ''
    const isRefused = hasLogin && [error, error.cause].some((each) => endOfLogin.test(String(each)))
    const details = isRefused ? { refused_login: true } : {}
    throw new CommandError('CONNECTION_FAILED', error.message, next, { details })
  }
}

/** How long to wait while no scheduler leads: one may be starting or taking over. */
const schedulerTimeoutMs = 6000

/** A simulation gives it other ports. */
export function clientOf(
  connection: Connection,
  cluster: string,
  defaultTimeoutMs: number,
  { clock, random }: Pick<Ports, 'clock' | 'random'> = {
    clock: systemClock,
    random: systemRandom(),
  },
): ClusterClient {
  const names = subjects(cluster)
  const requests = new Requests(connection, clock, random.uuid())

  const carrier = (timeoutMs: number, call: unknown): Carrier => ({
    request: (subject, data) =>
      new Promise((resolve, reject) => {
        requests.request(subject, data, timeoutMs, (outcome) => {
          if (outcome.ok) return resolve(outcome.value)
          const { code, message } = outcome.error
          const error = transportError(code, message, subject, timeoutMs)
          reject(
            code === 'TIMEOUT' && isRead(call)
              ? new CommandError(code, error.message, 'Try again.', { details: error.details })
              : error,
          )
        })
      }),
    refused: (code, message, advice, details) =>
      new CommandError(code, message, advice, { details }),
  })
  const ask = async <M extends Message>(subject: string, call: M, fields?: object) => {
    const send = isList(call) ? askList : askOnce
    const document = withUnixUser({ type: call.name, ...fields }, unixUser)
    return (await send(carrier(defaultTimeoutMs, document), subject, document)) as Reply<M>
  }

  return {
    connection,
    subjects: names,
    scheduler: new SchedulerCalls(clock, random, schedulerTimeoutMs),
    request: (subject, document, timeoutMs = defaultTimeoutMs) =>
      askOnce(carrier(timeoutMs, document), subject, withUnixUser(document, unixUser)),
    master: (call, fields) =>
      ask(names.masterCall, call, fields).catch((error) => {
        throw codeOf(error) === 'NO_RESPONDERS' ? commandError('NO_LEADER', { cluster }) : error
      }),
    agent: async (id, call, fields) => ask(names.agentCall(id), call, fields),
    async close() {
      requests.close()
      await connection.close()
    },
  }
}

function isRead(call: unknown): boolean {
  return String((call as { type?: unknown } | undefined)?.type).startsWith('GET_')
}

function transportError(code: string, message: string, subject: string, timeoutMs: number) {
  if (code === 'NO_RESPONDERS' || code === 'TIMEOUT')
    return commandError(code, { subject, timeoutMs })
  return new CommandError(code, message, advice(code))
}

const endOfLogin = /authorization violation|authentication (?:expired|revoked)/i
const newLogin = 'Ask an administrator for a new one.'

/**
 * Rejects when the broker refuses a publication or subscription of the command, or when the
 * connection or its login ends. Nothing more would arrive then, and a command that follows
 * something would wait for ever.
 */
function failureOf(connection: Connection): Promise<never> {
  return new Promise((_, reject) => {
    let wasCutOff = false
    connection.onStatus((status) => {
      if (status.type === 'reconnected') wasCutOff = false
      else if (status.type === 'lost' && endOfLogin.test(status.reason)) {
        // A broker also cuts off a login whose permissions have changed, but then takes it again.
        if (wasCutOff && status.broker === 'refused')
          reject(new CommandError('DENIED', 'the login was revoked, or has expired', newLogin))
        wasCutOff ||= status.broker === 'complained'
      } else if (status.type === 'denied') {
        const { code, message } = denied(status)
        reject(new CommandError(code, message, advice(code)))
      } else if (status.type === 'closed') {
        const reason = status.error === undefined ? '' : `: ${status.error.message}`
        reject(new CommandError('CONNECTION_CLOSED', `the connection to the broker ended${reason}`))
      }
    })
  })
}

/**
 * Connects, runs until the function has finished or the broker refuses something, and always closes
 * the connection.
 */
export async function withCluster<T>(
  options: ConnectionOptions,
  run: (client: ClusterClient) => Promise<T>,
): Promise<T> {
  const cluster = await connectCluster(options)
  try {
    return await Promise.race([run(cluster), failureOf(cluster.connection)])
  } catch (error) {
    // Not only CommandErrors: a node that the broker refuses throws its own.
    const { code, message } = error as CommandError
    if (code !== 'DENIED' || options.nats_credentials === '') throw error
    const { explainToMember } = await import('./refused-login.ts')
    const file = credentialsFileOf(options.nats_credentials)
    throw explainToMember(file, message, options.cluster) ?? error
  } finally {
    await cluster.close()
  }
}
