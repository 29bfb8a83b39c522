/**
 * The nodes of a cluster on this machine, in supervised processes. They stop in reverse order, so that
 * agents can still sign off at their master.
 *
 * A kill -9 of this process leaves nothing behind: the nodes notice that their channel is closed
 * and stop, agents end their tasks first, and the kernel kills the brokers.
 */

import { join } from 'node:path'
import { decode } from '../../../protocol/encoding/codec.ts'
import type { WorkEvent } from '../../../protocol/network/routes.ts'
import type { MasterAgents } from '../../../protocol/operator/index.ts'
import { withoutCredentials } from '../../adapters/nats/address.ts'
import { unlessFull } from '../../adapters/storage/full-disk.ts'
import { replaceFile } from '../../adapters/storage/whole-file.ts'
import { CommandError } from '../../base/command-error.ts'
import {
  type ClusterClient,
  type ConnectionOptions,
  connectCluster,
  transportOf,
} from '../../cluster/connection.ts'
import { nodesWith } from '../../cluster/nodes.ts'
import { agentStopMs } from '../files/programs.ts'
import { retryingTransport, retryTimeoutMs } from '../node/host.ts'
import { SupervisedChild } from '../processes/child.ts'
import { type NodeArguments, startCommandLine } from '../processes/command-lines.ts'
import type { Brokers } from './brokers.ts'
import { resolving } from './host-names.ts'
import { killTasksIn } from './leftovers.ts'
import { freePort } from './occupied.ts'
import { awaitAgents } from './ready.ts'
import { agentFlags, agentListenerAddress, agentNames, masterFlags, masterNames } from './shares.ts'
import type { Sizes } from './sizes.ts'
import type { UpFile } from './up-file.ts'

export interface ClusterOptions extends Sizes {
  readonly cluster: string
  /** Addresses, separated by commas. */
  readonly natsUrl: string
  readonly natsCredentials: string
  readonly tls?: Pick<ConnectionOptions, 'nats_ca' | 'nats_cert' | 'nats_key'>
  /** Undefined if they belong to somebody else. */
  readonly brokers: Pick<Brokers, 'pids'> | undefined
  /** Port for the web pages, or another if that is in use. 0: any. */
  readonly httpPort: number
  /** Further flags of each master, with their values. */
  readonly masterFlags?: ReadonlyArray<readonly [string, string]>
  /** Further flags of the gateway. */
  readonly gatewayFlags: ReadonlyArray<readonly [string, string]>
  /** With a scheduler of services and jobs. */
  readonly scheduler: boolean
  /** Whether a master, the gateway and the scheduler run in one process. */
  readonly sharesProcess: boolean
  readonly workDirectory: string
  readonly logLevel: string
  readonly onChange: (line: string) => void
  readonly onOutput?: (node: string, text: string) => void
}

interface NodeToStart {
  readonly name: string
  readonly module: string
  readonly flags?: ReadonlyArray<readonly [string, string]>
}

const schedulerNode: NodeToStart = {
  name: 'scheduler',
  module: 'scheduler',
  flags: [['--single-host', 'true']],
}
const fileIntervalMs = 250
const gatewayAttempts = 3
/** Not the default of proxies, so that users can start their own, or give a route that port. */
const proxyPorts = { http: 5080, tls: 5443 }
const proxyAttempts = 3
/** For nodes other than agents, which wait for the grace periods of their tasks. */
const stopMs = 15_000

