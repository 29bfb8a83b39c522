/**
 * What large clusters cost with services, names and preemption: memory, traffic to each agent, and the time of a
 * failover. Three masters, the scheduler and the broker are real. Agents are simulated, and run one instance each
 * on average, of up to 1,000 services.
 *
 * node build/benchmarks/sizes.js [--quick] [--json] [--agents N] [--part start] [--repeats N] [--profile DIR]
 *
 * With BASELINE, the `dist/src/cli/main.js` of another release, that release takes turns with this one. The
 * part `start` ends once all instances run and the scheduler has read the agents again.
 *
 * A real agent is a node with its own connection, heartbeats and search for the leader. So are up to 1,000
 * simulated ones. More would overload this machine, so they share a few nodes. While the idle cluster is
 * measured, this program then exchanges the heartbeats of as many hosts with the master.
 *
 * Simulated agents do not follow the names, because thousands of copies of the table would only measure this
 * machine. This program subscribes once, and counts what each of them would get.
 */
import { readFileSync } from 'node:fs'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import Table from 'cli-table3'
import { decode, encode } from '../protocol/encoding/codec.ts'
import { GetNames } from '../protocol/network/names.ts'
import { subjects } from '../protocol/subjects.ts'
import { GetQueue, GetService, ScaleService } from '../protocol/work/index.ts'
import type { ClusterClient } from '../src/cluster/connection.ts'
import { callScheduler } from '../src/submit/client.ts'
import { baselineCells, baselineHead, besideBaseline } from './support/baseline.ts'
import {
  agentsAdded,
  type BenchCluster,
  type BenchNode,
  simulatedAgentsModule,
  startBenchCluster,
} from './support/bench-cluster.ts'
import { heartbeatMs, startHeartbeats } from './support/heartbeats.ts'
import { Masters } from './support/masters.ts'
import { applyWork, schedulerClient, untilRunning } from './support/work.ts'

const { values: flags } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
    agents: { type: 'string' },
    part: { type: 'string' },
    repeats: { type: 'string', default: '1' },
    /** Where the scheduler writes a CPU profile at its end. */
    profile: { type: 'string' },
  },
})
const { quick } = flags
if (flags.part !== undefined && flags.part !== 'start') throw new Error('--part must be start')
const sizes = flags.agents ? [Number(flags.agents)] : quick ? [100] : [1000, 10_000, 50_000]
/** One round of pings. */
const idleMs = quick ? 1000 : 15_000
const ownNodesMax = 1000
const agentsPerProcess = 10_000
const pollMs = 500

/** The payload bytes of the events about names while `run` runs. */
async function namesEventBytes(
  { nats, cluster }: BenchCluster,
  run: () => Promise<unknown>,
): Promise<number> {
  let bytes = 0
  const subscription = nats.subscribe(subjects(cluster).namesEvent, {
    callback(_error, { data }) {
      bytes += data.length
    },
  })
  await nats.flush()
  await run()
  subscription.unsubscribe()
  return bytes
}

/** What the processes have read so far, which for simulated agents comes from the broker. */
function bytesRead(nodes: readonly BenchNode[]): number {
  const read = ({ pid }: BenchNode) =>
    /rchar: (\d+)/.exec(readFileSync(`/proc/${pid}/io`, 'latin1'))
  return nodes.reduce((sum, node) => sum + Number(read(node)?.[1]), 0)
}

async function secondsOf(run: () => Promise<unknown>): Promise<number> {
  const begin = performance.now()
  await run()
  return (performance.now() - begin) / 1000
}

/** What an agent reads when it starts. */
async function namesTableBytes({ nats, cluster }: BenchCluster): Promise<number> {
  let bytes = 0
  let page_token: string | undefined
  do {
    const call = encode({ type: GetNames.name, page_size: 5000, page_token })
    const { data } = await nats.request(subjects(cluster).workNames, call, { timeout: 60_000 })
    const page = decode(data)
    if (!page.ok) throw new Error(page.error)
    bytes += data.length
    page_token = (page.value.value as { next_page_token?: string }).next_page_token
  } while (page_token !== undefined)
  return bytes
}

