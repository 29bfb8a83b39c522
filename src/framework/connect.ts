/** Runs a scheduler on its own node: everything that a framework's program needs. */

import {
  clusterNameProblem,
  defaultCluster,
  newFramework,
  subjects,
} from '../../protocol/subjects.ts'
import { systemPorts } from '../adapters/index.ts'
import { splitAddresses } from '../adapters/nats/address.ts'
import { findLocalCluster } from '../adapters/nats/local-clusters.ts'
import { natsTransport } from '../adapters/nats/nats.ts'
import { type TlsFiles, tlsOption } from '../adapters/nats/tls-files.ts'
import {
  type Context,
  type Ports,
  startNode,
  type Transport,
  TransportError,
} from '../runtime/index.ts'
import { CallError, type Driver } from './driver.ts'
import { readLogin, underLogin } from './login.ts'
import {
  SCHEDULER_ID,
  type SchedulerCallbacks,
  type SchedulerOptions,
  scheduler,
} from './scheduler.ts'

const defaultServer = 'nats://127.0.0.1:4222'

/** Where the cluster is. */
export interface ClusterOptions {
  /** Broker addresses, also separated by commas. Default: `MESETA_NATS_URL`, else your `meseta up`, else `nats://127.0.0.1:4222`. */
  readonly servers?: string | readonly string[]
  /**
   * Path of a credentials file, read again at each login. Default: `MESETA_NATS_CREDENTIALS`; none if `servers` are
   * given.
   */
  readonly credentialsFile?: string
  /**
   * Paths of PEM files: the brokers' authority, a client certificate and its key. Default:
   * `MESETA_NATS_CA`, `MESETA_NATS_CERT` and `MESETA_NATS_KEY`; none if `servers` are given.
   */
  readonly tls?: TlsFiles
  /** Default: `MESETA_CLUSTER`, else `meseta`. */
  readonly cluster?: string
  /** Replaces the real ports, for tests and simulation. */
  readonly ports?: Ports
}

export interface SchedulerConnectOptions extends SchedulerOptions, ClusterOptions {}

/** A running framework. */
export interface Connected {
  readonly driver: Driver
  readonly frameworkId: string
  /** What its reservations and volumes must name: `framework.principal`, else the name of its login. */
  readonly principal?: string
  /**
   * Resolves when the framework was torn down or closed. Rejects with a CallError when the master
   * ended it or no master confirms its teardown, or with an exception of a callback. The connection
   * is then closed, so that the program can end.
   */
  readonly ended: Promise<void>
  /**
   * Disconnects without teardown. Tasks continue, and another instance may take over with the same
   * id.
   */
  close(): Promise<void>
}

/**
 * Connects to the broker, and rejects if it cannot be reached. The framework then subscribes, and
 * retries while there is no master. A master's refusal rejects `ended`.
 *
 * @example
 * const { driver, ended } = await connectScheduler({
 * framework: { name: 'hello', user: 'root' },
 * callbacks: {
 * offers: (offers, driver) => driver.decline(offers),
 * },
 * })
 */
export async function connectScheduler(options: SchedulerConnectOptions): Promise<Connected> {
  const { ports, cluster, login, allowed } = await prepare(options)
  let settle: { resolve(): void; reject(error: unknown): void } | undefined
  const ended = new Promise<void>((resolve, reject) => {
    settle = { resolve, reject }
  })
  // An unhandled rejection of `ended` must not end the program.
  void ended.catch(() => {}).then(() => driver?.files.close())
  let driver: Driver | undefined
  const thrown: unknown[] = []
  const callbacks = noting(options.callbacks, (error) => thrown.push(error))
  let context: Context | undefined
  const spec = scheduler({ ...allowed, callbacks }, (started, cx) => {
    driver = started
    context = cx
  })
  let crash = () => {}
  const crashed = new Promise<void>((resolve) => {
    crash = resolve
  })
  const node = await startNode({
    name: `framework-${ports.random.uuid().slice(0, 8)}`,
    kind: 'framework',
    cluster,
    ports,
    children: [spec],
    // Masters use separate subjects for frameworks.
    reachable: false,
    // A crashed scheduler has lost its tasks. The author must learn of it, so it is not restarted.
    supervision: { intensity: 0 },
    onFailure: ({ detail, kind }) => {
      crash()
      const isLost = kind === 'noconnection'
      const other = isLost
        ? new CallError('CONNECTION_CLOSED', detail ?? kind, '')
        : new Error(`the scheduler crashed: ${detail ?? kind}`)
      const [error = other] = thrown
      void node.stop().then(() => settle?.reject(error))
    },
  })
  if (driver === undefined) throw new Error('the scheduler did not start')
  const enter = (run: () => void) => {
    const cell = node.cell(SCHEDULER_ID)
    if (cell !== undefined) node.call(cell, run)
  }
  // By itself, the scheduler would learn of a lost broker only when it has the next one.
  node.connections.onStatus((_, { type }) => {
    if (driver?.ended) return
    const reason = 'the connection to the broker was interrupted'
    if (type === 'disconnected') enter(() => context?.raise({ type: 'LOST', reason }))
    // As for a new leader, it subscribes without waiting for its last attempt.
    if (type === 'reconnected') enter(() => context?.raise({ type: 'LEADER' }))
  })
  const leave = async () => {
    // Preceding calls are still waiting as turns, which stopping would drop.
    if (node.cell(SCHEDULER_ID) !== undefined) {
      await Promise.race([crashed, new Promise<void>((resolve) => enter(resolve))])
    }
    await node.stop()
  }
  driver.attach(enter, (error: CallError | undefined) => {
    void leave().then(() => (error ? settle?.reject(error) : settle?.resolve()))
  })
  const close = async () => {
    driver?.disconnect()
    await leave()
    settle?.resolve()
  }
  const principal = options.framework.principal ?? login?.name
  return { driver, frameworkId: driver.frameworkId, ended, close, ...(principal && { principal }) }
}

