/**
 * A cluster for a benchmark: a broker, a master and any other nodes, each in its own process,
 * started by the command like a user would. All of them end with this process.
 */
import { type ChildProcess, spawn } from 'node:child_process'
import { mkdtempSync, readFileSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join } from 'node:path'
import { connect, credsAuthenticator, type NatsConnection } from 'nats'
import { subjects } from '../../protocol/subjects.ts'
import { type NatsServer, startNatsServer } from '../../src/adapters/nats/nats-server.ts'
import { freePort } from '../../src/cli/commands/up/occupied.ts'
import { makeSecurity } from '../../src/cli/commands/up/secure.ts'
import { installedFile } from '../../src/installed.ts'
import type { Turn } from './turn-probe.ts'

const command = installedFile('src/cli/main')
/** The module of simulated agents for `meseta start`. */
export const simulatedAgentsModule = installedFile('benchmarks/support/simulated-agents')

/** Arguments with which Node loads a probe into a process. */
const probes = {
  memory: ['--expose-gc', '--import', installedFile('benchmarks/support/memory-probe')],
  turns: ['--import', installedFile('benchmarks/support/turn-probe')],
}

const startTimeoutMs = 120_000
const stopTimeoutMs = 5000
/** How much of the end of a process' log is shown after a failure, in characters. */
const logKept = 4000

/** Resources used by a process since its start. */
export interface Usage {
  /** User and system time, ms. */
  readonly cpuMs: number
  /** Resident memory, bytes. */
  readonly rssBytes: number
}

/** Memory of a process after a garbage collection. */
export interface Memory {
  readonly rssBytes: number
  /** On JavaScript's heap. */
  readonly heapBytes: number
  /** In buffers outside the heap. */
  readonly externalBytes: number
}

export interface BenchNode {
  readonly pid: number
  readonly name: string
  usage(): Usage
  /** For a node started with the probe `memory`. */
  memory(): Promise<Memory>
  /** For a node started with the probe `turns`: the longest ones since the last call. */
  turns(): Promise<readonly Turn[]>
  stop(): Promise<void>
  /** Kills it with SIGKILL; resolves when it is gone. */
  kill(): Promise<void>
}

export interface StartOptions {
  /** Name of the node. Default: a unique one. */
  readonly name?: string
  /** For Node. */
  readonly execArgv?: readonly string[]
  /** The probe to load. */
  readonly probe?: keyof typeof probes
}

export interface BenchCluster {
  readonly url: string
  readonly cluster: string
  /** The benchmark's own connection. */
  readonly nats: NatsConnection
  readonly broker: BenchNode
  /** Starts `meseta start <module> <flags>`; resolves when it is up. */
  start(module: string, flags: readonly string[], options?: StartOptions): Promise<BenchNode>
  /** A new directory that is removed with the cluster. */
  directory(): string
  /** Stops all in reverse order of starting. */
  stop(): Promise<void>
}

/**
 * Starts a broker and connects to it. `secured`: with accounts and TLS. Nodes are then admins,
 * because simulated agents need more mailboxes than a real one, and the benchmark is an operator.
 */
export async function startBenchCluster(cluster = 'bench', secured = false): Promise<BenchCluster> {
  const directories: string[] = []
  const directory = () => {
    const path = mkdtempSync(join(tmpdir(), 'meseta-bench-'))
    directories.push(path)
    return path
  }
  const port = await freePort(0)
  const nodes = { cluster, directory: directory(), masters: ['master'], agents: [] }
  const security = secured ? makeSecurity(nodes, port) : undefined
  const server = await startNatsServer(security && { port, config: security.config })
  const credentials = security && readFileSync(join(security.credentials, 'operator.creds'))
  const nats = await connect({
    servers: server.url,
    noAsyncTraces: true,
    ...(credentials && {
      authenticator: credsAuthenticator(credentials),
      tls: { ca: credentials.toString().replace(/^.*?(?=-----BEGIN CERTIFICATE)/s, '') },
    }),
  })
  const login =
    security === undefined ? [] : ['--nats-credentials', join(security.credentials, 'admin.creds')]
  const running: BenchNode[] = []
  let started = 0
  return {
    url: server.url,
    cluster,
    nats,
    broker: brokerNode(server),
    directory,
    async start(module, flags, { name = `node-${started++}`, execArgv = [], probe } = {}) {
      const args = ['start', '--nats', server.url, '--cluster', cluster, '--name', name]
      args.push(...login, '--log-level', 'warn', module, ...flags)
      const probing = probe === undefined ? [] : probes[probe]
      const node = await startNode(name, args, [...probing, ...execArgv])
      running.push(node)
      return node
    },
    async stop() {
      await nats.close()
      for (const node of running.reverse()) await node.stop()
      await server.stop()
      for (const path of directories) rmSync(path, { recursive: true, force: true })
    },
  }
}

