/**
 * Tasks per second, and how long a task takes from ACCEPT to TASK_RUNNING. Four parts:
 *
 * - `true` through one real agent, many in flight; the limit is the same program started as often by Node's
 *   `spawn`, with as many in flight, in this process;
 * - the same with one in flight, for the latency;
 * - the same with limits, also as a built-in user, and in an image; the limits are a program that makes, uses and removes the same
 *   control groups, and `crun run` of the same files;
 * - simulated tasks on simulated agents, as in `meseta bench tasks`.
 *
 *     node build/benchmarks/launch.js [--quick] [--json] [--profile DIR] [--part NAME] [--codecs]
 *
 * BASELINE names the `dist/src/cli/main.js` of another release. A fifth part then runs commands without and with
 * limits on both, in alternation; the limit is that release.
 *
 * The scheduler is a bare client in this process (src/bench/light-scheduler.ts). An ext4 disk is slow to create
 * files for minutes after many were deleted nearby: let some time pass between two runs, or give each a
 * TMPDIR of its own.
 */
import { spawn } from 'node:child_process'
import { randomUUID } from 'node:crypto'
import { parseArgs } from 'node:util'
import Table from 'cli-table3'
import { taskUser } from '../protocol/agent/task-user.ts'
import { mapValues } from '../src/base/map-values.ts'
import type { TasksResult } from '../src/bench/frameworks.ts'
import { lightScheduler } from '../src/bench/light-scheduler.ts'
import { childrenCpuMs } from '../src/bench/processes.ts'
import { TaskStream, type TaskStreamOptions } from '../src/bench/task-stream.ts'
import { dockerArchive, hasImages } from '../test/support/image.ts'
import { bareBundle } from './support/bare-bundle.ts'
import { bareLimits } from './support/bare-limits.ts'
import {
  agentsAdded,
  type BenchCluster,
  type BenchNode,
  startBenchCluster,
} from './support/bench-cluster.ts'
import { codecs, withCodec } from './support/codecs.ts'
import { measurePlan } from './support/plans.ts'
import { inWindows, median, percentile, spread } from './support/statistics.ts'

const { values: flags } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
    /** Where the master of the simulated tasks writes a CPU profile at its end. */
    profile: { type: 'string' },
    /** Only one part: commands, containers, simulated, baseline. */
    part: { type: 'string' },
    /** Measures the simulated tasks with and without the schema reader and the series. */
    codecs: { type: 'boolean', default: false },
  },
})
const { quick, json } = flags
const { BASELINE } = process.env
const windows = quick ? { count: 2, ms: 300 } : { count: 5, ms: 2000 }
const realInFlight = quick ? 16 : 128
/** Keeps two cores busy, unless tasks are so short that they mostly wait for offers and answers. */
const bareInFlight = 8
/** After so many, master and agent have compiled what runs often; until then they are three times slower. */
const warmTasks = quick ? 1 : 5000
const latencySamples = quick ? 10 : 100
const simulatedAgents = quick ? 500 : 5000
const simulatedInFlight = 2000
const alternation = quick
  ? { warmMs: 100, rounds: 1, batchMs: 100 }
  : { warmMs: 5000, rounds: 5, batchMs: 1500 }
const each = { cpus: 0.1, mem: 32 }
const limits = { mem: { value: 64 }, cpus: { value: 1 } }

interface Line {
  readonly what: string
  readonly value: number
  readonly unit: 'tasks/s' | 'ms'
  /** Half the range as a fraction of the value; for latencies the 99th percentile. */
  readonly spread?: number
  readonly p99?: number
  readonly limit?: number
  readonly ratio?: number
  readonly target: string
  /** CPU time for each task, ms: of master and broker for simulated tasks, else of the whole cluster. */
  readonly cpuMsPerTask?: number
  /** The same for each process, including those that create the load. */
  readonly cpuMsByProcess?: Readonly<Record<string, number>>
}

