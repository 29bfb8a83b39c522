/**
 * Measures a scheduler with many services: the time until all instances run, the time to plan and
 * carry out a change of one service, and the scheduler's resources. Agents are simulated; broker,
 * master and scheduler are real.
 *
 * node build/benchmarks/services.js [--quick] [--json] [--services N] [--instances N]
 *     [--repeats N] [--profile DIR]
 *
 * The reference is a framework that launches the same number of tasks without any records. The
 * difference is the scheduler's bookkeeping, including a write before each launch. With
 * BASELINE, the `dist/src/cli/main.js` of another release, that release takes turns with this one.
 */
import { parseArgs } from 'node:util'
import Table from 'cli-table3'
import { ApplyWork, ScaleService } from '../protocol/work/index.ts'
import { lightScheduler } from '../src/bench/light-scheduler.ts'
import { TaskStream } from '../src/bench/task-stream.ts'
import { callScheduler } from '../src/submit/client.ts'
import { baselineCells, baselineHead, besideBaseline } from './support/baseline.ts'
import { agentsAdded, simulatedAgentsModule, startBenchCluster } from './support/bench-cluster.ts'
import { median } from './support/statistics.ts'
import { applyWork, schedulerClient, untilRunning } from './support/work.ts'

const { values: flags } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
    services: { type: 'string' },
    instances: { type: 'string' },
    repeats: { type: 'string' },
    /** Where the scheduler writes a CPU profile at its end. */
    profile: { type: 'string' },
  },
})
const { quick, json } = flags
const services = Number(flags.services ?? (quick ? 20 : 1000))
const instances = Number(flags.instances ?? 10)
const agents = quick ? 50 : 1000
const changes = quick ? 3 : 20
const repeats = Number(flags.repeats ?? (quick ? 1 : 3))
const pollMs = 20

interface Figures {
  /**
   * Time from applying the document until all instances run, and until a framework without records
   * has as many tasks.
   */
  readonly runningSeconds: number
  readonly plainSeconds: number
  readonly planMs: number
  /** Time until one more instance of one service runs. */
  readonly scaleMs: number
  readonly schedulerCpuMsPerTask: number
  readonly schedulerMiB: number
}

const document = (count: number) => ({
  command: 'sleep infinity',
  count,
  cpus: 0.1,
  mem: 32,
  ports: ['http'],
  update: { healthy_after: 0 },
})

async function measure(program: string | undefined): Promise<Figures> {
  const bench = await startBenchCluster({ program })
  try {
    await bench.start('master', ['--work-dir', bench.directory(), '--lease-ms', '20000'])
    await agentsAdded(bench, agents, () =>
      bench.start(simulatedAgentsModule, ['--count', String(agents), '--task-ms', '-1']),
    )
    const plainSeconds = await plainLaunch(bench)
    const scheduler = await bench.start('scheduler', ['--work-dir', bench.directory()], {
      execArgv: flags.profile ? ['--cpu-prof', `--cpu-prof-dir=${flags.profile}`] : [],
    })
    const client = await schedulerClient(bench)
    try {
      const names = Array.from({ length: services }, (_, index) => `service-${index}`)
      const work = {
        service: Object.fromEntries(names.map((name) => [name, document(instances)])),
      }
      const begin = performance.now()
      const before = scheduler.usage().cpuMs
      await applyWork(client, work)
      await untilRunning(client, services * instances)
      const runningSeconds = (performance.now() - begin) / 1000
      const { cpuMs, rssBytes } = scheduler.usage()
      const plans: number[] = []
      const scales: number[] = []
      for (let change = 1; change <= changes; change++) {
        const name = names[change % services]!
        const planBegin = performance.now()
        const one = { service: { [name]: document(instances + 1) } }
        await callScheduler(client, ApplyWork, { apply_work: { work: one, plan: true } })
        const scaleBegin = performance.now()
        plans.push(scaleBegin - planBegin)
        const scale_service = { name, count: instances + 1 }
        await callScheduler(client, ScaleService, { scale_service })
        await untilRunning(client, services * instances + change)
        scales.push(performance.now() - scaleBegin)
      }
      return {
        runningSeconds,
        plainSeconds,
        planMs: median(plans),
        scaleMs: median(scales),
        schedulerCpuMsPerTask: (cpuMs - before) / (services * instances),
        schedulerMiB: rssBytes / 2 ** 20,
      }
    } finally {
      await client.close()
    }
  } finally {
    await bench.stop()
  }
}

/** Time in seconds until a framework that uses every offer has as many tasks. */
async function plainLaunch({ nats, cluster }: Parameters<typeof agentsAdded>[0]): Promise<number> {
  const wanted = services * instances
  const stream = new TaskStream({
    name: 'plain',
    inFlight: wanted,
    perOffer: Math.ceil(wanted / agents),
    each: { cpus: 0.1, mem: 32 },
    command: () => 'sleep infinity',
    refuseSeconds: 0,
  })
  const begin = performance.now()
  const scheduler = await lightScheduler(nats, cluster, 'plain', stream)
  while (stream.runningMs.length < wanted) {
    await new Promise((resolve) => setTimeout(resolve, pollMs))
  }
  const seconds = (performance.now() - begin) / 1000
  await scheduler.teardown()
  return seconds
}

const { own, baseline } = await besideBaseline(repeats, measure)
if (json) {
  const report = { benchmark: 'services', services, instances, ...own, baseline }
  process.stdout.write(`${JSON.stringify(report, null, 2)}\n`)
} else {
  const table = new Table({
    head: ['', 'figure', ...baselineHead],
    style: { head: [], border: [] },
  })
  const rows: ReadonlyArray<readonly [key: keyof Figures, title: string, digits: number]> = [
    ['runningSeconds', `seconds until ${services} services of ${instances} instances all run`, 1],
    ['plainSeconds', 'seconds for as many tasks of a framework without books', 1],
    ['planMs', 'ms to plan a change', 1],
    ['scaleMs', 'ms until one more instance runs', 0],
    ['schedulerCpuMsPerTask', 'scheduler CPU-ms/task', 2],
    ['schedulerMiB', 'scheduler resident MiB', 0],
  ]
  for (const [key, title, digits] of rows)
    table.push([
      title,
      own[key].toFixed(digits),
      ...baselineCells(own[key], baseline?.[key], digits),
    ])
  process.stdout.write(`${table}\n`)
}
