/**
 * A real cluster for tests: brokers, masters and agents as separate processes, started by the
 * command as an operator would. Each may be killed and started again on its work directory.
 *
 * The compiled command is used if it is newer than the sources (`npm test` sees to that), else the
 * sources run under tsx. `MESETA_BIN` names another one. Nothing outlives the test file: members
 * notice the end of their channel, and any process that still works in the cluster's directory at
 * the end is killed and reported as a failure.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { closeSync, mkdirSync, openSync, readdirSync, readFileSync, statSync } from 'node:fs'
import { join, resolve } from 'node:path'
import type { NodeInfo } from '../../protocol/node.ts'
import { GetAgents, GetHealth } from '../../protocol/operator/index.ts'
import { type ClusterClient, connectCluster } from '../../src/cluster/connection.ts'
import { killProcessesIn, processesIn } from '../../src/host/up/leftovers.ts'
import { freePort } from '../../src/host/up/occupied.ts'
import { makeSecurity } from '../../src/host/up/secure.ts'
import { type NatsCluster, startNatsCluster } from './nats-cluster.ts'
import './own-state.ts'
import type { Suite } from './suite.ts'
import { temporaryDirectory } from './temp.ts'
import { until } from './wait.ts'

/** Options of a module by flag, without the dashes: `{ 'agent-ping-timeout-ms': 500 }`. */
type Flags = Readonly<Record<string, string | number | boolean>>

export interface ClusterOptions {
  /** Default 1, called `master`; several are called `master-1`, `master-2`, ... */
  readonly masters?: number
  /** Default 1, called `nats-server`; several are called `nats-server-1`, ... */
  readonly brokers?: number
  /** Where the brokers listen. Default: 127.0.0.1. */
  readonly brokerHost?: string
  /**
   * Command that wraps the program and arguments of a member, to run it somewhere else. Default:
   * none.
   */
  readonly launcher?: (name: string) => readonly string[]
  /** With TLS and logins. Default: only if MESETA_TEST_SECURED is set. */
  readonly secured?: boolean
  /** For all members. Default `info`. */
  readonly logLevel?: string
  /** Arguments of Node that run the members' command. Default: `mesetaCommand()`. */
  readonly program?: readonly string[]
  /** Default 1. They are called `agent-1`, `agent-2`, ... */
  readonly agents?: number
  /** For each agent. Default `cpus:4;mem:4096;disk:4096;ports:[31000-31999]`. */
  readonly resources?: string
  /** In addition to `testMasterFlags` and `testAgentFlags`. */
  readonly masterFlags?: Flags
  readonly agentFlags?: Flags
}

/**
 * Time-outs and back-offs short enough for a test, but long enough that a leader does not lose its
 * lease on a busy machine. Tests that kill the leader wait for the end of the lease, and set a
 * short one.
 */
const testMasterFlags: Flags = {
  'lease-ms': 10_000,
  'allocation-interval-ms': 50,
  'agent-reregister-timeout-ms': 60_000,
  // A scheduler that misses three heartbeats subscribes again, and its offers are void.
  'heartbeat-interval-ms': 3000,
}
const testAgentFlags: Flags = {
  'registration-backoff-ms': 50,
  'update-retry-min-ms': 500,
  'update-retry-max-ms': 2000,
  'executor-shutdown-grace-ms': 1000,
  'executor-reregistration-timeout-ms': 1000,
  'kill-tasks-on-stop': true,
}

export interface TestCluster {
  /** Addresses of all brokers. */
  readonly servers: readonly string[]
  /** The same, separated by commas. */
  readonly natsUrl: string
  /** Logins for frameworks, as options of `connectScheduler`: those of an operator if needed. */
  readonly login: { readonly credentialsFile?: string }
  /** Work directories and logs of all members are below it. */
  readonly directory: string
  /** A client for operator calls, open until the cluster stops. */
  readonly client: ClusterClient
  /** Names of all members, brokers first, then masters. */
  readonly names: readonly string[]
  readonly masters: readonly string[]
  /** Process id of `master`, `agent-1`, ..., or `nats-server`. */
  pid(name: string): number
  /** Resolves with the way in which a member ended: `exit 1`, `SIGKILL`. */
  ended(name: string): Promise<string>
  /** Kills a member with SIGKILL; resolves when it is gone. */
  kill(name: string): Promise<void>
  /** Restarts a killed member; resolves when it is up. */
  start(name: string): Promise<void>
  /** Stops all masters and agents like an operator, and starts them with another program on the same data. */
  replaceAll(program: readonly string[]): Promise<void>
  /** Resolves when this many agents are registered and active. */
  agentsActive(count: number): Promise<void>
  /** Resolves when the log replicas of all masters vote, so that one of them may be lost. */
  replicasVoting(): Promise<void>
  /** The output of a member so far, over all its lives. */
  log(name: string): string
  /** Lines with errors in all logs, except those that match. For a final check in a test. */
  errors(): string[]
  /** The ends of all logs, printed when a test fails. */
  tails(): string
  /** Stops everything. Fails if a member does not stop in order or a task is left. Idempotent. */
  stop(): Promise<void>
}

