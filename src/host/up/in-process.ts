/**
 * A cluster without a broker: all nodes run in this process, on the in-memory network. For machines
 * without nats-server; other processes cannot reach it.
 */
import { closeSync, openSync } from 'node:fs'
import { join } from 'node:path'
import type { MasterAgents } from '../../../protocol/operator/index.ts'
import { systemClock, systemPorts } from '../../adapters/index.ts'
import { memoryBroker } from '../../adapters/memory/memory-broker.ts'
import { pinoLog } from '../../adapters/system/pino-log.ts'
import { type ClusterClient, connectCluster } from '../../cluster/connection.ts'
import type { Node, Ports } from '../../runtime/index.ts'
import type { LogLevel } from '../../runtime/ports.ts'
import { moduleOptions } from '../../settings/path-settings.ts'
import { childrenOf, hostModule } from '../node/host.ts'
import { loadModule } from '../node/modules.ts'
import type { ClusterOptions } from './cluster.ts'
import { killTasksIn } from './leftovers.ts'
import { freePort } from './occupied.ts'
import { awaitAgents } from './ready.ts'
import { agentFlags, agentListenerAddress, masterFlags, masterNames } from './shares.ts'

/** The part of a cluster that `up` needs, wherever its nodes run. */
export class InProcessCluster {
  readonly #options: ClusterOptions
  readonly #broker = memoryBroker({ clock: systemClock })
  readonly #nodes: Array<{ readonly node: Node; readonly ports: Ports }> = []
  #logFile: number | undefined
  #webAddress: string | undefined
  #stopped: Promise<void> | undefined

  constructor(options: ClusterOptions) {
    this.#options = options
  }

  /** Address of its web pages. */
  get webAddress(): string | undefined {
    return this.#webAddress
  }

  /** Starts everything and resolves with the agents when all have registered. */
  async start(): Promise<MasterAgents> {
    const { workDirectory, masters, agents, machine, onChange } = this.#options
    this.#logFile = openSync(join(workDirectory, 'logs', 'nodes.log'), 'a')
    const names = masterNames(masters)
    const flags = [...masterFlags(names), ...(this.#options.masterFlags ?? [])]
    await Promise.all(names.map((name) => this.#host('master', name, flags)))
    const listeners: string[] = []
    for (let index = 0; index < agents; index++) {
      const port = await freePort(0)
      listeners.push(agentListenerAddress(index, port))
      const flags = agentFlags(machine, index, agents, this.#options.resources, port)
      const shared = ['--names-dir', join(workDirectory, 'names')] as const
      await this.#host('agent', `agent-${index + 1}`, [...flags, shared])
    }
    const listen = `127.0.0.1:${await freePort(this.#options.httpPort)}`
    await this.#host('gateway', 'gateway', [
      ['--listen', listen],
      ['--agents', listeners],
      ...this.#options.gatewayFlags,
    ])
    this.#webAddress = `http://${listen}`
    if (this.#options.scheduler) await this.#host('scheduler', 'scheduler', [])
    onChange(`${masters} masters and ${agents} agents in this process`)
    const client = await this.connect()
    try {
      const logs = join(workDirectory, 'logs')
      return await awaitAgents(client, agents, logs, () => this.#stopped !== undefined)
    } finally {
      await client.close()
    }
  }

  async #host(
    moduleName: string,
    name: string,
    flags: ReadonlyArray<readonly [string, unknown]>,
  ): Promise<void> {
    const { cluster, workDirectory } = this.#options
    const module = await loadModule(moduleName)
    const options = moduleOptions(module, {
      flags: new Map([['--work-dir', join(workDirectory, name)], ...flags]),
      env: {},
      file: undefined,
    })
    const ports = this.ports(name)
    const hosting = { module, options, name, cluster, ports }
    const { node } = await hostModule(hosting, await childrenOf(hosting))
    this.#nodes.push({ node, ports })
  }

  /** The real ports of this machine, except for the in-memory network. */
  ports(owner: string): ReturnType<typeof systemPorts> {
    const level = this.#options.logLevel as LogLevel
    const log = pinoLog({ level, fd: this.#logFile ?? 2, base: { node: owner } })
    return systemPorts({ transport: this.#broker.transport(owner), log })
  }

  connect(): Promise<ClusterClient> {
    const { cluster } = this.#options
    const options = { nats_url: '', nats_credentials: '', cluster, request_timeout_ms: 2000 }
    return connectCluster(options, this.#broker.transport('command'))
  }

  stop(): Promise<void> {
    this.#stopped ??= this.#stop()
    return this.#stopped
  }

  async #stop(): Promise<void> {
    for (const { node } of this.#nodes.reverse()) await node.stop()
    killTasksIn(this.#options.workDirectory)
    if (this.#logFile !== undefined) closeSync(this.#logFile)
  }

  kill(): void {
    killTasksIn(this.#options.workDirectory)
  }
}
