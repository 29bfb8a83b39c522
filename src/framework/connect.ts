/** Runs a scheduler on its own node: everything that a framework's program needs. */

import { defaultCluster } from '../../protocol/subjects.ts'
import { systemPorts } from '../adapters/index.ts'
import { splitAddresses } from '../adapters/nats/address.ts'
import { findLocalCluster } from '../adapters/nats/local-clusters.ts'
import { natsTransport } from '../adapters/nats/nats.ts'
import { type TlsFiles, tlsOption } from '../adapters/nats/tls-files.ts'
import { type Ports, startNode } from '../runtime/index.ts'
import { CallError, type Driver } from './driver.ts'
import { readLogin, underLogin } from './login.ts'
import {
  SCHEDULER_ID,
  type SchedulerCallbacks,
  type SchedulerOptions,
  scheduler,
} from './scheduler.ts'

/** Where the cluster is. */
export interface ClusterOptions {
  /** Broker addresses. Default: `MESETA_NATS_URL` (comma-separated), else your `meseta up`, else `nats://127.0.0.1:4222`. */
  readonly servers?: readonly string[]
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
  const found = withLocalCluster(options)
  const { ports, cluster } = clusterOf(found)
  const login = options.ports ? undefined : await readLogin(ports, credentialsOf(found, ports))
  const allowed = await underLogin(options, login, ports, cluster)
  let settle: { resolve(): void; reject(error: unknown): void } | undefined
  const ended = new Promise<void>((resolve, reject) => {
    settle = { resolve, reject }
  })
  // An unhandled rejection of `ended` must not end the program.
  ended.catch(() => {})
  let driver: Driver | undefined
  const thrown: unknown[] = []
  const callbacks = noting(options.callbacks, (error) => thrown.push(error))
  const spec = scheduler({ ...allowed, callbacks }, (started) => {
    driver = started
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

/** The options with their defaults. */
export function clusterOf(options: ClusterOptions): {
  readonly ports: Ports
  readonly cluster: string
} {
  const { cluster, ports: given, ...broker } = withLocalCluster(options)
  const ports = given ?? realPorts(broker)
  return { ports, cluster: cluster ?? ports.host.env().MESETA_CLUSTER ?? defaultCluster }
}

/** The user's `meseta up`, unless the program or its environment names a broker or a login. */
function withLocalCluster(options: ClusterOptions): ClusterOptions {
  const { ports, servers, credentialsFile, tls } = options
  const { env } = process
  const variables = ['URL', 'CREDENTIALS', 'CA', 'CERT'].map((name) => env[`MESETA_NATS_${name}`])
  if ([ports, servers, credentialsFile, tls, ...variables].some(Boolean)) return options
  const local = findLocalCluster(options.cluster ?? (env.MESETA_CLUSTER || undefined))
  if (local === undefined) return options
  const login = local.nats_credentials && { credentialsFile: local.nats_credentials }
  return { cluster: local.cluster, servers: splitAddresses(local.nats_url), ...login }
}

function realPorts(options: ClusterOptions): Ports {
  const { servers, tls } = options
  // The environment is a port too, so the transport is replaced once that can be read.
  const ports = systemPorts({ transport: natsTransport({ servers: [] }), log: { level: 'warn' } })
  const env = servers === undefined ? ports.host.env() : {}
  const files = { ca: env.MESETA_NATS_CA, cert: env.MESETA_NATS_CERT, key: env.MESETA_NATS_KEY }
  const credentialsFile = credentialsOf(options, ports)
  const transport = natsTransport({
    servers: servers ?? splitAddresses(env.MESETA_NATS_URL ?? ''),
    search: {},
    ...tlsOption(tls ?? files),
    ...(credentialsFile && { credentialsFile }),
  })
  return { ...ports, transport }
}

function credentialsOf({ servers, credentialsFile }: ClusterOptions, { host }: Ports) {
  return credentialsFile ?? (servers === undefined ? host.env().MESETA_NATS_CREDENTIALS : undefined)
}