interface Member {
  readonly name: string
  /** Program and arguments. */
  readonly command: (program: readonly string[]) => readonly string[]
  program: readonly string[]
  process: ChildProcess | undefined
  exited: Promise<string>
}

const root = resolve(import.meta.dirname, '..', '..')
/**
 * With this setting clusters have TLS and least permissions, and a violation of these fails the
 * test.
 */
const allSecured = process.env.MESETA_TEST_SECURED !== undefined
/** Limits for hanging starts, since one takes seconds on a slow and busy machine. */
const readyMs = 60_000
const stopMs = 30_000
const requestMs = 10_000
const tailKept = 3000

/** Starts a cluster. Resolves when its agents are registered. */
export async function startCluster(options: ClusterOptions = {}): Promise<TestCluster> {
  const cluster = new Processes(options)
  try {
    await cluster.open()
  } catch (error) {
    const tails = cluster.tails()
    await cluster.stop().catch(() => {})
    throw new Error(`the cluster did not start: ${String(error)}\n${tails}`, { cause: error })
  }
  return cluster
}

/** Starts a cluster before the suite's tests and stops it after them, as `natsServerFor` does. */
export function clusterFor(test: Suite, options: ClusterOptions = {}): () => TestCluster {
  let cluster: TestCluster | undefined
  test.before(async () => {
    cluster = await startCluster(options)
  })
  test.after(() => cluster?.stop())
  return () => {
    if (!cluster) throw new Error('the cluster runs only during the tests of the suite')
    return cluster
  }
}

class Processes implements TestCluster {
  readonly directory = temporaryDirectory('cluster')
  readonly #members = new Map<string, Member>()
  readonly #options: ClusterOptions
  #brokers: NatsCluster | undefined
  #security: (ReturnType<typeof makeSecurity> & { readonly port: number }) | undefined
  #client: ClusterClient | undefined
  #stopped: Promise<void> | undefined

  constructor(options: ClusterOptions) {
    this.#options = options
    process.on('exit', this.#endByForce)
  }

  async open(): Promise<void> {
    const { agents = 1, brokers = 1, brokerHost: host, secured = allSecured } = this.#options
    if (secured) await this.#secure(agents)
    this.#brokers = await startNatsCluster({
      count: brokers,
      ...(host !== undefined && { host }),
      ...(this.#security !== undefined && this.#security),
    })
    for (const name of this.masters) {
      const replicas = this.masters.join(',')
      const flags = { ...testMasterFlags, replicas, authenticate: secured }
      this.#add(name, 'master', { ...flags, ...this.#options.masterFlags })
    }
    const resources = this.#options.resources ?? 'cpus:4;mem:4096;disk:4096;ports:[31000-31999]'
    for (let index = 1; index <= agents; index++) {
      const hostname = `agent-${index}`
      // An earlier release lacks this option.
      const stopsSoon = this.#options.program === undefined && { 'stop-grace-max-ms': 1000 }
      const own = { resources, hostname, ...stopsSoon }
      this.#add(hostname, 'agent', { ...testAgentFlags, ...own, ...this.#options.agentFlags })
    }
    await Promise.all([...this.#members.values()].map((member) => this.#spawn(member)))
    this.#client = await connectCluster({
      nats_url: this.natsUrl,
      nats_credentials: this.#security?.credentials ?? '',
      cluster: 'meseta',
      request_timeout_ms: requestMs,
    })
    await Promise.all([this.agentsActive(agents), this.replicasVoting()])
    await this.#agentsAnswering()
  }

