/**
 * A cluster for a benchmark that needs more than `meseta bench` has: any nodes, probes in them, or
 * logins. Each node is a process, started by the command like a user would.
 */
import { readFileSync } from 'node:fs'
import { join } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { connect, credsAuthenticator, type NatsConnection } from 'nats'
import { receiveFlood } from '../../src/bench/bare-nats.ts'
import { localHost, simulatedAgentsModule } from '../../src/bench/hosts.ts'
import { type BenchProcess, Processes } from '../../src/bench/processes.ts'
import { countAgents } from '../../src/bench/testbed.ts'
import { freePort } from '../../src/host/up/occupied.ts'
import { makeSecurity } from '../../src/host/up/secure.ts'
import { installedFile } from '../../src/installed.ts'
import { inWindows } from './statistics.ts'
import type { Turn } from './turn-probe.ts'

export { simulatedAgentsModule }

/** Arguments with which Node loads a probe into a process. */
const probes = {
  memory: ['--expose-gc', '--import', installedFile('benchmarks/support/memory-probe')],
  turns: ['--import', installedFile('benchmarks/support/turn-probe')],
}

/** Memory of a process after a garbage collection. */
export interface Memory {
  readonly rssBytes: number
  /** On JavaScript's heap. */
  readonly heapBytes: number
  /** In buffers outside the heap. */
  readonly externalBytes: number
}

export interface BenchNode extends BenchProcess {
  /** For a node started with the probe `memory`. */
  memory(): Promise<Memory>
  /** For a node started with the probe `turns`: the longest ones since the last call. */
  turns(): Promise<readonly Turn[]>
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
  readonly broker: BenchProcess
  /** Starts `meseta start <module> <flags>`; resolves when it is up. */
  start(module: string, flags: readonly string[], options?: StartOptions): Promise<BenchNode>
  /** A new directory that is removed with the cluster. */
  directory(): string
  /** Payloads of `bytes` per second between two bare clients, in each of several windows. */
  rawThroughput(bytes: number, windows: Parameters<typeof inWindows>[0]): Promise<number[]>
  /** Stops all in reverse order of starting. */
  stop(): Promise<void>
}

export interface ClusterOptions {
  /** The broker's limit for a message, bytes. Default: NATS' own, 1 MB. */
  readonly maxPayload?: number
  /** Default: `bench`. */
  readonly cluster?: string
  /**
   * With accounts and TLS. Nodes are then admins, because simulated agents need more mailboxes than a
   * real one, and the benchmark is an operator.
   */
  readonly secured?: boolean
  /** The `dist/src/cli/main.js` of another release, which then runs all nodes and simulated agents. */
  readonly program?: string | undefined
}

/** Starts a broker and connects to it. */
export async function startBenchCluster(options: ClusterOptions = {}): Promise<BenchCluster> {
  const { cluster = 'bench', secured = false, program, maxPayload } = options
  const processes = new Processes()
  processes.failed.catch(({ message }: Error) => {
    process.stderr.write(`${message}\n`)
    process.exit(1)
  })
  const directory = () => processes.directory()
  const port = await freePort(0)
  const nodes = { cluster, directory: directory(), masters: ['master'], agents: [] }
  const security = secured ? makeSecurity(nodes, port) : undefined
  const server = await processes.broker({
    ...(security && { port, config: security.config }),
    ...(maxPayload && { maxPayload }),
  })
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
  const { url } = server
  let started = 0
  return {
    url,
    cluster,
    nats,
    broker: server,
    directory,
    async start(module, flags, { name = `node-${started++}`, execArgv = [], probe } = {}) {
      const own = probe === 'turns' ? 'benchmarks/support/unbundled-main' : 'src/cli/main'
      const command = program ?? installedFile(own)
      const hosted =
        program !== undefined && module === simulatedAgentsModule
          ? join(program, '../../../actors/simulated-agents/index.js')
          : module
      const args = [...(probe === undefined ? [] : probes[probe]), ...execArgv, command, 'start']
      args.push('--cluster', cluster, '--name', name, ...login, '--log-level', 'warn')
      const { child, ...node } = await processes.start(name, [...args, hosted, ...flags], url)
      const ask = <T>() =>
        new Promise<T>((resolve) => {
          child.once('message', (answer) => resolve(answer as T))
          child.send('ask')
        })
      return { ...node, memory: () => ask<Memory>(), turns: () => ask<Turn[]>() }
    },
    async rawThroughput(bytes, windows) {
      const received = await receiveFlood(nats)
      const host = localHost(processes, { url })
      await host.start({ part: 'publisher', bytes })
      const rates = await inWindows(windows, received.count)
      await host.clear()
      received.stop()
      return rates
    },
    async stop() {
      await nats.close()
      await processes.close('stop')
    },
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
  const { seen, stop } = await countAgents(nats, cluster)
  await begin()
  while (seen.added < count) await sleep(2)
  stop()
  return seen.lastMs - seen.firstMs
}