export class LocalCluster {
  readonly #options: ClusterOptions
  /** With the names of their nodes. */
  readonly #children = new Map<SupervisedChild, readonly string[]>()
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
  }

  get natsUrl(): string {
    return this.#options.natsUrl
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
   * @throws CommandError START_FAILED
   */
  async start(): Promise<MasterAgents> {
    const { workDirectory, masters, agents, scheduler, sharesProcess, onChange } = this.#options
    for (const url of withoutCredentials(this.natsUrl).split(',')) onChange(`broker       ${url}`)
    process.env.MESETA_NATS_URL = this.natsUrl
    const ports = await Promise.all(range(agents).map(() => freePort(0)))
    const listeners = ports.map((port, index) => agentListenerAddress(index, port))
    const names = masterNames(masters)
    const flags = [...masterFlags(names), ...(this.#options.masterFlags ?? [])]
    const nodes = names.map((name) => ({ name, module: 'master', flags }))
    const client = await this.#connect()
    try {
      if (scheduler && this.#stopped === undefined) this.#startProxyOnDemand(client)
      const isShared = sharesProcess && (await this.#startShared(nodes[0]!, listeners))
      // Starts in parallel with the masters, which others wait for, so it adds no time.
      const gateway = isShared ? undefined : this.#startGateway(listeners)
      await Promise.all(nodes.slice(isShared ? 1 : 0).map((node) => this.#startChild(node)))
      await this.#startAgents(ports)
      const logs = join(workDirectory, 'logs')
      const listed = await awaitAgents(client, agents, logs, () => this.#stopped !== undefined)
      await gateway
      // Nobody waits for it: commands that need it do so themselves.
      if (scheduler && !isShared) void this.#startScheduler()
      this.#writeFile()
      this.#file = setInterval(() => this.#writeFile(), fileIntervalMs)
      return listed
    } finally {
      if (client !== this.#watcher) await client.close()
    }
  }

  /** False if one of them cannot start. Each is then tried by itself, so that the others can run. */
  async #startShared(master: NodeToStart, listeners: readonly string[]): Promise<boolean> {
    const listen = `127.0.0.1:${await freePort(this.#options.httpPort)}`
    const others = this.#options.scheduler ? [schedulerNode] : []
    try {
      await this.#startChild(master, gatewayNode(this.#options, listen, listeners), ...others)
    } catch {
      return false
    }
    this.#webAddress = `http://${listen}`
    return true
  }

  async #startAgents(ports: readonly number[]): Promise<void> {
    const { agents, resources, machine, workDirectory } = this.#options
    const names = agentNames(agents)
    this.#resolving = await resolving(names, workDirectory)
    await Promise.all(
      names.map((name, index) => {
        const flags = agentFlags(machine, index, agents, resources, ports[index] ?? 0)
        return this.#startChild({ name, module: 'agent', flags })
      }),
    )
  }

  /**
   * A cluster without web pages is still useful, so a failure to serve them is only reported.
   * @param listeners the addresses of agents
   */
  async #startGateway(listeners: readonly string[]): Promise<void> {
    const { httpPort, onChange } = this.#options
    for (let attempt = 1; ; attempt++) {
      const listen = `127.0.0.1:${await freePort(httpPort)}`
      try {
        // A port of an agent that was taken since must not prevent the web pages either.
        const agents = attempt < gatewayAttempts ? listeners : []
        await this.#startChild(gatewayNode(this.#options, listen, agents))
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
      await this.#startChild(schedulerNode)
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
        const flags = [
          ['--listen', listen],
          ['--tls-port', String(tlsPort)],
        ] as const
        await this.#startChild({ name: 'proxy', module: 'proxy', flags })
        return onChange(`routes       http://${listen}, https://127.0.0.1:${tlsPort}`)
      } catch (error) {
        // Another program may have taken the port since.
        if (attempt >= proxyAttempts)
          return onChange(`could not start the proxy: ${(error as Error).message}`)
      }
    }
  }

  /** Starts a process, which is named after the first of its nodes. */
  async #startChild(first: NodeToStart, ...others: readonly NodeToStart[]): Promise<void> {
    const { cluster, natsCredentials, logLevel, onChange, onOutput } = this.#options
    if (this.#stopped !== undefined)
      throw new CommandError('START_FAILED', 'stopped while starting')
    const { name, module } = first
    // Nothing else tells the user that the port of a route is taken.
    const ofProxy =
      module === 'proxy' ? warningsIn((line) => onChange(`warning: ${line}`)) : undefined
    const onText = onOutput ? (text: string) => onOutput(name, text) : ofProxy
    const logging = [`--log-level=${logLevel}`, '--log-format=json']
    // Every user can read command lines, so an address with a login is inherited instead.
    const natsUrl = this.natsUrl.includes('@') ? undefined : this.natsUrl
    const child = new SupervisedChild({
      name,
      command: () => [
        ...(module === 'agent' ? (this.#resolving ?? []) : []),
        ...startCommandLine(
          { cluster, natsUrl, credentials: natsCredentials, flags: logging },
          this.#argumentsOf(first),
          ...others.map((node) => this.#argumentsOf(node)),
        ),
      ],
      logPath: this.logPath(name),
      stopMs: module === 'agent' ? agentStopMs : stopMs,
      onChange,
      ...(onText && { onOutput: onText }),
    })
    const names = [first, ...others].map((node) => node.name)
    this.#children.set(child, names)
    try {
      await child.start()
    } catch (error) {
      this.#children.delete(child)
      throw new CommandError(
        'START_FAILED',
        (error as Error).message,
        `Its log: ${this.logPath(name)}`,
      )
    }
    for (const each of module === 'scheduler' ? [] : names)
      onChange(`${each.padEnd(12)} pid ${child.pid}`)
  }

  #argumentsOf({ name, module, flags = [] }: NodeToStart): NodeArguments {
    const { workDirectory, tls = {} } = this.#options
    // Switches take no value on a command line.
    const assigned = flags.map(([flag, value]) => (value === 'true' ? flag : `${flag}=${value}`))
    if (!['gateway', 'proxy'].includes(module))
      assigned.push(`--work-dir=${join(workDirectory, name)}`)
    // One resolver for all agents, so that a service has the same address on each.
    if (module === 'agent') assigned.push(`--names-dir=${join(workDirectory, 'names')}`)
    for (const [key, path] of Object.entries(tls))
      if (path !== '') assigned.push(`--${key.replace('_', '-')}=${path}`)
    return { module, name, flags: assigned }
  }

  /** A client of this cluster. Like a node, it waits for a broker that is not there yet. */
  #connect(): Promise<ClusterClient> {
    const { cluster, natsCredentials, tls, onChange } = this.#options
    const options = { nats_url: this.natsUrl, nats_credentials: natsCredentials, ...tls }
    const [once, forEver] = [0, retryTimeoutMs].map((ms) => transportOf(options, ms))
    const transport = retryingTransport(once!, forEver!, onChange)
    return connectCluster({ ...options, cluster, request_timeout_ms: 2000 }, transport)
  }

  /** Writes `up.json` if the processes have changed. Readers never see half a file. */
  #writeFile(): void {
    const pids: Record<string, number> = Object.fromEntries(this.#options.brokers?.pids ?? [])
    for (const [{ pid }, names] of this.#children)
      for (const name of names) if (pid !== undefined) pids[name] = pid
    const { cluster, workDirectory } = this.#options
    const content: UpFile = {
      pid: process.pid,
      nats: withoutCredentials(this.natsUrl),
      cluster,
      work_dir: workDirectory,
      pids,
    }
    const text = `${JSON.stringify(content, undefined, 2)}\n`
    if (text === this.#written) return
    unlessFull(() => {
      replaceFile(join(workDirectory, 'up.json'), text)
      this.#written = text
    })
  }

  /** Stops the agents, and then the other nodes. Nothing is left when this resolves. */
  stop(): Promise<void> {
    this.#stopped ??= this.#stop()
    return this.#stopped
  }

  async #stop(): Promise<void> {
    clearInterval(this.#file)
    await this.#watcher?.close()
    const isAgent = ({ name }: SupervisedChild) => name.startsWith('agent-')
    const children = [...this.#children.keys()]
    await Promise.all(children.filter(isAgent).map((child) => child.stop()))
    this.#reap()
    await Promise.all(children.filter((child) => !isAgent(child)).map((child) => child.stop()))
  }

  #reap(): void {
    const killed = killTasksIn(this.#options.workDirectory)
    if (killed > 0)
      this.#options.onChange(`killed ${killed} processes of tasks that no agent could end`)
  }

  /** Kills everything at once. */
  kill(): void {
    for (const child of this.#children.keys()) child.kill()
    killTasksIn(this.#options.workDirectory)
  }
}

function gatewayNode(
  { gatewayFlags }: ClusterOptions,
  listen: string,
  listeners: readonly string[],
): NodeToStart {
  const agents = listeners.map((listener) => ['--agents', listener] as const)
  return {
    name: 'gateway',
    module: 'gateway',
    flags: [['--listen', listen], ...agents, ...gatewayFlags],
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