  /** An agent begins to listen to operators when it learns that it is registered. */
  async #agentsAnswering(): Promise<void> {
    const { get_agents } = await this.client.master(GetAgents)
    const ids = get_agents.agents.map(({ agent_info }) => agent_info.id?.value ?? '')
    const answers = (id: string) =>
      this.client.agent(id, GetHealth).then(
        () => true,
        () => false,
      )
    const all = async () => (await Promise.all(ids.map(answers))).every(Boolean)
    await until(all, { what: 'all agents to answer', timeoutMs: readyMs, intervalMs: 50 })
  }

  async #secure(agents: number): Promise<void> {
    const port = await freePort(0)
    const names = Array.from({ length: agents }, (_, index) => `agent-${index + 1}`)
    const nodes = { masters: this.masters, agents: names }
    const security = makeSecurity({ cluster: 'meseta', directory: this.directory, ...nodes }, port)
    this.#security = { port, ...security }
  }

  get servers(): readonly string[] {
    if (!this.#brokers) throw new Error('the brokers have not been started')
    return this.#brokers.urls
  }

  get natsUrl(): string {
    return this.servers.join(',')
  }

  get login(): { readonly credentialsFile?: string } {
    if (this.#security === undefined) return {}
    return { credentialsFile: join(this.#security.credentials, 'operator.creds') }
  }

  get client(): ClusterClient {
    if (!this.#client) throw new Error('the cluster has not been started')
    return this.#client
  }

  get masters(): readonly string[] {
    return numbered('master', this.#options.masters ?? 1)
  }

  get names(): readonly string[] {
    return [...this.#brokerNames, ...this.#members.keys()]
  }

  get #brokerNames(): readonly string[] {
    return numbered('nats-server', this.servers.length)
  }

  /** The broker with this name and its index; undefined for other members. */
  #broker(name: string) {
    const index = this.#brokerNames.indexOf(name)
    const server = this.#brokers?.servers[index]
    return server && { index, server }
  }

  pid(name: string): number {
    const pid = this.#broker(name)?.server.pid ?? this.#member(name).process?.pid
    if (pid === undefined) throw new Error(`${name} does not run`)
    return pid
  }

  async ended(name: string): Promise<string> {
    const broker = this.#broker(name)
    if (broker === undefined) return this.#member(name).exited
    await broker.server.exited
    return 'exit'
  }

  async kill(name: string): Promise<void> {
    const broker = this.#broker(name)
    if (broker !== undefined) return broker.server.kill()
    const member = this.#member(name)
    member.process?.kill('SIGKILL')
    await member.exited
  }

  async start(name: string): Promise<void> {
    const broker = this.#broker(name)
    if (broker !== undefined) await this.#brokers?.restart(broker.index)
    else await this.#spawn(this.#member(name))
  }

  async replaceAll(program: readonly string[]): Promise<void> {
    const members = [...this.#members.values()]
    for (const member of members.toReversed()) {
      const how = await stopInOrder(member)
      if (how !== undefined) throw new Error(`${member.name} ended by ${how}`)
      member.program = program
    }
    await Promise.all(members.map((member) => this.#spawn(member)))
  }

  async agentsActive(count: number): Promise<void> {
    await until(
      async () => {
        const { get_agents } = await this.client.master(GetAgents)
        return get_agents.agents.filter(({ active }) => active).length === count
      },
      { what: `${count} active agents`, timeoutMs: readyMs, intervalMs: 50 },
    )
  }

  async replicasVoting(): Promise<void> {
    const { subjects } = this.client
    const votes = async (node: string) => {
      const answer = await this.client.request(subjects.nodeActors(node), {}, 500)
      const log = (answer as NodeInfo).actors.find(({ id }) => id === 'log')
      return log?.state === 'voting'
    }
    const all = async () => (await Promise.all(this.masters.map(votes))).every(Boolean)
    await until(all, { what: 'all replicas to vote', timeoutMs: readyMs, intervalMs: 50 })
  }

  log(name: string): string {
    return readFileSync(join(this.directory, `${name}.log`), 'utf8')
  }

  errors(): string[] {
    return [...this.#members.keys()].flatMap((name) =>
      this.log(name)
        .split('\n')
        .filter((line) => line !== '' && (!line.startsWith('{') || levelOf(line) >= errorLevel))
        .map((line) => `${name}: ${line}`),
    )
  }

  tails(): string {
    const tail = (name: string) => `--- ${name}\n${this.log(name).slice(-tailKept)}`
    return [...this.#members.keys()].map(tail).join('\n')
  }

  stop(): Promise<void> {
    this.#stopped ??= this.#stop()
    return this.#stopped
  }

  async #stop(): Promise<void> {
    const faults: string[] = []
    // Agents stop before their master, so that they can sign off.
    for (const member of [...this.#members.values()].reverse()) {
      const how = await stopInOrder(member)
      if (how !== undefined) faults.push(`${member.name} ended by ${how}`)
    }
    await this.#client?.close().catch(() => {})
    await this.#brokers?.stop()
    for (const { exited } of this.#brokers?.servers ?? [])
      faults.push(...((await exited).match(/.*Violation.*/g) ?? []))
    const left = processesIn(this.directory)
    if (left.length > 0) faults.push(`processes left in the sandboxes: ${left.join(', ')}`)
    this.#endByForce()
    process.off('exit', this.#endByForce)
    if (faults.length > 0) throw new Error(`${faults.join('; ')}\n${this.tails()}`)
  }

  readonly #endByForce = () => {
    for (const { process: child } of this.#members.values()) child?.kill('SIGKILL')
    killProcessesIn(this.directory)
  }

  #add(name: string, module: string, flags: Flags): void {
    const workDirectory = join(this.directory, name)
    mkdirSync(workDirectory)
    const all: Flags = { 'work-dir': workDirectory, ...flags }
    const options = Object.entries(all)
      .filter(([, value]) => value !== false)
      .map(([flag, value]) => (value === true ? `--${flag}` : `--${flag}=${value}`))
    const { launcher, logLevel = 'info', program = mesetaCommand() } = this.#options
    const login = this.#security ? ['--nats-credentials', this.#security.credentials] : []
    const node = ['--nats', this.natsUrl, '--name', name, ...login]
    const log = ['--log-format', 'json', '--log-level', logLevel]
    const command = (meseta: readonly string[]) => [
      ...[...(launcher?.(name) ?? []), process.execPath, ...meseta],
      ...['start', ...node, ...log, module, ...options],
    ]
    const exited = Promise.resolve('')
    this.#members.set(name, { name, command, program, process: undefined, exited })
  }

  #member(name: string): Member {
    const member = this.#members.get(name)
    if (!member) throw new Error(`the cluster has no ${name}`)
    return member
  }

  /** Resolves when the node reports that it is up. */
  async #spawn(member: Member): Promise<void> {
    const log = openSync(join(this.directory, `${member.name}.log`), 'a')
    const [program = '', ...args] = member.command(member.program)
    const child = spawn(program, args, {
      cwd: root,
      env: userEnvironment(),
      stdio: ['ignore', log, log, 'ipc'],
    })
    closeSync(log)
    member.process = child
    member.exited = new Promise((resolve) => {
      child.once('exit', (code, signal) => {
        member.process = undefined
        resolve(signal ?? `exit ${code}`)
      })
    })
    const ready = new Promise<string>((resolve) => child.once('message', () => resolve('ready')))
    const late = AbortSignal.timeout(readyMs)
    const timeout = new Promise<string>((resolve) =>
      late.addEventListener('abort', () => resolve(`nothing for ${readyMs} ms`)),
    )
    const what = await Promise.race([ready, member.exited, timeout])
    if (what !== 'ready') throw new Error(`${member.name} did not come up: ${what}`)
  }
}

/** `name`, or `name-1`, `name-2`, ... for several. */
function numbered(name: string, count: number): string[] {
  if (count === 1) return [name]
  return Array.from({ length: count }, (_, index) => `${name}-${index + 1}`)
}

/** Asks a member to stop. Returns how it ended if that was not in order. */
async function stopInOrder(member: Member): Promise<string | undefined> {
  const child = member.process
  if (child === undefined) return undefined
  child.kill('SIGTERM')
  const timer = setTimeout(() => child.kill('SIGKILL'), stopMs)
  const how = await member.exited
  clearTimeout(timer)
  return how === 'exit 0' ? undefined : how
}

/** Arguments of Node that run the command. */
export function mesetaCommand(): readonly string[] {
  const { MESETA_BIN } = process.env
  if (MESETA_BIN !== undefined) return [MESETA_BIN]
  ownCommand ??= builtOrSource()
  return ownCommand
}

/** Found once, because that looks at every source file. */
let ownCommand: readonly string[] | undefined

function builtOrSource(): readonly string[] {
  const built = statSync(join(root, 'dist', '.built'), { throwIfNoEntry: false })?.mtimeMs ?? 0
  const sources = ['src', 'actors', 'protocol'].flatMap((folder) =>
    readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' }).map((path) =>
      join(root, folder, path),
    ),
  )
  const fresh = sources.every((path) => statSync(path).mtimeMs < built)
  return fresh
    ? [join(root, 'dist', 'src', 'cli', 'main.js')]
    : ['--import', 'tsx', join(root, 'src', 'cli', 'main.ts')]
}

/** The environment of this process without variables that affect the command or the test runner. */
export function userEnvironment(): NodeJS.ProcessEnv {
  const own = ['MESETA_', 'NODE_', 'UVU_']
  const others = Object.entries(process.env).filter(
    ([name]) => !own.some((prefix) => name.startsWith(prefix)),
  )
  // As root, agents would load rules into this machine's firewall. Test hosts have their own.
  return { ...Object.fromEntries(others), MESETA_AGENT_NAMES: 'false' }
}

/** Log levels of pino. */
const errorLevel = 50

function levelOf(line: string): number {
  return (JSON.parse(line) as { level: number }).level
}