/** Number of programs per second that Node starts and waits for itself. */
async function rawSpawns(program = 'true', inFlight = realInFlight): Promise<number[]> {
  let ended = 0
  let stopping = false
  const one = async (): Promise<void> => {
    while (!stopping) {
      await new Promise<void>((resolve, reject) => {
        const child = spawn(program, { stdio: 'ignore' })
        // Such a short program can end while the next one starts, for ever, so timers need a chance
        // to run.
        child.once('exit', () => setImmediate(resolve))
        child.once('error', reject)
      })
      ended++
    }
  }
  const all = Array.from({ length: inFlight }, one)
  const rates = await inWindows(windows, () => ended)
  stopping = true
  await Promise.all(all)
  return rates
}

/** Number of programs per second in control groups of their own, without an agent. */
async function rawLimited(task: Parameters<typeof bareLimits>[0]): Promise<number[]> {
  let ended = 0
  const stop = await bareLimits(task, bareInFlight, () => ended++)
  const rates = await inWindows(windows, () => ended)
  stop()
  return rates
}

/** Tasks per second in each window, after the first ones. */
async function steadyRates(stream: TaskStream, after = warmTasks): Promise<number[]> {
  while (stream.finished < after) await pause()
  return inWindows(windows, () => stream.finished)
}

/** Runs a stream of tasks while `watch` measures it. */
async function streamed<T>(
  { nats, cluster }: BenchCluster,
  options: TaskStreamOptions,
  watch: (stream: TaskStream) => Promise<T>,
): Promise<T> {
  const stream = new TaskStream(options)
  const scheduler = await lightScheduler(nats, cluster, options.name, stream)
  const seen = await watch(stream)
  await stream.stop()
  await scheduler.teardown()
  return seen
}

interface Nodes {
  readonly master: BenchNode
  readonly agent: BenchNode
}

async function startNodes(bench: BenchCluster): Promise<Nodes> {
  const directory = () => ['--work-dir', bench.directory()]
  const master = await bench.start('master', [...directory(), '--allocation-interval-ms', '10'])
  const agent = Promise.withResolvers<BenchNode>()
  const options = [...directory(), '--registration-backoff-ms', '0']
  options.push('--resources', 'cpus:100;mem:100000;disk:100000')
  await agentsAdded(bench, 1, () => bench.start('agent', options).then(agent.resolve))
  return { master, agent: await agent.promise }
}

async function realCommands(): Promise<Line[]> {
  const raw = median(await rawSpawns())
  const bench = await startBenchCluster()
  try {
    await startNodes(bench)
    const shared = { perOffer: realInFlight, each, command: 'true', refuseSeconds: 0 }
    const many = { ...shared, name: 'many', inFlight: realInFlight }
    const rates = await streamed(bench, many, (stream) => steadyRates(stream))
    const single = { ...shared, name: 'single', inFlight: 1 }
    const latencies = await streamed(bench, single, async (stream) => {
      // The first task shows a cold start.
      while (stream.runningMs.length <= latencySamples) await pause()
      return stream.runningMs.slice(1)
    })
    return [
      {
        what: `real commands, one agent, ${realInFlight} in flight`,
        value: median(rates),
        unit: 'tasks/s',
        spread: spread(rates),
        limit: raw,
        ratio: median(rates) / raw,
        target: '50 %',
      },
      {
        what: 'ACCEPT to TASK_RUNNING, one in flight',
        value: median(latencies),
        unit: 'ms',
        p99: percentile(latencies, 99),
        target: '25 ms',
      },
    ]
  } finally {
    await bench.stop()
  }
}

