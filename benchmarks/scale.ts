/**
 * Runs a million short tasks on thousands of agents, for frameworks with different weights.
 * Measures the rate, the latency, the fairness, and the master's resources. Agents and executors
 * are simulated (actors/simulated-agents/index.ts); broker, master, offers and statuses are real.
 *
 * node build/benchmarks/scale.js [--quick] [--json] [--tasks N] [--agents N]
 *
 * The agents are always full: each has room for one task, and each framework uses every offer.
 * First the tasks are so short that the master cannot keep up, which gives the rate. Its limit is
 * the number of messages between bare clients, nine for each task (see launch.ts). Then the tasks
 * are long enough to halve the master's load, which gives the time to TASK_RUNNING, and the shares.
 * Since nothing waits for long then, the average number of a framework's running tasks shows its
 * allocation, next to its ideal share (proportional to its weight, as DRF with a single resource
 * requires).
 */
import { parseArgs } from 'node:util'
import Table from 'cli-table3'
import { type LightScheduler, lightScheduler } from '../src/bench/light-scheduler.ts'
import { TaskStream } from '../src/bench/task-stream.ts'
import { agentsAdded, simulatedAgentsModule, startBenchCluster } from './support/bench-cluster.ts'
import { median, percentile } from './support/statistics.ts'

const { values: flags } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
    tasks: { type: 'string' },
    agents: { type: 'string' },
  },
})
const { quick, json } = flags
const tasks = Number(flags.tasks ?? (quick ? 2000 : 1_000_000))
const agents = Number(flags.agents ?? (quick ? 300 : 5000))
const weights = [1, 2, 3, 4]
const taskMs = 500
const allocationIntervalMs = 50
const agentsPerProcess = 2500
const leaseMs = 20_000
const sampleMs = 100
/**
 * These frameworks do not return to a master that lost its leadership, so that counts as a failure.
 */
const stalledMs = 60_000
/** Time until every agent has had a task, and the shares are stable. */
const warmMs = quick ? 3000 : 10_000
/**
 * Duration of the second part and of the time before it, in rounds of tasks, until they no longer
 * end together.
 */
const halfRateMs = quick ? 3000 : 30_000
const warmRounds = 4
const taskMessageBytes = 400
const messagesPerTask = 9

interface Share {
  readonly weight: number
  /** Average fraction of all running tasks. */
  readonly share: number
  readonly ideal: number
  /** Relative difference from the ideal share. */
  readonly error: number
}

interface Report {
  readonly benchmark: 'scale'
  readonly agents: number
  readonly tasks: number
  readonly seconds: number
  readonly tasksPerSecond: number
  readonly rawTasksPerSecond: number
  readonly ratio: number
  readonly runningMsP50: number
  readonly runningMsP99: number
  /** With tasks that end half as often as the master can launch them. */
  readonly halfRate: { readonly tasksPerSecond: number; readonly p50: number; readonly p99: number }
  readonly shares: readonly Share[]
  /** The master's CPU time for each task, ms, and its resident memory at the end, MiB. */
  readonly masterCpuMsPerTask: number
  readonly masterMiB: number
}

const pause = (ms: number) => new Promise((resolve) => setTimeout(resolve, ms))

