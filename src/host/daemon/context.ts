/** What the process of a daemon gives to its actors, and what it gets back. */
import type { FileOwner } from '../../adapters/storage/sync-files.ts'
import type { ClusterClient } from '../../cluster/connection.ts'
import type { Connection, Log, Ports, Transport } from '../../runtime/ports.ts'
import type { Server } from '../../security/servers/server.ts'
import type { HostChecks } from '../checks/checks.ts'
import type { DaemonStatus, Order } from '../files/control.ts'
import type { Host } from '../files/host.ts'
import type { NodeLaunch } from '../files/programs.ts'
import type { Waiting } from '../files/waiting.ts'
import type { BackupPorts } from '../ports/backups.ts'
import type { Liveness } from '../processes/liveness.ts'
import type { observe, setupOf } from './health.ts'
import type { ResolverPort } from './resolver.ts'

export type BrokerClient = Pick<ClusterClient, 'connection' | 'subjects' | 'request' | 'close'>

/** The ports that only a daemon needs, besides those of its host. */
export interface DaemonPorts {
  /** Connects to the broker of this server and no other, so that a report never hides its failure. */
  connect(): Promise<BrokerClient>
  observe(client: BrokerClient, isSuspect: (server: Server) => boolean): ReturnType<typeof observe>
  describeSetup(): ReturnType<typeof setupOf>
  checks(): Pick<HostChecks, 'run' | 'close'>
  readonly backups: BackupPorts
  resolver(): ResolverPort
  proxyLaunch(user: FileOwner | undefined): NodeLaunch
  endTasks(): Promise<unknown>
  writeBrokerOutput(text: string): void
}

export interface DaemonOptions {
  readonly host: Host
  readonly ports: DaemonPorts
  /** The daemon's node has no transport, so it runs while the broker is down. */
  readonly nodePorts: (transport: Transport) => Ports
  readonly hangTimeoutMs: number
  /** Called once, when the parts of the host are launched. */
  readonly onLaunched: () => void
}

export interface RunningDaemon {
  /** Settles when its actors and processes have ended. It rejects if the host cannot run. */
  readonly ended: Promise<void>
  /** A line for the service manager. */
  summary(): string
  answer(order: Order): Promise<Omit<DaemonStatus, 'pid'>>
  /** @param isFinal false: the proxy goes on serving, and waits for the next daemon */
  stop(isFinal: boolean): void
}

/** The subtrees of the actor `daemon-host`. */
export type HostPart = 'server' | 'retired' | 'agent' | 'proxy' | 'watchers'

/** What all actors of a daemon share. */
export interface Daemon {
  readonly host: Host
  readonly ports: DaemonPorts
  readonly log: Log
  readonly liveness: Liveness
  /** Each part enters a function here that says why it is not ready. */
  readonly waiting: Map<HostPart, () => Waiting | undefined>
  /** Answers `meseta actor` on this connection, in place of any earlier one. */
  expose(connection: Connection | undefined): void
}
