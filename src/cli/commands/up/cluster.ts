/**
 * A cluster on this machine: brokers (unless some are given), masters and agents, each in a
 * supervised process. They stop in reverse order, so that agents can still sign off at their
 * master.
 *
 * A kill -9 of this process leaves nothing behind: the nodes notice that their channel is closed
 * and stop, agents end their tasks first, and the kernel kills the brokers.
 */

import { mkdirSync, renameSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { decode } from '../../../../protocol/codec.ts'
import type { MasterAgents } from '../../../../protocol/operator.ts'
import type { WorkEvent } from '../../../../protocol/routes.ts'
import { systemHost } from '../../../adapters/index.ts'
import {
  type ClusterClient,
  type ConnectionOptions,
  connectCluster,
} from '../../cluster/connection.ts'
import { nodesWith } from '../../cluster/nodes.ts'
import { ownCommand, SupervisedChild } from '../../daemon/child.ts'
import { CommandError } from '../../errors.ts'
import { Brokers } from './brokers.ts'
import { resolving } from './host-names.ts'
import { killProcessesIn } from './leftovers.ts'
import { freePort } from './occupied.ts'
import { awaitAgents } from './ready.ts'
import { agentFlags, agentListenerAddress, agentNames, masterFlags, masterNames } from './shares.ts'
import type { UpFile } from './up-file.ts'

export interface ClusterOptions {
  readonly cluster: string
  /** Addresses, separated by commas. Empty: start brokers. */
  readonly natsUrl: string
  readonly natsCredentials: string
  readonly tls?: Pick<ConnectionOptions, 'nats_ca' | 'nats_cert' | 'nats_key'>
  /** Number of brokers to start. */
  readonly brokers: number
  /** Port for the first broker, or another if that is in use. 0: any. */
  readonly port: number
  readonly masters: number
  readonly agents: number
  /** Port for the web pages, or another if that is in use. 0: any. */
  readonly httpPort: number
  /** Resources of each agent. Empty: shares of the machine. */
  readonly resources: string
  /** Further flags of each master, with their values. */
  readonly masterFlags?: ReadonlyArray<readonly [string, string]>
  /** With a scheduler of services and jobs. */
  readonly scheduler: boolean
  readonly workDirectory: string
  readonly logLevel: string
  readonly onChange: (line: string) => void
  readonly onOutput?: (node: string, text: string) => void
}

const fileIntervalMs = 250
const gatewayAttempts = 3
/** Not the default of proxies, so that users can start their own, or give a route that port. */
const proxyPorts = { http: 5080, tls: 5443 }
const proxyAttempts = 3
/** Time for agents to end their tasks first: the grace period and a little more. */
const stopMs = 15_000

export class LocalCluster {
  readonly #options: ClusterOptions
  readonly #children: SupervisedChild[] = []
  #brokers: Brokers | undefined
  #natsUrl: string
  #webAddress: string | undefined
  /** Stands before the command of each agent. */
  #resolving: readonly string[] | undefined
  /** Waits for the first route. */
  #watcher: ClusterClient | undefined
  #stopped: Promise<void> | undefined
  #file: NodeJS.Timeout | undefined
  /** The content of `up.json`. */
  #written = ''

  constructor(options: ClusterOptions) {
    this.#options = options
    this.#natsUrl = options.natsUrl
  }

  get natsUrl(): string {
    return this.#natsUrl
  }

  /** Address of its web pages; undefined if they could not be served. */
  get webAddress(): string | undefined {
    return this.#webAddress
  }

  /** Whether tasks can resolve the host names of the agents. */
  get resolvesAgents(): boolean {
    return this.#resolving !== undefined
  }

  logPath(name: string): string {
    return join(this.#options.workDirectory, 'logs', `${name}.log`)
  }

  /**
   * Starts everything and resolves with the agents when all have registered.
   * @throws NatsServerError NOT_FOUND if there is no broker to start; CommandError START_FAILED
   */
  async start(): Promise<MasterAgents> {
    const { workDirectory, masters, agents, onChange } = this.#options
    mkdirSync(join(workDirectory, 'logs'), { recursive: true })
    if (this.#natsUrl === '') await this.#startBrokers()
    for (const url of this.#natsUrl.split(',')) onChange(`broker       ${url}`)
    const ports = await Promise.all(range(agents).map(() => freePort(0)))
    // Starts in parallel with the masters, which others wait for, so it adds no time.
    const gateway = this.#startGateway(
      ports.map((port, index) => agentListenerAddress(index, port)),
    )
    const names = masterNames(masters)
    const flags = [...masterFlags(names), ...(this.#options.masterFlags ?? [])]
    await Promise.all(names.map((name) => this.#startChild(name, 'master', flags)))
    this.#resolving = await resolving(agentNames(agents), workDirectory)
    const machine = { cpus: systemHost.cpus(), memoryMb: systemHost.memory() / 2 ** 20 }
    await Promise.all(
      range(agents).map((index) => {
        const { resources } = this.#options
        const flags = agentFlags(machine, index, agents, resources, ports[index] ?? 0)
        return this.#startChild(`agent-${index + 1}`, 'agent', flags)
      }),
    )
    const client = await this.connect()
    try {
      const logs = join(workDirectory, 'logs')
      const listed = await awaitAgents(client, agents, logs, () => this.#stopped !== undefined)
      await gateway
      if (this.#options.scheduler && this.#stopped === undefined) {
        this.#startProxyOnDemand(client)
        // Nobody waits for it: commands that need it do so themselves.
        void this.#startScheduler()
      }
      this.#writeFile()
      this.#file = setInterval(() => this.#writeFile(), fileIntervalMs)
      return listed
    } finally {
      if (client !== this.#watcher) await client.close()
    }
  }

  async #startBrokers(): Promise<void> {
    const { brokers: count, port, onChange } = this.#options
    const brokers = await Brokers.start({ count, port, onChange })
    this.#brokers = brokers
    this.#natsUrl = brokers.url
    if (this.#stopped !== undefined) await brokers.stop()
  }

  /**
   * A cluster without web pages is still useful, so a failure to serve them is only reported.
   * @param faces the addresses of agents
   */
  async #startGateway(listeners: readonly string[]): Promise<void> {
    const { httpPort, onChange } = this.#options
    for (let attempt = 1; ; attempt++) {
      const listen = `127.0.0.1:${await freePort(httpPort)}`
      try {
        // A port of an agent that was taken since must not prevent the web pages either.
        const agents = attempt < gatewayAttempts ? listeners : []
        const flags = agents.map((listener) => ['--agents', listener] as const)
        await this.#startChild('gateway', 'gateway', [['--listen', listen], ...flags])
        this.#webAddress = `http://${listen}`
        return
      } catch (error) {
        // Another program may have taken the port since.
        if (this.#stopped !== undefined) return
        if (attempt < gatewayAttempts) continue
        onChange(`could not serve the web pages: ${(error as Error).message}`)
        return
      }
    }
  }

  async #startScheduler(): Promise<void> {
    try {
      await this.#startChild('scheduler', 'scheduler', [])
    } catch (error) {
      if (this.#stopped === undefined)
        this.#options.onChange(
          `could not start the scheduler of services: ${(error as Error).message}`,
        )
    }
  }

  /** Most clusters never have a route. A scheduler publishes the stored ones when it starts. */
  #startProxyOnDemand(watcher: ClusterClient): void {
    this.#watcher = watcher
    const { connection, subjects } = watcher
    const subscription = connection.subscribe(subjects.workEvent, ({ data }) => {
      const event = decode(data)
      if (!event.ok || (event.value.value as WorkEvent | null)?.type !== 'ROUTE_CHANGED') return
      subscription.close()
      void this.#startProxy(watcher)
    })
  }

  async #startProxy(client: ClusterClient): Promise<void> {
    const { onChange } = this.#options
    // The user's own proxy must keep getting the ports of routes.
    const others = await nodesWith(client, 'proxy').catch(() => [])
    if (others.length > 0) return
    for (let attempt = 1; this.#stopped === undefined; attempt++) {
      const listen = `127.0.0.1:${await freePort(attempt < proxyAttempts ? proxyPorts.http : 0)}`
      const tlsPort = await freePort(proxyPorts.tls)
      try {
        await this.#startChild('proxy', 'proxy', [
          ['--listen', listen],
          ['--tls-port', String(tlsPort)],
        ])
        return onChange(`routes       http://${listen}, https://127.0.0.1:${tlsPort}`)
      } catch (error) {
        // Another program may have taken the port since.
        if (attempt >= proxyAttempts)
          return onChange(`could not start the proxy: ${(error as Error).message}`)
      }
    }
  }

  async #startChild(
    name: string,
    module: string,
    flags: ReadonlyArray<readonly [string, string]>,
  ): Promise<void> {
    const { cluster, natsCredentials, workDirectory, logLevel, onChange, onOutput } = this.#options
    if (this.#stopped !== undefined)
      throw new CommandError('START_FAILED', 'stopped while starting')
    // Switches take no value on a command line.
    const assigned = flags.map(([flag, value]) => (value === 'true' ? flag : `${flag}=${value}`))
    if (!['gateway', 'proxy'].includes(module))
      assigned.push(`--work-dir=${join(workDirectory, name)}`)
    // One resolver for all agents, so that a service has the same address on each.
    if (module === 'agent') assigned.push(`--names-dir=${join(workDirectory, 'names')}`)
    for (const [key, path] of Object.entries(this.#options.tls ?? {}))
      if (path !== '') assigned.push(`--${key.replace('_', '-')}=${path}`)
    // Nothing else tells the user that the port of a route is taken.
    const ofProxy =
      module === 'proxy' ? warningsIn((line) => onChange(`warning: ${line}`)) : undefined
    const onText = onOutput ? (text: string) => onOutput(name, text) : ofProxy
    const child = new SupervisedChild({
      name,
      command: () => [
        ...(module === 'agent' ? (this.#resolving ?? []) : []),
        ...ownCommand([
          ...['start', '--name', name, '--nats', this.#natsUrl, '--cluster', cluster],
          ...(natsCredentials === '' ? [] : ['--nats-credentials', natsCredentials]),
          ...['--log-level', logLevel, '--log-format', 'json'],
          ...[module, ...assigned],
        ]),
      ],
      logPath: this.logPath(name),
      stopMs,
      onChange,
      ...(onText && { onOutput: onText }),
    })
    this.#children.push(child)
    try {
      await child.start()
    } catch (error) {
      this.#children.splice(this.#children.indexOf(child), 1)
      throw new CommandError(
        'START_FAILED',
        (error as Error).message,
        `Its log: ${this.logPath(name)}`,
      )
    }
    if (module !== 'scheduler') onChange(`${name.padEnd(12)} pid ${child.pid}`)
  }

  /** A client of this cluster. */
  connect(): Promise<ClusterClient> {
    const { cluster, natsCredentials } = this.#options
    return connectCluster({
      nats_url: this.#natsUrl,
      nats_credentials: natsCredentials,
      cluster,
      request_timeout_ms: 2000,
      ...this.#options.tls,
    })
  }

  /** Writes `up.json` if the processes have changed. Readers never see half a file. */
  #writeFile(): void {
    const pids: Record<string, number> = Object.fromEntries(this.#brokers?.pids ?? [])
    for (const { name, pid } of this.#children) if (pid !== undefined) pids[name] = pid
    const { cluster, workDirectory } = this.#options
    const content: UpFile = {
      pid: process.pid,
      nats: this.#natsUrl,
      cluster,
      work_dir: workDirectory,
      pids,
    }
    const text = `${JSON.stringify(content, undefined, 2)}\n`
    if (text === this.#written) return
    this.#written = text
    const path = join(workDirectory, 'up.json')
    writeFileSync(`${path}.new`, text)
    renameSync(`${path}.new`, path)
  }

  /** Stops agents, masters and brokers, in this order. Nothing is left when this resolves. */
  stop(): Promise<void> {
    this.#stopped ??= this.#stop()
    return this.#stopped
  }

  async #stop(): Promise<void> {
    clearInterval(this.#file)
    await this.#watcher?.close()
    const isAgent = ({ name }: SupervisedChild) => name.startsWith('agent-')
    await Promise.all(this.#children.filter(isAgent).map((child) => child.stop()))
    this.#reap()
    await Promise.all(
      this.#children.filter((child) => !isAgent(child)).map((child) => child.stop()),
    )
    await this.#brokers?.stop()
  }

  #reap(): void {
    const killed = killProcessesIn(this.#options.workDirectory)
    if (killed > 0)
      this.#options.onChange(`killed ${killed} processes of tasks that no agent could end`)
  }

  /** Kills everything at once. */
  kill(): void {
    for (const child of this.#children) child.kill()
    killProcessesIn(this.#options.workDirectory)
    this.#brokers?.kill()
  }
}

/** Takes the log of a node in pieces, and reports the message of each warning. */
function warningsIn(report: (message: string) => void): (text: string) => void {
  let rest = ''
  return (text) => {
    const lines = (rest + text).split('\n')
    rest = lines.pop() ?? ''
    for (const line of lines) {
      const [, message] = /^\{"level":40,.*"msg":("(?:[^"\\]|\\.)*")\}$/.exec(line) ?? []
      if (message !== undefined) report(JSON.parse(message))
    }
  }
}

function range(count: number): number[] {
  return Array.from({ length: count }, (_, index) => index)
}