async function run(): Promise<Report> {
  const bench = await startBenchCluster()
  try {
    const roles = weights.map((weight) => `weight-${weight}`)
    const master = await bench.start('master', [
      ...['--work-dir', bench.directory()],
      ...['--allocation-interval-ms', String(allocationIntervalMs)],
      // On a shared machine a master may wait for its turn for seconds.
      ...['--lease-ms', String(leaseMs)],
      ...weights.flatMap((weight, index) => ['--weights', `${roles[index]}=${weight}`]),
    ])
    const processes = Math.ceil(agents / agentsPerProcess)
    const fleet = ['--count', String(agents / processes), '--resources', 'cpus:1;mem:64']
    await agentsAdded(bench, agents, () =>
      Promise.all(
        Array.from({ length: processes }, () =>
          bench.start(simulatedAgentsModule, [...fleet, '--task-ms', String(taskMs)]),
        ),
      ),
    )

    const connect = (name: string, command: () => string) =>
      Promise.all(
        weights.map(async (_, index) => {
          const stream = new TaskStream({
            name: `${name}-${index}`,
            inFlight: agents,
            perOffer: 1,
            each: { cpus: 1, mem: 64 },
            command,
            refuseSeconds: 0,
          })
          const { nats, cluster } = bench
          const id = `${name}-${index}`
          const scheduler = await lightScheduler(nats, cluster, id, stream, roles[index])
          return { stream, scheduler }
        }),
      )

    const full = await connect('full', () => 'true')
    const streams = full.map(({ stream }) => stream)
    const finished = () => streams.reduce((sum, stream) => sum + stream.finished, 0)
    await pause(warmMs)
    for (const { runningMs } of streams) runningMs.length = 0
    const begin = performance.now()
    const done = finished()
    const cpu = master.usage().cpuMs
    let said = begin
    let last = { count: done, ms: begin }
    while (finished() < tasks) {
      await pause(sampleMs)
      const now = { count: finished(), ms: performance.now() }
      if (now.count > last.count) last = now
      else if (now.ms - last.ms > stalledMs) {
        throw new Error(`no task has ended for ${stalledMs} ms, after ${now.count} of ${tasks}`)
      }
      if (!json && performance.now() - said > 5000) {
        said = performance.now()
        process.stdout.write(`  ${finished()} tasks of ${tasks}\n`)
      }
    }
    const seconds = (performance.now() - begin) / 1000
    const counted = finished() - done
    const { cpuMs, rssBytes } = master.usage()
    const runningMs = streams.flatMap((stream) => stream.runningMs)
    await end(full)

    const tasksPerSecond = counted / seconds
    const roundSeconds = agents / (tasksPerSecond / 2)
    const half = await connect('half', () => `sleep ${roundSeconds * (0.5 + Math.random())}`)
    await pause(warmRounds * roundSeconds * 1000)
    const halves = half.map(({ stream }) => stream)
    for (const stream of halves) stream.runningMs.length = 0
    const finishedHalf = () => halves.reduce((sum, stream) => sum + stream.finished, 0)
    const halfBegin = performance.now()
    const halfDone = finishedHalf()
    const sums = weights.map(() => 0)
    while (performance.now() - halfBegin < halfRateMs) {
      await pause(sampleMs)
      for (const [index, stream] of halves.entries()) sums[index]! += stream.inFlight
    }
    const halfPerSecond = (finishedHalf() - halfDone) / ((performance.now() - halfBegin) / 1000)
    const halfMs = halves.flatMap((stream) => stream.runningMs)
    await end(half)

    const total = sums.reduce((sum, value) => sum + value, 0)
    const weightSum = weights.reduce((sum, value) => sum + value, 0)
    const rawWindows = { count: 5, ms: quick ? 100 : 200 }
    const raw = median(await bench.rawThroughput(taskMessageBytes, rawWindows))
    return {
      benchmark: 'scale',
      agents,
      tasks: finished(),
      seconds,
      tasksPerSecond,
      rawTasksPerSecond: raw / messagesPerTask,
      ratio: tasksPerSecond / (raw / messagesPerTask),
      runningMsP50: median(runningMs),
      runningMsP99: percentile(runningMs, 99),
      halfRate: {
        tasksPerSecond: halfPerSecond,
        p50: median(halfMs),
        p99: percentile(halfMs, 99),
      },
      shares: weights.map((weight, index) => {
        const share = sums[index]! / total
        const ideal = weight / weightSum
        return { weight, share, ideal, error: Math.abs(share / ideal - 1) }
      }),
      masterCpuMsPerTask: (cpuMs - cpu) / counted,
      masterMiB: rssBytes / 2 ** 20,
    }
  } finally {
    await bench.stop()
  }
}

async function end(
  all: ReadonlyArray<{ readonly stream: TaskStream; readonly scheduler: LightScheduler }>,
): Promise<void> {
  await Promise.all(all.map(({ stream }) => stream.stop()))
  await Promise.all(all.map(({ scheduler }) => scheduler.teardown()))
}

// ---- report

const report = await run()
if (json) process.stdout.write(`${JSON.stringify(report, null, 2)}\n`)
else {
  const style = { head: [], border: [] }
  const percent = (value: number) => `${(100 * value).toFixed(1)} %`
  const facts = new Table({ head: ['', 'figure', 'target'], style })
  const { halfRate } = report
  facts.push(
    ['tasks finished', String(report.tasks), ''],
    ['tasks/s', report.tasksPerSecond.toFixed(0), '3750'],
    [
      'limit (bare NATS), ratio',
      `${report.rawTasksPerSecond.toFixed(0)}, ${percent(report.ratio)}`,
      '',
    ],
    [
      'ACCEPT to RUNNING, p50 / p99 ms',
      `${report.runningMsP50.toFixed(1)} / ${report.runningMsP99.toFixed(1)}`,
      '',
    ],
    [
      `same at half the rate (${halfRate.tasksPerSecond.toFixed(0)}/s)`,
      `${halfRate.p50.toFixed(1)} / ${halfRate.p99.toFixed(1)}`,
      'p99 50 ms',
    ],
    ['master CPU-ms/task', report.masterCpuMsPerTask.toFixed(3), ''],
    ['master resident MiB', report.masterMiB.toFixed(0), ''],
  )
  process.stdout.write(`${facts}\n`)
  const shares = new Table({
    head: ['weight', 'share', 'weighted DRF', 'off by (target 2 %)'],
    style,
  })
  for (const { weight, share, ideal, error } of report.shares) {
    shares.push([String(weight), percent(share), percent(ideal), percent(error)])
  }
  process.stdout.write(`${shares}\n`)
}
