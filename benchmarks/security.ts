/**
 * Measures the cost of logins, accounts and TLS: offers per second to a framework that declines
 * all, and the duration of a small operator call, with and without them. Open and secured clusters
 * take turns.
 *
 * node build/benchmarks/security.js [--quick] [--json]
 */
import { parseArgs } from 'node:util'
import Table from 'cli-table3'
import { subjects } from '../protocol/subjects.ts'
import { lightScheduler } from '../src/bench/light-scheduler.ts'
import {
  agentsAdded,
  type BenchCluster,
  simulatedAgentsModule,
  startBenchCluster,
} from './support/bench-cluster.ts'
import { inWindows, median, percentile } from './support/statistics.ts'

const { values: flags } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
  },
})
const { quick, json } = flags
const rounds = quick ? 1 : 2
const agents = quick ? 100 : 1000
const windows = { count: 4, ms: quick ? 100 : 500 }
const questions = quick ? 50 : 500

interface Figures {
  readonly offersPerSecond: number
  readonly requestMicros: number
  readonly requestMicrosP99: number
}

async function measure(bench: BenchCluster, secured: boolean): Promise<Figures> {
  const options = ['--work-dir', bench.directory(), '--allocation-interval-ms', '10']
  await bench.start('master', [...options, ...(secured ? ['--authenticate'] : [])], {
    name: 'master',
  })
  await agentsAdded(bench, agents, () => {
    const own = ['--count', String(agents), '--registration-backoff-ms', '0']
    return bench.start(simulatedAgentsModule, own)
  })
  const times: number[] = []
  const call = JSON.stringify({ type: 'GET_HEALTH' })
  for (let index = 0; index < questions; index++) {
    const begin = performance.now()
    await bench.nats.request(subjects(bench.cluster).masterCall, call, { timeout: 30_000 })
    times.push((performance.now() - begin) * 1000)
  }
  let offered = 0
  const scheduler = await lightScheduler(bench.nats, bench.cluster, 'decliner', {
    offers(offers, self) {
      offered += offers.length
      self.decline(offers, 0)
    },
  })
  const offersPerSecond = median(await inWindows(windows, () => offered))
  await scheduler.teardown()
  return { offersPerSecond, requestMicros: median(times), requestMicrosP99: percentile(times, 99) }
}

const measured: Record<'open' | 'secured', Figures[]> = { open: [], secured: [] }
for (let round = 0; round < rounds; round++) {
  for (const kind of ['open', 'secured'] as const) {
    const secured = kind === 'secured'
    const bench = await startBenchCluster({ secured })
    try {
      measured[kind].push(await measure(bench, secured))
    } finally {
      await bench.stop()
    }
  }
}

const line = (what: string, figure: keyof Figures) => {
  const [open, secured] = [measured.open, measured.secured].map((all) =>
    median(all.map((one) => one[figure])),
  ) as [number, number]
  return { what, open, secured, ratio: secured / open }
}
const lines = [
  line('offers/s', 'offersPerSecond'),
  line('µs a request, median', 'requestMicros'),
  line('µs a request, p99', 'requestMicrosP99'),
]
if (json) process.stdout.write(`${JSON.stringify({ benchmark: 'security', lines }, null, 2)}\n`)
else {
  const table = new Table({
    head: ['', 'open', 'secured', 'secured / open'],
    style: { head: [], border: [] },
  })
  for (const { what, open, secured, ratio } of lines)
    table.push([what, open.toFixed(0), secured.toFixed(0), ratio.toFixed(2)])
  process.stdout.write(`${table}\n`)
}