/** The same callbacks, which also record their exceptions. */
function noting(callbacks: SchedulerCallbacks, note: (error: unknown) => void): SchedulerCallbacks {
  return new Proxy(callbacks, {
    get(target, name) {
      const callback: unknown = Reflect.get(target, name)
      if (typeof callback !== 'function') return callback
      return (...args: unknown[]) => {
        try {
          return callback.apply(target, args)
        } catch (error) {
          note(error)
          throw error
        }
      }
    },
  })
}

/**
 * The options with their defaults.
 * @throws TransportError `CONNECT_FAILED` if one cannot be used
 */
export function clusterOf(options: ClusterOptions): {
  readonly ports: Ports
  readonly cluster: string
} {
  const { ports, cluster } = locate(options)
  return { ports, cluster }
}

/** Without `brokers` if the ports are given. */
function locate(options: ClusterOptions): { ports: Ports; cluster: string; brokers?: Brokers } {
  const { ports, cluster } = options
  if (ports !== undefined)
    return { ports, cluster: cluster || ports.host.env().MESETA_CLUSTER || defaultCluster }
  // The environment is a port too, so the transport is replaced once that can be read.
  const real = systemPorts({ transport: natsTransport({ servers: [] }), log: { level: 'warn' } })
  const brokers = brokersOf(options, real.host.env())
  return { ports: { ...real, transport: transportTo(brokers) }, cluster: brokers.cluster, brokers }
}

/** Where the cluster is and how to log in, from all sources. */
interface Brokers {
  readonly cluster: string
  readonly servers: readonly string[]
  readonly credentialsFile: string | undefined
  readonly tls: TlsFiles
}

/** An empty option or variable counts as absent. `src/python/meseta/_login.py` has the same rules. */
function brokersOf(
  options: ClusterOptions,
  all: Readonly<Record<string, string | undefined>>,
): Brokers {
  const given = splitAddresses([options.servers ?? []].flat().join(','))
  // The login in the environment is meant for its brokers, and must not reach others.
  const env = given.length > 0 ? {} : all
  const servers = given.length > 0 ? given : splitAddresses(env.MESETA_NATS_URL ?? '')
  const credentialsFile = options.credentialsFile || env.MESETA_NATS_CREDENTIALS || undefined
  const { MESETA_NATS_CA: ca, MESETA_NATS_CERT: cert, MESETA_NATS_KEY: key } = env
  const tls = options.tls ?? { ca, cert, key }
  const cluster = options.cluster || all.MESETA_CLUSTER || undefined
  const problem = cluster && clusterNameProblem(cluster)
  if (problem) throw new TransportError('CONNECT_FAILED', problem)
  const isNamed = [...servers, credentialsFile, tls.ca, tls.cert, tls.key].some(Boolean)
  const local = isNamed ? undefined : findLocalCluster(cluster)
  if (local !== undefined) {
    const { nats_url, nats_credentials } = local
    const found = { servers: splitAddresses(nats_url), credentialsFile: nats_credentials }
    return { ...found, cluster: local.cluster, tls }
  }
  const addresses = servers.length > 0 ? servers : [defaultServer]
  return { cluster: cluster ?? defaultCluster, servers: addresses, credentialsFile, tls }
}

/** @param subject on which only the leader answers */
function transportTo({ servers, credentialsFile, tls }: Brokers, subject?: string): Transport {
  return natsTransport({
    servers,
    search: { subject },
    ...tlsOption(tls),
    ...(credentialsFile && { credentialsFile }),
  })
}

/** The options that the login allows, and ports whose connection follows the leader. */
async function prepare(options: SchedulerConnectOptions) {
  const { ports, cluster, brokers } = locate(options)
  const login = await readLogin(ports, brokers?.credentialsFile)
  const allowed = await underLogin(options, login, ports, cluster)
  const subject = subjects(cluster).frameworkCall(allowed.framework.id?.value ?? newFramework)
  const transport = brokers ? transportTo(brokers, subject) : ports.transport
  return { ports: { ...ports, transport }, cluster, login, allowed }
}