/** The most memory that a process has had so far. */
function peakMiB({ pid }: BenchNode): number {
  return Number(/^VmHWM:\s*(\d+)/m.exec(readFileSync(`/proc/${pid}/status`, 'latin1'))?.[1]) / 1024
}

/** The titles of the figures, and their decimals. */
const rows = {
  services: ['services', 0],
  runningSeconds: ['all instances run after, s', 1],
  schedulerCpuSeconds: ['CPU time of the scheduler until then, s', 1],
  instanceSeconds: ['one more runs after, s', 1],
  masterMiB: ['leading master, resident MiB', 0],
  schedulerMiB: ['scheduler, resident MiB', 0],
  schedulerPeakMiB: ['scheduler, peak MiB', 0],
  brokerMiB: ['broker, resident MiB', 0],
  idleCpuPercent: ['CPU of the idle master, %', 1],
  brokerIdleCpuPercent: ['CPU of the idle broker, %', 1],
  beatsPerSecond: ['added heartbeats from the master, 1/s', 0],
  idleBytesPerSecond: ['to an idle agent, bytes/s', 0],
  changeBytes: ['to each agent for a new instance, bytes', 0],
  tableKiB: ['to an agent that starts, KiB of names', 0],
  electedSeconds: ['kill -9 to a new leader, s', 1],
  returnedSeconds: ['kill -9 to all agents back, s', 1],
  workingSeconds: ['kill -9 to a new instance, s', 1],
  elections: ['elections for it', 0],
} as const

type Figures = { readonly [Name in keyof typeof rows]?: number }

interface Cluster {
  readonly bench: BenchCluster
  readonly masters: Masters
  readonly scheduler: BenchNode
  readonly client: ClusterClient
  readonly agents: number
  /** The processes of the simulated agents. */
  readonly nodes: readonly BenchNode[]
}

async function measure(agents: number, program: string | undefined): Promise<Figures> {
  const bench = await startBenchCluster({ program })
  const nodes: BenchNode[] = []
  let client: ClusterClient | undefined
  try {
    const masters = await Masters.start(bench, ['--preemption', 'shares'])
    const processes = Math.ceil(agents / agentsPerProcess)
    const fleet = ['--count', String(agents / processes), '--task-ms', '-1']
    if (agents <= ownNodesMax) fleet.push('--own-nodes')
    await agentsAdded(bench, agents, async () => {
      while (nodes.length < processes) nodes.push(await bench.start(simulatedAgentsModule, fleet))
    })
    const scheduler = await bench.start('scheduler', ['--work-dir', bench.directory()], {
      execArgv: flags.profile ? ['--cpu-prof', `--cpu-prof-dir=${flags.profile}`] : [],
    })
    client = await schedulerClient(bench)
    const cluster = { bench, masters, scheduler, client, agents, nodes }
    const start = await measureStart(cluster)
    if (flags.part === 'start') return { ...start, ...(await measureMemory(cluster)) }
    const idle = await measureIdle(cluster)
    let instanceSeconds = 0
    const changeBytes = await namesEventBytes(bench, async () => {
      instanceSeconds = await secondsOf(() => addInstance(cluster.client))
      await sleep(2 * pollMs)
    })
    const memory = await measureMemory(cluster)
    const names = { changeBytes, tableKiB: (await namesTableBytes(bench)) / 1024 }
    const failover = await measureFailover(cluster)
    return { ...start, ...idle, instanceSeconds, ...memory, ...names, ...failover }
  } finally {
    await client?.close()
    // Thousands of agents take seconds to stop in order.
    await Promise.all(nodes.map((node) => node.kill()))
    await bench.stop()
  }
}

async function measureStart({ client, scheduler, agents }: Cluster): Promise<Figures> {
  const services = Math.min(1000, agents / 10)
  const ports = { http: { service: 80 } }
  const each = { command: 'sleep infinity', count: agents / services, cpus: 0.1, mem: 32, ports }
  const documents = Array.from({ length: services }, (_, index) => [
    `service-${index}`,
    { ...each, update: { healthy_after: 0 } },
  ])
  const beforeMs = scheduler.usage().cpuMs
  const runningSeconds = await secondsOf(async () => {
    await applyWork(client, { service: Object.fromEntries(documents) })
    // Each question makes the scheduler count all instances.
    await untilRunning(client, agents, Math.max(pollMs / 2, agents / 40))
  })
  const schedulerCpuSeconds = (scheduler.usage().cpuMs - beforeMs) / 1000
  return { services, runningSeconds, schedulerCpuSeconds }
}

