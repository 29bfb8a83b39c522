/** Where a benchmark runs: its own broker, and the hosts of its parts. The load comes from this process. */
import { randomBytes } from 'node:crypto'
import { setTimeout as sleep } from 'node:timers/promises'
import { defaultCluster, subjects } from '../../protocol/subjects.ts'
import { connectBare, type NatsConnection } from './bare-nats.ts'
import { BenchError } from './failure.ts'
import { type BenchHost, localHost, type Profile } from './hosts.ts'
import type { Environment } from './machine.ts'
import { Processes } from './processes.ts'

export interface Testbed {
  readonly url: string
  readonly nats: NatsConnection
  /** `master` also has the other end of a measurement between two processes. */
  readonly hosts: Readonly<Record<'broker' | 'master' | 'agents' | 'here', BenchHost>>
  /** Aborted when the benchmark ends. Its reason is the failure, if there is one. */
  readonly signal: AbortSignal
  fail(error: unknown): void
  /** Says what the benchmark does, as in `registering agents`, `400 of 1,000`. */
  progress(step: string, detail?: string): void
}

export interface TestbedOptions {
  /** Ends the benchmark early, with its reason. */
  readonly signal?: AbortSignal
  readonly progress?: Testbed['progress']
  readonly profile?: Profile | undefined
  /** For a broker without a login, on this port of loopback. 0: any. */
  readonly openPort?: number
}

/** A credential for one run. */
export function newToken(): string {
  return randomBytes(24).toString('hex')
}

/** The line of a broker's configuration that admits only clients with this token. */
export function requireToken(token: string): string {
  return `authorization { token: "${token}", timeout: 60 }`
}

/** Runs a benchmark with all parts on this host. Nothing remains of them when it settles. */
export async function onThisHost<T>(
  options: TestbedOptions,
  run: (testbed: Testbed) => Promise<T>,
): Promise<T> {
  const { openPort, profile } = options
  const processes = new Processes()
  try {
    const token = newToken()
    const broker = await processes.broker(
      openPort === undefined ? { config: requireToken(token) } : { port: openPort || -1 },
    )
    const url = openPort === undefined ? broker.url.replace('//', `//${token}@`) : broker.url
    const here = localHost(processes, { url, broker, profile })
    const hosts = { broker: here, master: here, agents: here, here }
    return await runOn({ url, nats: await connectBare(url), hosts }, processes, options, run)
  } finally {
    await processes.close()
  }
}

/** Runs a benchmark until it ends, is aborted, or loses a process or the broker. Closes `nats`. */
export async function runOn<T>(
  place: Pick<Testbed, 'url' | 'nats' | 'hosts'>,
  processes: Processes,
  { signal: given, progress = () => {} }: TestbedOptions,
  run: (testbed: Testbed) => Promise<T>,
): Promise<T> {
  const controller = new AbortController()
  const { signal } = controller
  const fail = (error: unknown) => controller.abort(error)
  const aborted = new Promise<never>((_, reject) =>
    signal.addEventListener('abort', () => reject(signal.reason)),
  )
  aborted.catch(() => {})
  given?.addEventListener('abort', () => fail(given.reason))
  processes.failed.catch(fail)
  void place.nats.closed().then((error) => {
    const why = error ? `: ${error.message}` : ''
    fail(new BenchError(`the connection to the benchmark's broker ended${why}`))
  })
  try {
    given?.throwIfAborted()
    return await Promise.race([run({ ...place, signal, fail, progress }), aborted])
  } finally {
    controller.abort()
    await place.nats.close()
  }
}

/** Of the master's host. Call it before the parts start, because they raise the load. */
export async function environmentOf({ hosts, nats }: Testbed): Promise<Environment> {
  const broker = nats.info?.version ?? 'unknown'
  return { ...(await hosts.master.describe()), broker, date: new Date().toISOString() }
}

/** How long a benchmark may make no progress. */
const stallMs = 120_000

