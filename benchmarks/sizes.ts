/**
 * What large clusters cost with services, names and preemption: memory, traffic to each agent, and the time of a
 * failover. Three masters, the scheduler and the broker are real. Agents are simulated, and each runs one instance of
 * 1,000 services on average.
 *
 * node build/benchmarks/sizes.js [--quick] [--json] [--agents N]
 *
 * Simulated agents do not follow the names, because thousands of subscribers on one machine would only measure its
 * broker. This program subscribes once, and counts what each of them would get.
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import Table from 'cli-table3'
import { decode, encode } from '../protocol/codec.ts'
import { GetNames } from '../protocol/names.ts'
import { subjects } from '../protocol/subjects.ts'
import { ScaleService } from '../protocol/work.ts'
import { callScheduler } from '../src/cli/workloads/client.ts'
import {
  agentsAdded,
  type BenchCluster,
  type BenchNode,
  simulatedAgentsModule,
  startBenchCluster,
} from './support/bench-cluster.ts'
import { Masters } from './support/masters.ts'
import { applyWork, schedulerClient, untilRunning } from './support/work.ts'

const { values: flags } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
    agents: { type: 'string' },
  },
})
const { quick } = flags
const sizes = flags.agents ? [Number(flags.agents)] : quick ? [100] : [1000, 10_000, 50_000]
/** Two rounds of pings. */
const idleMs = quick ? 1000 : 30_000
const agentsPerProcess = 10_000
const pollMs = 1000

/** The payload bytes on some subjects while `run` runs. */
async function bytesOn(
  { nats }: BenchCluster,
  wanted: readonly string[],
  run: () => Promise<unknown>,
): Promise<number[]> {
  const bytes = wanted.map(() => 0)
  const subscriptions = wanted.map((subject, index) =>
    nats.subscribe(subject, {
      callback(_error, { data }) {
        bytes[index]! += data.length
      },
    }),
  )
  await nats.flush()
  await run()
  for (const subscription of subscriptions) subscription.unsubscribe()
  return bytes
}

/** What an agent reads when it starts, or has missed a change. */
async function namesBytes({ nats, cluster }: BenchCluster): Promise<number> {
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

async function measure(agents: number) {
  const bench = await startBenchCluster()
  try {
    const { nodeWildcard, namesEvent } = subjects(bench.cluster)
    const masters = await Masters.start(bench, ['--preemption', 'shares'])
    const processes = Math.ceil(agents / agentsPerProcess)
    const fleet = ['--count', String(agents / processes), '--task-ms', '-1']
    const nodes: BenchNode[] = []
    await agentsAdded(bench, agents, async () => {
      while (nodes.length < processes) nodes.push(await bench.start(simulatedAgentsModule, fleet))
    })
    const scheduler = await bench.start('scheduler', ['--work-dir', bench.directory()])
    const client = await schedulerClient(bench)
    const services = Math.min(1000, agents / 10)
    const count = agents / services
    const ports = { http: { service: 80 } }
    const each = { command: 'sleep infinity', count, cpus: 0.1, mem: 32, ports }
    const documents = Array.from({ length: services }, (_, index) => [
      `service-${index}`,
      { ...each, update: { healthy_after: 0 } },
    ])
    const begin = performance.now()
    await applyWork(client, { service: Object.fromEntries(documents) })
    await untilRunning(client, agents, pollMs)
    const runningSeconds = (performance.now() - begin) / 1000
    // The last instances become available, and get their names.
    await sleep(idleMs / 3)

    const leader = await masters.leader()
    const before = leader.usage().cpuMs
    const mailboxes = nodes.map(({ name }) => nodeWildcard(name))
    const [names, ...pings] = await bytesOn(bench, [namesEvent, ...mailboxes], () => sleep(idleMs))
    const idleBytes = names! + pings.reduce((sum, bytes) => sum + bytes) / agents
    const idleCpu = (leader.usage().cpuMs - before) / idleMs
    const [changeBytes] = await bytesOn(bench, [namesEvent], async () => {
      const scale_service = { name: 'service-0', count: count + 1 }
      await callScheduler(client, ScaleService, { scale_service })
      await untilRunning(client, agents + 1, pollMs)
      await sleep(pollMs)
    })
    const [masterMiB, schedulerMiB, brokerMiB] = [leader, scheduler, bench.broker].map(
      (node) => node.usage().rssBytes / 2 ** 20,
    )
    const tableBytes = await namesBytes(bench)
    await client.close()

    const elections = masters.elections
    let [killedMs, electedMs] = [0, 0]
    await agentsAdded(bench, agents, async () => {
      ;({ killedMs, electedMs } = await masters.failOver())
    })
    return {
      ...{ agents, services, runningSeconds },
      ...{ masterMiB: masterMiB!, schedulerMiB: schedulerMiB!, brokerMiB: brokerMiB!, idleCpu },
      idleBytesPerSecond: (idleBytes * 1000) / idleMs,
      ...{ changeBytes: changeBytes!, tableBytes },
      electedSeconds: (electedMs - killedMs) / 1000,
      returnedSeconds: (performance.now() - killedMs) / 1000,
      elections: masters.elections - elections,
    }
  } finally {
    await bench.stop()
  }
}

type Figures = Awaited<ReturnType<typeof measure>>
const figures: Figures[] = []
for (const agents of sizes) figures.push(await measure(agents))

if (flags.json) process.stdout.write(`${JSON.stringify({ benchmark: 'sizes', figures })}\n`)
else {
  const rows: Readonly<Record<string, (one: Figures) => string | number>> = {
    services: ({ services }) => services,
    'all instances run after, s': ({ runningSeconds }) => runningSeconds.toFixed(1),
    'leading master, resident MiB': ({ masterMiB }) => masterMiB.toFixed(0),
    'scheduler, resident MiB': ({ schedulerMiB }) => schedulerMiB.toFixed(0),
    'broker, resident MiB': ({ brokerMiB }) => brokerMiB.toFixed(0),
    'CPU of the idle master': ({ idleCpu }) => `${(idleCpu * 100).toFixed(1)} %`,
    'to an idle agent, bytes/s': ({ idleBytesPerSecond }) => idleBytesPerSecond.toFixed(0),
    'to each agent for a new instance, bytes': ({ changeBytes }) => changeBytes,
    'to an agent that starts, KiB of names': ({ tableBytes }) => (tableBytes / 1024).toFixed(0),
    'kill -9 to a new leader, s': ({ electedSeconds }) => electedSeconds.toFixed(1),
    'kill -9 to all agents back, s': ({ returnedSeconds }) => returnedSeconds.toFixed(1),
    'elections for it': ({ elections }) => elections,
  }
  const head = ['agents', ...figures.map(({ agents }) => String(agents))]
  const table = new Table({ head, style: { head: [], border: [] } })
  for (const [what, of] of Object.entries(rows)) table.push([what, ...figures.map(of)])
  process.stdout.write(`${table}\n`)
}
