/** The process of an agent or a proxy. Unlike the nodes of a server, it may use any broker. */
import type { ServerList } from '../../../protocol/hosts/servers.ts'
import { invariant } from '../../../src/base/invariant.ts'
import type { Daemon } from '../../../src/host/daemon/context.ts'
import type { NodeCommand, NodeLaunch } from '../../../src/host/files/programs.ts'
import { agentStopMs, nodeCommand, nodeStopMs } from '../../../src/host/files/programs.ts'
import type { Waiting } from '../../../src/host/files/waiting.ts'
import { waitingFor } from '../../../src/host/files/waiting.ts'
import type { ChildOptions } from '../../../src/host/processes/child.ts'
import { SupervisedChild } from '../../../src/host/processes/child.ts'
import type { Behaviour, ChildSpec } from '../../../src/runtime/index.ts'
import { child, table } from '../../../src/runtime/index.ts'
import type { Address } from '../../../src/security/servers/server.ts'
import { brokerUrl } from '../../../src/security/servers/server.ts'
import { daemonActorId, releaseAtEnd, restartBackoff } from '../periodic.ts'

export interface NodeProcessOptions {
  readonly node: Omit<NodeCommand, 'natsUrl'>
  readonly launch?: NodeLaunch
  /** While this returns true, the process does not start. */
  readonly mustWait?: () => boolean
  /** Whether the process goes on when its actor ends, for the next one to adopt. */
  readonly outlivesActor?: () => boolean
}

/** A node that is not ready after this time probably waits for a broker. */
const startMs = 15_000

export class NodeProcess {
  readonly #daemon: Daemon
  readonly #options: NodeProcessOptions
  #child: SupervisedChild | undefined
  #lastStart: { readonly brokers: readonly string[]; readonly atMs: number } | undefined

  constructor(daemon: Daemon, options: NodeProcessOptions) {
    this.#daemon = daemon
    this.#options = options
  }

  /** The actor that owns the process. */
  get spec(): ChildSpec {
    return child<NodeProcess>({
      id: daemonActorId(`${this.#options.node.module}-process`),
      behaviour,
      args: this,
      restart: 'permanent',
      backoff: restartBackoff,
      // The process is killed if it takes too long, and no second one may start beside it.
      shutdownMs: Number.POSITIVE_INFINITY,
    })
  }

  get waiting(): Waiting | undefined {
    if (this.#child === undefined) return { reason: `${this.#options.node.name} is starting` }
    return waitingFor([this.#child])
  }

  get isConnected(): boolean {
    return this.#child?.isConnected ?? false
  }

  start(): Promise<void> {
    invariant(this.#child === undefined, 'a node has one process at a time')
    const { host, log, liveness } = this.#daemon
    const { node, launch, mustWait } = this.#options
    const withBrokers = (): NodeCommand => {
      const brokers = (host.list?.servers ?? []).map(brokerUrl)
      this.#lastStart = { brokers, atMs: host.ports.clock.monotonic() }
      return { ...node, natsUrl: brokers.join(',') }
    }
    const options: ChildOptions = {
      name: node.name,
      ...(launch?.(withBrokers) ?? { command: () => nodeCommand(host, withBrokers()) }),
      ...(mustWait && { mustWait }),
      liveness,
      isPersistent: true,
      stopMs: node.module === 'agent' ? agentStopMs : nodeStopMs,
      onChange: (line) => log.write('warn', line),
    }
    this.#child = new SupervisedChild(options, host.ports)
    return this.#child.start()
  }

  async stop(): Promise<void> {
    if (!this.#options.outlivesActor?.()) await this.#child?.stop()
  }

  release(): void {
    if (this.#options.outlivesActor?.()) this.#child?.release()
    else this.#child?.kill()
    this.#child = undefined
  }

  /** An agent passes these on to its executors. */
  tellServers({ servers }: ServerList): void {
    this.#child?.send({ nats_url: servers.map(brokerUrl).join(',') })
  }

  /** Restarts a node that waits for brokers which are gone. Once connected, it follows the servers by itself. */
  restartUnlessKnown(answering: Address): void {
    const { host, log } = this.#daemon
    const process = this.#child
    const start = this.#lastStart
    if (process?.pid === undefined || process.isReady || start === undefined) return
    if (
      host.ports.clock.monotonic() - start.atMs < startMs ||
      start.brokers.includes(brokerUrl(answering))
    )
      return
    log.write('info', `${process.name} has not started yet; it starts again with the new servers`)
    process.restart('SIGTERM')
  }
}

const behaviour: Behaviour<NodeProcess> = table<NodeProcess, [], NodeProcess>({
  label: 'process',
  messages: [],
  handlers: {},
  init(node, cx) {
    releaseAtEnd(cx, () => node.release())
    cx.job(() => node.start())
    return node
  },
  stopping: (node, cx) =>
    cx.job(
      () => node.stop(),
      () => cx.stop(),
    ),
})
