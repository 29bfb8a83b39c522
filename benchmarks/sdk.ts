/**
 * Offers per second to a framework that is written with the SDK and declines at once.
 *
 * node build/benchmarks/sdk.js [--quick] [--json] [--agents N]
 *
 * The reference is the bare client of the other benchmarks (src/bench/light-scheduler.ts). The two take turns on one
 * cluster.
 */
import { parseArgs } from 'node:util'
import Table from 'cli-table3'
import { lightScheduler } from '../src/bench/light-scheduler.ts'
import { ownUsage } from '../src/bench/processes.ts'
import { connectScheduler } from '../src/framework/index.ts'
import {
  agentsAdded,
  type BenchCluster,
  simulatedAgentsModule,
  startBenchCluster,
} from './support/bench-cluster.ts'
import { inWindows, median, spread } from './support/statistics.ts'

const { values: flags } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
    agents: { type: 'string', default: '1000' },
  },
})
const rounds = flags.quick ? 1 : 3
const windows = flags.quick ? { count: 2, ms: 200 } : { count: 3, ms: 1000 }

let offered = 0
let started = 0

/** Each subscribes a framework, and resolves with the way to end it. */
const clients: Readonly<Record<string, (bench: BenchCluster) => Promise<() => Promise<void>>>> = {
  async 'bare client'({ nats, cluster }) {
    const { teardown } = await lightScheduler(nats, cluster, `bare-${started++}`, {
      offers(offers, scheduler) {
        offered += offers.length
        scheduler.decline(offers, 0)
      },
    })
    return teardown
  },
  async SDK({ url, cluster }) {
    const capabilities = [{ type: 'MULTI_ROLE' }, { type: 'RESERVATION_REFINEMENT' }] as const
    const { driver, ended } = await connectScheduler({
      servers: [url],
      cluster,
      framework: { name: 'sdk', user: 'root', roles: ['bench'], capabilities: [...capabilities] },
      callbacks: {
        offers(offers, driver) {
          offered += offers.length
          driver.decline(offers, { refuse_seconds: 0 })
        },
      },
    })
    return () => {
      driver.teardown()
      return ended
    }
  },
}

const results = Object.keys(clients).map((name) => ({
  ...{ name, rates: [] as number[] },
  ...{ offers: 0, cpuMs: 0 },
}))
const bench = await startBenchCluster()
try {
  await bench.start('master', ['--work-dir', bench.directory(), '--allocation-interval-ms', '10'])
  await agentsAdded(bench, Number(flags.agents), () =>
    bench.start(simulatedAgentsModule, ['--count', flags.agents, '--registration-backoff-ms', '0']),
  )
  for (let round = 0; round < rounds; round++) {
    for (const result of results) {
      const end = await clients[result.name]!(bench)
      const before = { offered, cpuMs: ownUsage().cpuMs }
      result.rates.push(...(await inWindows(windows, () => offered)))
      result.offers += offered - before.offered
      result.cpuMs += ownUsage().cpuMs - before.cpuMs
      await end()
    }
  }
} finally {
  await bench.stop()
}

const figures = results.map(({ name, rates, offers, cpuMs }) => ({
  ...{ name, offersPerSecond: median(rates), spread: spread(rates) },
  ratio: median(rates) / median(results[0]!.rates),
  frameworkMicros: (cpuMs * 1000) / offers,
}))
if (flags.json) process.stdout.write(`${JSON.stringify({ benchmark: 'sdk', figures })}\n`)
else {
  const head = ['', 'offers/s', 'of the bare client', 'framework µs/offer']
  const table = new Table({ head, style: { head: [], border: [] } })
  for (const { name, offersPerSecond, spread, ratio, frameworkMicros } of figures) {
    const rate = `${(offersPerSecond / 1000).toFixed(1)} k ± ${(spread * 100).toFixed(0)} %`
    table.push([name, rate, ratio.toFixed(2), frameworkMicros.toFixed(1)])
  }
  process.stdout.write(`${table}\n`)
}
