/**
 * Measures offers per second through the gateway: a broker, a master, simulated agents, and one
 * scheduler that declines every offer at once, over HTTP in JSON and protobuf, and over NATS for
 * comparison.
 *
 * node build/benchmarks/gateway.js [--quick] [--json] [--agents N] [--profile DIR] [--chart FILE]
 *
 * The limit for each HTTP figure is a bare `node:http` server that writes records of the same size,
 * counted in offers.
 */
import { spawn } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { get, type IncomingMessage } from 'node:http'
import { parseArgs } from 'node:util'
import Table from 'cli-table3'
import { wires } from '../actors/gateway/v1/protobuf/index.ts'
import { freePort } from '../src/cli/commands/up/occupied.ts'
import { installedFile } from '../src/installed.ts'
import {
  agentsAdded,
  type BenchNode,
  simulatedAgentsModule,
  startBenchCluster,
} from './support/bench-cluster.ts'
import { httpScheduler, readRecords } from './support/http-scheduler.ts'
import { lightScheduler } from './support/light-scheduler.ts'
import { drawOffers, mesos } from './support/offers-chart.ts'
import { inWindows, median, spread } from './support/statistics.ts'

const { values: flags } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
    agents: { type: 'string', default: '1000' },
    /** Where the gateway writes a CPU profile at its end. */
    profile: { type: 'string' },
    /** Where to write the figures as an SVG file, beside those of Mesos. */
    chart: { type: 'string' },
  },
})
const windows = flags.quick ? { count: 2, ms: 200 } : { count: 5, ms: 1000 }
const agents = Number(flags.agents)
if (flags.chart !== undefined && agents !== mesos.agents) {
  process.stderr.write(`--chart needs ${mesos.agents} agents, as many as Mesos was measured with\n`)
  process.exit(2)
}

interface Seen {
  readonly offers: number
  readonly events: number
  readonly bytes: number
}

interface Figures {
  readonly way: string
  readonly offersPerSecond: number
  readonly spread: number
  /** Fraction of one core. */
  readonly gatewayCpu: number
  /** CPU time of the gateway for one offer and its decline. */
  readonly gatewayMicros: number
  readonly bytesPerOffer: number
  /** Number of offers that a bare HTTP server could send per second; undefined over NATS. */
  readonly limit: number | undefined
}

async function measure(way: string, seen: () => Seen, gateway: BenchNode): Promise<Figures> {
  while (seen().offers < 3 * agents) await new Promise((resolve) => setTimeout(resolve, 10))
  const [begin, cpuMs, before] = [performance.now(), gateway.usage().cpuMs, { ...seen() }]
  const rates = await inWindows(windows, () => seen().offers)
  const usedMs = gateway.usage().cpuMs - cpuMs
  const offers = seen().offers - before.offers
  const overHttp = way !== 'NATS'
  const bytesPerEvent = (seen().bytes - before.bytes) / (seen().events - before.events)
  const offersPerEvent = offers / (seen().events - before.events)
  return {
    way,
    offersPerSecond: median(rates),
    spread: spread(rates),
    gatewayCpu: usedMs / (performance.now() - begin),
    gatewayMicros: (usedMs * 1000) / offers,
    bytesPerOffer: bytesPerEvent / offersPerEvent,
    limit: overHttp ? (await bareRecords(Math.round(bytesPerEvent))) * offersPerEvent : undefined,
  }
}

/** Records per second of a server that does nothing else. */
async function bareRecords(bytes: number): Promise<number> {
  const program = installedFile('benchmarks/support/raw-http-stream')
  const child = spawn(process.execPath, [...process.execArgv, program, String(bytes)], {
    stdio: ['ignore', 'ignore', 'inherit', 'ipc'],
  })
  try {
    const port = await new Promise((resolve) => child.once('message', resolve))
    const stream = await new Promise<IncomingMessage>((resolve) =>
      get(`http://127.0.0.1:${port}/`, resolve),
    )
    let records = 0
    readRecords(stream, () => records++)
    const rate = median(await inWindows({ count: 3, ms: windows.ms / 2 }, () => records))
    stream.destroy()
    return rate
  } finally {
    child.kill('SIGKILL')
  }
}

const figures: Figures[] = []
const bench = await startBenchCluster()
try {
  const interval = ['--allocation-interval-ms', '10']
  await bench.start('master', ['--work-dir', bench.directory(), ...interval])
  const port = await freePort(0)
  const execArgv = flags.profile ? ['--cpu-prof', `--cpu-prof-dir=${flags.profile}`] : []
  const listen = ['--listen', `127.0.0.1:${port}`]
  const gateway = await bench.start('gateway', listen, { execArgv })
  await agentsAdded(bench, agents, () =>
    bench.start(simulatedAgentsModule, ['--count', flags.agents, '--registration-backoff-ms', '0']),
  )
  const seen = { offers: 0, events: 0, bytes: 0 }
  const light = await lightScheduler(bench.nats, bench.cluster, 'nats', {
    offers(offers, scheduler, bytes) {
      seen.offers += offers.length
      seen.events++
      seen.bytes += bytes
      scheduler.decline(offers, 0)
    },
  })
  figures.push(await measure('NATS', () => seen, gateway))
  await light.teardown()
  for (const wire of wires) {
    const scheduler = await httpScheduler(port, wire, 'http')
    figures.push(await measure(wire, () => scheduler.seen, gateway))
    await scheduler.teardown()
  }
} finally {
  await bench.stop()
}

if (flags.chart !== undefined) {
  const rate = (wanted: string) => figures.find(({ way }) => way === wanted)!.offersPerSecond
  const rates = { json: rate(wires[0]), protobuf: rate(wires[1]), nats: rate('NATS') }
  writeFileSync(flags.chart, drawOffers(rates))
}
if (flags.json) process.stdout.write(`${JSON.stringify({ benchmark: 'gateway', figures })}\n`)
else {
  const thousands = (value: number) => `${(value / 1000).toFixed(1)} k`
  const [nats] = figures
  const head = ['', 'offers/s', 'of NATS', 'bare HTTP', 'ratio', 'gateway µs/offer', 'its CPU']
  const table = new Table({ head: [...head, 'bytes/offer'], style: { head: [], border: [] } })
  for (const one of figures) {
    const { way, offersPerSecond: rate, limit } = one
    table.push([
      way,
      `${thousands(rate)} ± ${(one.spread * 100).toFixed(0)} %`,
      (rate / (nats?.offersPerSecond ?? rate)).toFixed(2),
      limit === undefined ? '' : thousands(limit),
      limit === undefined ? '' : (rate / limit).toFixed(2),
      limit === undefined ? '' : one.gatewayMicros.toFixed(1),
      one.gatewayCpu.toFixed(2),
      one.bytesPerOffer.toFixed(0),
    ])
  }
  process.stdout.write(`${table}\n`)
}