/** Tasks in containers, and the bare programs for comparison. Needs root. */
async function containers(): Promise<Line[]> {
  if (!hasImages) return []
  const bench = await startBenchCluster()
  try {
    const archive = dockerArchive({ Cmd: ['true'] })
    await startNodes(bench)
    const mesos = { image: { type: 'DOCKER', docker: { name: archive } } } as const
    const scalar = (name: 'cpus' | 'mem') =>
      ({ name, type: 'SCALAR', scalar: { value: each[name] } }) as const
    const resources = [scalar('cpus'), scalar('mem')]
    const bundle = bareBundle()
    const kinds = [
      [
        'with limits, beside bare groups',
        { limits },
        realInFlight,
        warmTasks,
        () => rawLimited({ resources, limits }),
      ],
      [
        // As a team's task has it, with its own /etc/passwd.
        'with limits and a built-in user',
        { limits, command: { value: 'true', user: taskUser.name } },
        realInFlight,
        500,
        () => rawLimited({ resources, limits }),
      ],
      [
        'in an image, beside crun run',
        { container: { type: 'MESOS', mesos } },
        bareInFlight,
        // The first one unpacks the image.
        200,
        () => rawSpawns(bundle, bareInFlight),
      ],
    ] as const
    const lines: Line[] = []
    for (const [what, more, inFlight, warm, bare] of kinds) {
      const options = { name: what.replaceAll(/\W+/g, '-'), inFlight, more }
      const shared = { perOffer: inFlight, each, refuseSeconds: 0 }
      const rates = await streamed(bench, { ...options, ...shared, command: 'true' }, (stream) =>
        steadyRates(stream, Math.min(warmTasks, warm)),
      )
      // Afterwards, because the kernel is busy with the bare groups for a while after their end.
      const limit = median(await bare())
      const value = median(rates)
      const ratio = value / limit
      lines.push({
        what,
        value,
        unit: 'tasks/s',
        spread: spread(rates),
        limit,
        ratio,
        target: '80 %',
      })
    }
    return lines
  } finally {
    await bench.stop()
  }
}

interface Batch {
  readonly perSecond: number
  /** For each task, by process. */
  readonly cpuMs: Readonly<Record<string, number>>
}

/** Launches commands for `durationMs`, and waits for their end. */
async function runBatch(
  bench: BenchCluster,
  { master, agent }: Nodes,
  durationMs: number,
  more: NonNullable<TaskStreamOptions['more']>,
): Promise<Batch> {
  const cpuMs = (): Batch['cpuMs'] => {
    const launchers = childrenCpuMs(agent.pid)
    return {
      master: master.usage().cpuMs,
      broker: bench.broker.usage().cpuMs,
      agent: agent.usage().cpuMs,
      launcher: launchers.own,
      commands: launchers.waitedFor,
    }
  }
  const name = `batch-${randomUUID()}`
  const shared = { perOffer: realInFlight, each, command: 'true', refuseSeconds: 0 }
  const options = { ...shared, name, inFlight: realInFlight, more }
  return streamed(bench, options, async (stream) => {
    const before = cpuMs()
    const beginMs = performance.now()
    while (stream.finished === 0 || performance.now() - beginMs < durationMs) await pause()
    await stream.stop()
    const perSecond = (1000 * stream.finished) / (performance.now() - beginMs)
    return {
      perSecond,
      cpuMs: mapValues(cpuMs(), (ms, part) => (ms - before[part]!) / stream.finished),
    }
  })
}

/** The releases take turns, so that a change in the machine's speed affects both. */
async function besideBaseline(): Promise<Line[]> {
  if (BASELINE === undefined) return []
  await using stack = new AsyncDisposableStack()
  const releases = []
  for (const program of [BASELINE, undefined]) {
    const bench = stack.adopt(await startBenchCluster({ program }), (started) => started.stop())
    releases.push({ bench, nodes: await startNodes(bench) })
  }
  for (const { bench, nodes } of releases) {
    await runBatch(bench, nodes, alternation.warmMs, { limits })
    await runBatch(bench, nodes, alternation.warmMs, {})
  }
  const lines: Line[] = []
  for (const [what, more] of Object.entries({ 'real commands': {}, 'with limits': { limits } })) {
    const sides = releases.map((release) => ({ ...release, batches: [] as Batch[] }))
    for (let round = 0; round < alternation.rounds; round++) {
      for (const { bench, nodes, batches } of round % 2 === 0 ? sides : sides.toReversed())
        batches.push(await runBatch(bench, nodes, alternation.batchMs, more))
    }
    const before = lineOf(`${what}, BASELINE`, sides[0]!.batches)
    const now = lineOf(what, sides[1]!.batches)
    lines.push(before, {
      ...now,
      limit: before.value,
      ratio: now.value / before.value,
      target: '100 %',
    })
  }
  return lines
}

