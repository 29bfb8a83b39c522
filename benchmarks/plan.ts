/**
 * Times `meseta plan` of large files, and of files with a tenth of their contents. The time must
 * grow with the file, and no faster. Agents are simulated; broker, master and scheduler are real.
 *
 * node build/benchmarks/plan.js [--quick] [--json]
 *
 * Every tenth service and job fits on no agent, each with a size of its own, and gets a warning.
 */
import { execFile } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { parseArgs, promisify } from 'node:util'
import Table from 'cli-table3'
import { environmentFor } from '../src/bench/processes.ts'
import { installedFile } from '../src/installed.ts'
import {
  agentsAdded,
  type BenchCluster,
  simulatedAgentsModule,
  startBenchCluster,
} from './support/bench-cluster.ts'
import { median } from './support/statistics.ts'
import { schedulerClient } from './support/work.ts'

const { values: flags } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
  },
})
const { quick, json } = flags
const agents = 100
const repeats = quick ? 1 : 3

interface Case {
  readonly what: string
  readonly count: number
  /** The text of one service or job. */
  document(index: number): string
}

interface Row {
  readonly what: string
  readonly count: number
  /** From the start of the command to its end. */
  readonly seconds: number
  readonly tenthSeconds: number
  readonly ratio: number
}

const fields = (index: number) =>
  `command = "true"\ncpus = ${index % 10 === 0 ? 1000 + index : 0.1}\n`

const cases: readonly Case[] = [
  {
    what: 'services',
    count: quick ? 100 : 10_000,
    document: (index) => `[service.s${index}]\n${fields(index)}`,
  },
  {
    what: 'jobs in a chain',
    count: quick ? 100 : 8000,
    document: (index) =>
      `[job.j${index}]\n${fields(index)}${index > 0 ? `after = ["j${index - 1}"]\n` : ''}`,
  },
]

async function secondsToPlan(bench: BenchCluster, each: Case, count: number): Promise<number> {
  const file = join(bench.directory(), 'work.toml')
  writeFileSync(file, Array.from({ length: count }, (_, index) => each.document(index)).join(''))
  const env = { ...environmentFor(bench.url), MESETA_CLUSTER: bench.cluster }
  const args = [installedFile('src/cli/main'), 'plan', '-f', file]
  const all: number[] = []
  while (all.length < repeats) {
    const beganMs = performance.now()
    const { stderr } = await promisify(execFile)(process.execPath, args, {
      env,
      maxBuffer: 2 ** 28,
    })
    all.push((performance.now() - beganMs) / 1000)
    const warnings = stderr.split('\n').filter((line) => line.startsWith('warning: ')).length
    if (warnings !== count / 10) throw new Error(`${count} ${each.what} got ${warnings} warnings`)
  }
  return median(all)
}

async function run(): Promise<Row[]> {
  // As the brokers of `meseta init` have it.
  const bench = await startBenchCluster({ maxPayload: 8 * 2 ** 20 })
  try {
    await bench.start('master', ['--work-dir', bench.directory(), '--lease-ms', '20000'])
    await agentsAdded(bench, agents, () =>
      bench.start(simulatedAgentsModule, ['--count', String(agents), '--task-ms', '-1']),
    )
    await bench.start('scheduler', ['--work-dir', bench.directory()])
    await (await schedulerClient(bench)).close()
    const rows: Row[] = []
    for (const each of cases) {
      const { what, count } = each
      const tenthSeconds = await secondsToPlan(bench, each, count / 10)
      const seconds = await secondsToPlan(bench, each, count)
      rows.push({ what, count, seconds, tenthSeconds, ratio: seconds / tenthSeconds })
    }
    return rows
  } finally {
    await bench.stop()
  }
}

const rows = await run()
if (json) process.stdout.write(`${JSON.stringify({ benchmark: 'plan', rows }, null, 2)}\n`)
else {
  const head = ['plan of', 'seconds', 'a tenth of them', 'ratio']
  const table = new Table({ head, style: { head: [], border: [] } })
  for (const { what, count, seconds, tenthSeconds, ratio } of rows)
    table.push([`${count} ${what}`, seconds.toFixed(2), tenthSeconds.toFixed(2), ratio.toFixed(1)])
  process.stdout.write(`${table}\n`)
}
