/**
 * Tasks per second through one real agent: the command `true`, and tasks that do nothing in the
 * executor of each SDK. They take turns on one cluster, so that a change in the machine's speed
 * affects all.
 *
 *     node build/benchmarks/executors.js [--quick] [--json] [--repeats N] [--profile DIR]
 *
 * The scheduler is the same for all: a bare client in this process (src/bench/light-scheduler.ts).
 */
import { existsSync } from 'node:fs'
import { dirname, resolve } from 'node:path'
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import Table from 'cli-table3'
import { lightScheduler } from '../src/bench/light-scheduler.ts'
import { TaskStream } from '../src/bench/task-stream.ts'
import { Executor } from '../src/framework/index.ts'
import { installedFile } from '../src/installed.ts'
import { python } from '../test/support/python.ts'
import { agentsAdded, startBenchCluster } from './support/bench-cluster.ts'
import { median, spread } from './support/statistics.ts'

const { values: flags } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
    repeats: { type: 'string', default: '3' },
    /** Where the master and the agent write CPU profiles at their end. */
    profile: { type: 'string' },
  },
})
const inFlight = flags.quick ? 16 : 256
/** Until then, the processes are still compiling what runs often. */
const warmTasks = flags.quick ? 1 : 2000
const windowMs = flags.quick ? 300 : 4000
const TARGET_RATIO = 3

// This file runs from `build/benchmarks`.
const support = resolve(import.meta.dirname, '..', '..', 'benchmarks', 'support')
const env = { PATH: `${dirname(python)}:/usr/bin:/bin`, PYTHONDONTWRITEBYTECODE: '1' }
const program = installedFile('benchmarks/support/sdk-executor-main')
const kinds = new Map<string, Executor | undefined>([
  ['commands', undefined],
  ['JavaScript executor', new Executor({ command: [process.execPath, program] })],
  ['Python executor', new Executor({ program: `${support}/sdk-executor.py`, env })],
])
if (!existsSync(python)) {
  process.stderr.write(`${python} is missing. As root, type: node src/setup.mjs --all\n`)
  kinds.delete('Python executor')
}

interface Sample {
  readonly what: string
  readonly perSecond: number
  /** CPU time for each task, by process. */
  readonly cpuMs: readonly number[]
}

const bench = await startBenchCluster()
const samples: Sample[] = []
try {
  const execArgv = flags.profile ? ['--cpu-prof', '--cpu-prof-dir', flags.profile] : []
  const start = (module: string, ...options: string[]) =>
    bench.start(module, ['--work-dir', bench.directory(), ...options], { execArgv })
  const nodes = [bench.broker, await start('master', '--allocation-interval-ms', '10')]
  await agentsAdded(bench, 1, async () => {
    const resources = ['--resources', 'cpus:100;mem:100000;disk:100000']
    nodes.push(await start('agent', '--registration-backoff-ms', '0', ...resources))
  })
  for (let round = 0; round < (flags.quick ? 1 : Number(flags.repeats)); round++) {
    for (const [what, executor] of kinds) {
      const name = `${what.split(' ')[0]}-${round}`
      const each = { cpus: 0.1, mem: 32, ...(executor && { executor }) }
      const shape = { inFlight, perOffer: inFlight, refuseSeconds: 0 }
      const stream = new TaskStream({ name, each, command: 'true', ...shape })
      const scheduler = await lightScheduler(bench.nats, bench.cluster, name, stream)
      while (stream.finished < warmTasks) await sleep(5)
      const read = () => ({
        ms: performance.now(),
        tasks: stream.finished,
        cpuMs: nodes.map((node) => node.usage().cpuMs),
      })
      const before = read()
      while (performance.now() < before.ms + windowMs || stream.finished === before.tasks)
        await sleep(50)
      const after = read()
      const tasks = after.tasks - before.tasks
      const cpuMs = after.cpuMs.map((ms, at) => (ms - before.cpuMs[at]!) / tasks)
      samples.push({ what, perSecond: (1000 * tasks) / (after.ms - before.ms), cpuMs })
      await stream.stop()
      await scheduler.teardown()
    }
  }
} finally {
  await bench.stop()
}

const figures = [...Map.groupBy(samples, ({ what }) => what)].map(([what, own]) => {
  const rates = own.map(({ perSecond }) => perSecond)
  const [broker, master, agent] = [0, 1, 2].map((at) => median(own.map(({ cpuMs }) => cpuMs[at]!)))
  return { what, value: median(rates), spread: spread(rates), cpuMs: { broker, master, agent } }
})
const lines = figures.map((line) => ({ ...line, ratio: line.value / figures[0]!.value }))

if (flags.json) process.stdout.write(`${JSON.stringify({ benchmark: 'executors', lines })}\n`)
else {
  const table = new Table({
    head: ['', 'tasks/s', 'ratio', 'target', 'CPU-ms/task: broker', 'master', 'agent'],
    style: { head: [], border: [] },
  })
  for (const { what, value, spread, ratio, cpuMs } of lines) {
    const rate = `${value.toFixed(0)} ± ${(100 * spread).toFixed(0)} %`
    const comparison = what === 'commands' ? ['', ''] : [ratio.toFixed(1), TARGET_RATIO]
    table.push([what, rate, ...comparison, ...Object.values(cpuMs).map((ms) => ms?.toFixed(3))])
  }
  process.stdout.write(`${table}\n`)
}