function lineOf(what: string, batches: readonly Batch[]): Line {
  const rates = batches.map(({ perSecond }) => perSecond)
  const cpuMsByProcess = mapValues(batches[0]!.cpuMs, (_, part) =>
    median(batches.map(({ cpuMs }) => cpuMs[part]!)),
  )
  const cpuMsPerTask = Object.values(cpuMsByProcess).reduce((sum, ms) => sum + ms)
  const rate = { value: median(rates), unit: 'tasks/s', spread: spread(rates) } as const
  return { what, ...rate, target: '', cpuMsPerTask, cpuMsByProcess }
}

async function simulatedTasks(): Promise<Line[]> {
  const given = { agents: simulatedAgents, frameworks: 1, in_flight: simulatedInFlight }
  const cases = [{ ...given, transport: 'nats', interval_ms: 100 }] as const
  const plan = { benchmark: 'tasks', cases, durationMs: windows.count * windows.ms } as const
  const { results } = await measurePlan(plan, flags.profile)
  return (results as TasksResult[]).map(({ per_second, spread, bare_nats, cpu }) => {
    const cpuMsByProcess = Object.fromEntries(
      Object.entries(cpu).map(([part, used]) => [part, used.microseconds_each / 1000]),
    )
    return {
      what: `simulated tasks, ${simulatedAgents} agents, ${simulatedInFlight} in flight`,
      value: per_second,
      unit: 'tasks/s',
      spread,
      limit: bare_nats.per_second,
      ratio: bare_nats.ratio,
      target: '10000/s',
      cpuMsPerTask: cpuMsByProcess.master! + cpuMsByProcess.broker!,
      cpuMsByProcess,
    }
  })
}

/** The two codecs take turns, so that a change in the machine's speed affects both. */
async function simulatedByCodec(): Promise<Line[]> {
  const lines: Line[] = []
  for (let round = 0; round < (quick ? 1 : 3); round++) {
    for (const codec of codecs) {
      for (const line of await withCodec(codec, simulatedTasks))
        lines.push({ ...line, what: `${line.what}, ${codec} codec` })
    }
  }
  return lines
}

function pause(): Promise<void> {
  return new Promise((resolve) => setTimeout(resolve, 5))
}

// ---- report

const parts = {
  commands: realCommands,
  containers,
  simulated: flags.codecs ? simulatedByCodec : simulatedTasks,
  baseline: besideBaseline,
}
const lines: Line[] = []
for (const [name, part] of Object.entries(parts))
  if (flags.part === undefined || flags.part === name) lines.push(...(await part()))

if (json) process.stdout.write(`${JSON.stringify({ benchmark: 'launch', lines }, null, 2)}\n`)
else {
  const table = new Table({
    head: ['', 'figure', 'limit', 'ratio', 'target', 'CPU-ms/task'],
    style: { head: [], border: [] },
  })
  const percent = (value: number) => `${(100 * value).toFixed(0)} %`
  for (const { what, value, unit, limit, ratio, target, cpuMsPerTask, ...line } of lines) {
    const around = line.spread === undefined ? '' : ` ± ${percent(line.spread)}`
    const last = line.p99 === undefined ? '' : ` (p99 ${line.p99.toFixed(1)})`
    table.push([
      what,
      `${value.toFixed(unit === 'ms' ? 1 : 0)} ${unit}${around}${last}`,
      limit?.toFixed(0) ?? '',
      ratio === undefined ? '' : percent(ratio),
      target,
      cpuMsPerTask?.toFixed(2) ?? '',
    ])
  }
  process.stdout.write(`${table}\n`)
  for (const { what, cpuMsByProcess } of lines) {
    if (cpuMsByProcess === undefined) continue
    const parts = Object.entries(cpuMsByProcess).map(([name, ms]) => `${name} ${ms.toFixed(3)}`)
    process.stdout.write(`CPU-ms/task of ${what}: ${parts.join(', ')}\n`)
  }
}
