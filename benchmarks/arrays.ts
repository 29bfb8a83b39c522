/**
 * Runs an array with 1 % of bad inputs, and one that is ten times as large, each on a new cluster.
 * The good elements must finish, and the cost of each must not grow with the size of the array.
 * Agents are simulated; broker, master and scheduler are real.
 *
 * node build/benchmarks/arrays.js [--quick] [--json] [--elements N] [--repeats N] [--profile DIR]
 *
 * The time is that until the last good element has finished. The bad ones then still wait for their
 * retries; memory and bytes are measured when those have failed, too. With BASELINE, the
 * `dist/src/cli/main.js` of another release, that release runs the same array instead of the smaller one.
 */
import { readFileSync } from 'node:fs'
import { setTimeout as pause } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import Table from 'cli-table3'
import { ApplyWork, GetRun, type RunState, StartJob } from '../protocol/work/index.ts'
import type { ClusterClient } from '../src/cluster/connection.ts'
import { callScheduler } from '../src/submit/client.ts'
import { fileToSend, sendFile } from '../src/submit/sending.ts'
import { besideBaseline } from './support/baseline.ts'
import {
  agentsAdded,
  type BenchNode,
  simulatedAgentsModule,
  startBenchCluster,
} from './support/bench-cluster.ts'
import { schedulerClient } from './support/work.ts'

const { values: flags } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
    elements: { type: 'string' },
    repeats: { type: 'string', default: '1' },
    /** Where the scheduler writes a CPU profile at its end. */
    profile: { type: 'string' },
  },
})
const { quick, json } = flags
const largest = Number(flags.elements ?? (quick ? 1000 : 100_000))
const agents = quick ? 10 : 100
/** The pauses before retries would take most of a quick run. */
const retries = quick ? 0 : 2
const pollMs = 50
const name = 'array'

interface Figures {
  readonly elements: number
  readonly finished: number
  readonly failed: number
  readonly seconds: number
  /** The others are those of the scheduler, with its replica of the log. */
  readonly cpuSeconds: number
  /** Growth of what it holds after a garbage collection. */
  readonly memoryMiB: number
  readonly writtenMiB: number
}

async function measure(elements: number, program?: string): Promise<Figures> {
  const bench = await startBenchCluster({ program })
  try {
    const node = ['--lease-ms', '20000', '--work-dir']
    await bench.start('master', [...node, bench.directory()])
    await agentsAdded(bench, agents, () =>
      bench.start(simulatedAgentsModule, ['--count', String(agents), '--task-ms', '100']),
    )
    const scheduler = await bench.start('scheduler', [...node, bench.directory()], {
      probe: 'memory',
      execArgv: flags.profile ? ['--cpu-prof', `--cpu-prof-dir=${flags.profile}`] : [],
    })
    const client = await schedulerClient(bench)
    try {
      return await runArray(client, scheduler, elements)
    } finally {
      await client.close()
    }
  } finally {
    await bench.stop()
  }
}

async function runArray(
  client: ClusterClient,
  scheduler: BenchNode,
  elements: number,
): Promise<Figures> {
  const lines = Array.from({ length: elements }, (_, at) => (at % 100 === 7 ? 'bad' : `in-${at}`))
  const bad = lines.filter((line) => line === 'bad').length
  const list = fileToSend(Buffer.from(`${lines.join('\n')}\n`), 'list.txt', '--each')
  const document = {
    command: 'test "$MESETA_ITEM" != bad',
    each: list.address,
    count: elements,
    cpus: 1,
    retries,
  }
  const before = await usageOf(scheduler)
  const beginMs = performance.now()
  await sendFile(client, name, list)
  await callScheduler(client, ApplyWork, { apply_work: { work: { job: { [name]: document } } } })
  await callScheduler(client, StartJob, { start_job: { name } })
  await runWith(client, ({ progress }) => progress.finished === elements - bad)
  const seconds = (performance.now() - beginMs) / 1000
  const { finished, failed } = (await runWith(client, () => false)).progress
  if (finished !== elements - bad || failed !== bad)
    throw new Error(`${finished} of ${elements} elements finished, and ${failed} failed`)
  const after = await usageOf(scheduler)
  return {
    elements,
    finished,
    failed,
    seconds,
    cpuSeconds: (after.cpuMs - before.cpuMs) / 1000,
    memoryMiB: (after.heldBytes - before.heldBytes) / 2 ** 20,
    writtenMiB: (after.writtenBytes - before.writtenBytes) / 2 ** 20,
  }
}

async function usageOf(node: BenchNode) {
  const { cpuMs } = node.usage()
  const { heapBytes, externalBytes } = await node.memory()
  const [, written] =
    /^write_bytes: (\d+)$/m.exec(readFileSync(`/proc/${node.pid}/io`, 'latin1')) ?? []
  return { cpuMs, heldBytes: heapBytes + externalBytes, writtenBytes: Number(written) }
}

/** Resolves when the run meets the condition, or has ended. */
async function runWith(client: ClusterClient, condition: (run: RunState) => boolean) {
  for (;;) {
    const { run } = (await callScheduler(client, GetRun, { get_run: { name, run: 1 } })).get_run
    if (condition(run) || run.ended !== undefined) return run
    await pause(pollMs)
  }
}

const { own: large, baseline } = await besideBaseline(Number(flags.repeats), (program) =>
  measure(largest, program),
)
const reference = baseline ?? (await measure(Math.ceil(largest / 10)))
if (json)
  process.stdout.write(
    `${JSON.stringify({ benchmark: 'arrays', runs: [reference, large] }, null, 2)}\n`,
  )
else {
  const head = [
    'elements',
    baseline ? 'BASELINE' : String(reference.elements),
    String(large.elements),
    'factor',
  ]
  const table = new Table({ head, style: { head: [], border: [] } })
  const rows = {
    finished: 'finished',
    failed: 'failed',
    seconds: 'seconds until the good ones have finished',
    cpuSeconds: 'scheduler CPU seconds',
    memoryMiB: 'scheduler memory, MiB more than before',
    writtenMiB: 'scheduler MiB written to disk',
  }
  for (const [key, title] of Object.entries(rows) as Array<[keyof Figures, string]>) {
    const figures = [reference[key], large[key]].map((each) => String(Number(each.toFixed(1))))
    table.push([title, ...figures, (large[key] / reference[key]).toFixed(2)])
  }
  process.stdout.write(`${table}\n`)
}