export function figure(value: number): string {
  return Math.round(value).toLocaleString('en')
}

/** Waits until a count has reached its target, and reports it. @throws BenchError if it stalls */
export async function reach(
  { signal, progress }: Testbed,
  step: string,
  count: () => number,
  target: number,
): Promise<void> {
  let last = count()
  let sinceMs = performance.now()
  while (count() < target) {
    const detail = `${figure(count())} of ${figure(target)}`
    progress(step, target > 1 ? detail : '')
    if (count() > last) [last, sinceMs] = [count(), performance.now()]
    else if (performance.now() - sinceMs > stallMs)
      throw new BenchError(
        `no progress for ${stallMs / 1000} s while ${step}: ${detail}`,
        'Try a smaller size, or a machine with more free memory and processors.',
      )
    await sleep(10, undefined, { signal })
  }
}

/** Counts the agents that the master announces from now on, with an event of this type. */
export async function countAgents(
  nats: NatsConnection,
  cluster = defaultCluster,
  type: 'AGENT_ADDED' | 'AGENT_UNREACHABLE' = 'AGENT_ADDED',
) {
  const seen = { added: 0, firstMs: 0, lastMs: 0 }
  const needle = Buffer.from(type)
  const subscription = nats.subscribe(subjects(cluster).events('agent'), {
    callback(_error, { data }) {
      if (!Buffer.from(data.buffer, data.byteOffset, data.length).includes(needle)) return
      seen.lastMs = performance.now()
      if (seen.added++ === 0) seen.firstMs = seen.lastMs
    },
  })
  await nats.flush()
  return { seen, stop: () => subscription.unsubscribe() }
}

/** Number of agents that one process simulates. */
export const agentsPerProcess = 5000

export interface SimulatedCluster {
  readonly agents: number
  /** The sizes that the agents take in turn. By default they are all alike. */
  readonly agentCpus?: readonly number[]
  /** Default: the master's own default. */
  readonly intervalMs?: number
  readonly exclusiveOffers?: boolean | undefined
  /** How long a task runs; -1: until it is killed. */
  readonly taskMs: number
  /** Where a gateway listens on loopback of this host, if there is one. */
  readonly httpPort: number | undefined
}

export interface Registration {
  /** From the first agent to the last. */
  readonly seconds: number
  readonly master_bytes: number
  /** Growth of the master's resident memory, including garbage. */
  readonly master_bytes_per_agent: number
}

/** Starts a master and simulated agents. Resolves when all have registered. */
export async function startCluster(
  testbed: Testbed,
  { agents, agentCpus, intervalMs, exclusiveOffers, taskMs, httpPort }: SimulatedCluster,
): Promise<Registration> {
  const { hosts, nats, progress } = testbed
  const masterBytes = async () =>
    (await hosts.master.usage()).find(({ part }) => part === 'master')?.rssBytes ?? Number.NaN
  progress('starting the master')
  await hosts.master.start({ part: 'master', intervalMs, exclusiveOffers })
  const before = await masterBytes()
  const { seen, stop } = await countAgents(nats)
  const starts: Array<Promise<void>> = []
  for (let left = agents; left > 0; left -= agentsPerProcess)
    starts.push(
      hosts.agents.start({
        part: 'agents',
        count: Math.min(left, agentsPerProcess),
        taskMs,
        agentCpus,
      }),
    )
  if (httpPort !== undefined) starts.push(hosts.here.start({ part: 'gateway', port: httpPort }))
  await Promise.all([...starts, reach(testbed, 'registering agents', () => seen.added, agents)])
  stop()
  const bytes = await masterBytes()
  return {
    seconds: (seen.lastMs - seen.firstMs) / 1000,
    master_bytes: bytes,
    master_bytes_per_agent: (bytes - before) / agents,
  }
}

/** Ends all processes but the broker. */
export async function clear({ hosts }: Testbed): Promise<void> {
  await Promise.all([...new Set(Object.values(hosts))].map((host) => host.clear()))
}