async function measureMemory({ bench, masters, scheduler, client }: Cluster): Promise<Figures> {
  // For this answer the scheduler reads all agents, now with their tasks.
  await callScheduler(client, GetQueue, {})
  const residentMiB = (node: BenchCluster['broker']) => node.usage().rssBytes / 2 ** 20
  return {
    masterMiB: residentMiB(await masters.leader()),
    schedulerMiB: residentMiB(scheduler),
    schedulerPeakMiB: peakMiB(scheduler),
    brokerMiB: residentMiB(bench.broker),
  }
}

async function measureIdle({ bench, masters, agents, nodes }: Cluster): Promise<Figures> {
  const heartbeats =
    agents <= ownNodesMax ? undefined : startHeartbeats(bench, await masters.leaderPid(), agents)
  // All hosts link to the master, and the last instances get their names.
  await sleep(quick ? pollMs : 5 * heartbeatMs)
  const leader = await masters.leader()
  const masterMs = leader.usage().cpuMs
  const brokerMs = bench.broker.usage().cpuMs
  const readBefore = bytesRead(nodes)
  const beatsBefore = heartbeats?.received ?? 0
  const namesBytes = await namesEventBytes(bench, () => sleep(idleMs))
  const idleBytes = namesBytes + (bytesRead(nodes) - readBefore) / agents
  const figures = {
    idleCpuPercent: (100 * (leader.usage().cpuMs - masterMs)) / idleMs,
    brokerIdleCpuPercent: (100 * (bench.broker.usage().cpuMs - brokerMs)) / idleMs,
    idleBytesPerSecond: (1000 * idleBytes) / idleMs,
    ...(heartbeats && { beatsPerSecond: (1000 * (heartbeats.received - beatsBefore)) / idleMs }),
  }
  heartbeats?.stop()
  if (heartbeats !== undefined) await sleep(2.5 * heartbeatMs)
  return figures
}

async function measureFailover({ bench, masters, client, agents }: Cluster): Promise<Figures> {
  const elections = masters.elections
  let killedMs = 0
  let electedMs = 0
  await agentsAdded(bench, agents, async () => {
    ;({ killedMs, electedMs } = await masters.failOver())
  })
  const returnedMs = performance.now()
  await addInstance(client)
  return {
    electedSeconds: (electedMs - killedMs) / 1000,
    returnedSeconds: (returnedMs - killedMs) / 1000,
    workingSeconds: (performance.now() - killedMs) / 1000,
    elections: masters.elections - elections,
  }
}

/** Resolves when one more instance of the first service runs. */
async function addInstance(client: ClusterClient): Promise<void> {
  const name = 'service-0'
  const running = async () =>
    (await callScheduler(client, GetService, { get_service: { name } })).get_service.service.running
  const count = (await running()) + 1
  await callScheduler(client, ScaleService, { scale_service: { name, count } })
  while ((await running()) < count) await sleep(pollMs / 10)
}

const figures: Array<Figures & { readonly agents: number; readonly baseline?: Figures }> = []
for (const agents of sizes) {
  const { own, ...other } = await besideBaseline(Number(flags.repeats), (program) =>
    measure(agents, program),
  )
  figures.push({ agents, ...own, ...other })
}

if (flags.json) process.stdout.write(`${JSON.stringify({ benchmark: 'sizes', figures })}\n`)
else {
  const head = ['agents', ...figures.flatMap(({ agents }) => [String(agents), ...baselineHead])]
  const table = new Table({ head, style: { head: [], border: [] } })
  for (const name of Object.keys(rows) as Array<keyof Figures>) {
    const [title, digits] = rows[name]
    const cells = figures.flatMap(({ [name]: own, baseline }) =>
      own === undefined
        ? ['', ...baselineHead.map(() => '')]
        : [own.toFixed(digits), ...baselineCells(own, baseline?.[name], digits)],
    )
    if (cells.some(Boolean)) table.push([title, ...cells])
  }
  process.stdout.write(`${table}\n`)
}
