/**
 * Measures tasks per second of one scheduler over HTTP in protobuf and JSON, and over NATS for comparison. Tasks finish at
 * once on simulated agents, and the scheduler acknowledges both of their statuses. With `--mesos`, a master of Apache Mesos
 * takes turns with it in protobuf, under the same HTTP client, number of agents and allocation interval.
 *
 * node build/benchmarks/gateway-tasks.js [--quick] [--json] [--repeats N] [--mesos PROGRAM]
 *
 * Each figure is that of the median run.
 */
import { parseArgs } from 'node:util'
import Table from 'cli-table3'
import { measureTasks, type TasksResult, type Transport } from '../src/bench/frameworks.ts'
import { onThisHost } from '../src/bench/testbed.ts'
import { freePort } from '../src/host/up/occupied.ts'
import { measureMesos, mesosVersion } from './support/mesos.ts'

const { values: flags } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
    repeats: { type: 'string' },
    /** The program `mesos-master`. */
    mesos: { type: 'string' },
  },
})
const repeats = Number(flags.repeats ?? (flags.quick ? 1 : 3))
const size = flags.quick ? { agents: 50, in_flight: 100 } : { agents: 1000, in_flight: 2000 }
const options = { durationMs: flags.quick ? 400 : 8000, freePort: () => freePort(0) }

if (!Number.isInteger(repeats) || repeats < 1) refuse('--repeats needs a whole number above 0')
let mesos: string | undefined
try {
  mesos = flags.mesos && mesosVersion(flags.mesos)
} catch (error) {
  refuse((error as Error).message)
}

function refuse(problem: string): never {
  process.stderr.write(`${problem}\n`)
  process.exit(2)
}

interface Case {
  readonly system: 'Meseta' | 'Mesos'
  readonly transport: Transport
  readonly runs: TasksResult[]
}

const cases: Case[] = [
  { system: 'Meseta', transport: 'protobuf', runs: [] },
  { system: 'Meseta', transport: 'json', runs: [] },
  { system: 'Meseta', transport: 'nats', runs: [] },
]
if (mesos) cases.push({ system: 'Mesos', transport: 'protobuf', runs: [] })

await onThisHost({}, async (testbed) => {
  // In alternation, so that a slow minute of the machine does not count against one case.
  for (let round = 0; round < repeats; round++) {
    for (const { system, transport, runs } of cases) {
      const given = { ...size, frameworks: 1, transport, interval_ms: 10 }
      if (system === 'Meseta') runs.push(await measureTasks(testbed, given, options))
      else runs.push(await measureMesos(flags.mesos!, measureTasks, testbed, given, options))
    }
  }
})

const figures = cases.map(({ system, transport, runs }) => {
  const { per_second, cpu } = runs.sort((a, b) => a.per_second - b.per_second)[(repeats - 1) >> 1]!
  const micros = Object.entries(cpu).map(([part, used]) => [part, used.microseconds_each] as const)
  const rates = runs.map((run) => run.per_second)
  return {
    system,
    transport,
    tasksPerSecond: per_second,
    rates,
    micros: Object.fromEntries(micros),
  }
})

if (flags.json) {
  process.stdout.write(`${JSON.stringify({ benchmark: 'gateway-tasks', mesos, figures })}\n`)
} else {
  const peer = figures.find(({ system }) => system === 'Mesos')
  const parts = ['master', 'gateway', 'broker', 'agents', 'frameworks']
  const table = new Table({
    head: ['', 'tasks/s', 'all runs', 'times Mesos', ...parts.map((part) => `${part} µs`)],
    style: { head: [], border: [] },
  })
  for (const { system, transport, tasksPerSecond, rates, micros } of figures) {
    table.push([
      system === 'Mesos' ? `${transport}, Mesos ${mesos}` : transport,
      tasksPerSecond.toFixed(0),
      rates.map((rate) => rate.toFixed(0)).join(', '),
      peer === undefined ? '' : (tasksPerSecond / peer.tasksPerSecond).toFixed(2),
      ...parts.map((part) => micros[part]?.toFixed(0) ?? ''),
    ])
  }
  process.stdout.write(`${table}\n`)
}