function brokerNode({ pid, stop, kill }: NatsServer): BenchNode {
  const none = () => Promise.reject(new Error('a broker has no probe'))
  const usage = () => usageOf(pid)
  return { pid, name: 'nats-server', stop, kill, memory: none, turns: none, usage }
}

async function startNode(
  name: string,
  args: readonly string[],
  execArgv: readonly string[],
): Promise<BenchNode> {
  // The channel reports when the node is up, and tells the node when this process is gone.
  const child = spawn(process.execPath, [...process.execArgv, ...execArgv, command, ...args], {
    stdio: ['ignore', 'pipe', 'pipe', 'ipc'],
  })
  const log = keepLog(child)
  await new Promise<void>((resolve, reject) => {
    const fail = (why: string) => reject(new Error(`meseta ${args.join(' ')} ${why}:\n${log()}`))
    const timer = setTimeout(() => {
      child.kill('SIGKILL')
      fail(`was not up after ${startTimeoutMs} ms`)
    }, startTimeoutMs)
    child.once('message', () => {
      clearTimeout(timer)
      resolve()
    })
    child.once('error', (error) => fail(error.message))
    child.once('exit', (code, signal) => {
      clearTimeout(timer)
      fail(`ended with ${code ?? signal}`)
    })
  })
  const pid = child.pid!
  let stopping = false
  const ask = <T>() =>
    new Promise<T>((resolve) => {
      child.once('message', (answer) => resolve(answer as T))
      child.send('ask')
    })
  const gone = new Promise<void>((resolve) => {
    child.once('exit', (code, signal) => {
      // Without one of the processes the figures would be meaningless.
      if (!stopping) {
        process.stderr.write(`meseta ${args.join(' ')} ended (${code ?? signal}):\n${log()}\n`)
        process.exit(1)
      }
      resolve()
    })
  })
  return {
    pid,
    name,
    usage: () => usageOf(pid),
    memory: () => ask<Memory>(),
    turns: () => ask<Turn[]>(),
    async kill() {
      stopping = true
      child.kill('SIGKILL')
      await gone
    },
    async stop() {
      stopping = true
      child.kill('SIGTERM')
      const timer = setTimeout(() => child.kill('SIGKILL'), stopTimeoutMs)
      await gone
      clearTimeout(timer)
    },
  }
}

function keepLog({ stdout, stderr }: ChildProcess): () => string {
  let text = ''
  for (const stream of [stdout, stderr]) {
    stream?.setEncoding('utf8').on('data', (chunk: string) => {
      text = (text + chunk).slice(-logKept)
    })
  }
  return () => text.trim()
}

/** CPU time of the benchmark's own process. */
export function ownUsage(): Pick<Usage, 'cpuMs'> {
  const { user, system } = process.cpuUsage()
  return { cpuMs: (user + system) / 1000 }
}

/**
 * Clock ticks of 10 ms and pages of 4 KiB, which Linux reports to programs. NaN on other systems.
 */
export function usageOf(pid: number): Usage {
  try {
    const text = readFileSync(`/proc/${pid}/stat`, 'latin1')
    // The program's name in parentheses may contain any character.
    const fields = text.slice(text.lastIndexOf(')') + 2).split(' ')
    const [utime, stime, rss] = [11, 12, 21].map((at) => Number(fields[at]))
    return { cpuMs: (utime! + stime!) * 10, rssBytes: rss! * 4096 }
  } catch {
    return { cpuMs: Number.NaN, rssBytes: Number.NaN }
  }
}

/**
 * Resolves when this many agents have been added since `begin`, according to the master's events,
 * with the time from the first to the last, ms.
 */
export async function agentsAdded(
  { nats, cluster }: BenchCluster,
  count: number,
  begin: () => Promise<unknown>,
): Promise<number> {
  let added = 0
  let firstMs = 0
  let settle = () => {}
  const all = new Promise<void>((resolve) => {
    settle = resolve
  })
  const needle = Buffer.from('AGENT_ADDED')
  const subscription = nats.subscribe(subjects(cluster).events('agent'), {
    callback: (_error, { data }) => {
      if (Buffer.from(data.buffer, data.byteOffset, data.length).includes(needle)) added++
      if (added === 1 && firstMs === 0) firstMs = performance.now()
      if (added >= count) settle()
    },
  })
  await nats.flush()
  await begin()
  await all
  const lastMs = performance.now()
  subscription.unsubscribe()
  return lastMs - firstMs
}
