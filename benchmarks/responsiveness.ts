/**
 * Times what users wait for: the commands, the pages of the web UI and the calls of the SDKs. It does
 * so on a cluster with 100 of each thing, and on one with 10,000, to show what grows too fast.
 * It prints each row on stderr as it is measured, and the table at the end.
 * The pages need Chromium and the Python SDK its environment: `node src/setup.mjs --all`.
 *
 * node build/benchmarks/responsiveness.js [--quick] [--json] [--rows PATTERN] [--sizes 100,10000]
 *                                         [--repeats N] [--profile DIR]
 */
import { setTimeout as sleep } from 'node:timers/promises'
import { parseArgs } from 'node:util'
import Table from 'cli-table3'
import { ownUsage, sessionCpuMs } from '../src/bench/processes.ts'
import { startBenchCluster } from './support/bench-cluster.ts'
import { type FilledCluster, fillCluster } from './support/responsiveness/cluster.ts'
import { commandRows } from './support/responsiveness/commands.ts'
import { pageRows } from './support/responsiveness/pages.ts'
import { progress } from './support/responsiveness/progress.ts'
import { type Row, type Sequence, timeLimits } from './support/responsiveness/row.ts'
import { clientRows, frameworkRows } from './support/responsiveness/sdk.ts'
import { median } from './support/statistics.ts'

const { values: flags } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
    rows: { type: 'string', default: '' },
    sizes: { type: 'string' },
    repeats: { type: 'string', default: '1' },
    profile: { type: 'string' },
  },
})
const sizes = (flags.sizes ?? (flags.quick ? '20' : '100,10000')).split(',').map(Number)
const selected = new RegExp(flags.rows)

/** The target for all that is not about thousands of things at once. */
const SLOW_MS = 2000
/** After a change, the next row waits until the nodes use at most a fifth of a core, or this long. */
const SETTLE_MS_MAX = 5000
const SETTLE_STEP_MS = 50
/** As the brokers of `meseta up` and `meseta init` have. A file with 10,000 documents needs 2 MB. */
const MAX_PAYLOAD = 8 * 1024 * 1024

interface Sample {
  readonly ms: number
  /** Of the client and of each node, until the cluster has settled. Other load affects it less. */
  readonly cpuMs: Readonly<Record<string, number>>
}

interface Result {
  readonly kind: Row['kind']
  /** For each size, one for each repeat. */
  readonly samples: Sample[][]
  problem?: string
}

const results = new Map<string, Result>()

async function measureSize(size: number, column: number): Promise<void> {
  await using closing = new AsyncDisposableStack()
  const bench = closing.adopt(await startBenchCluster({ maxPayload: MAX_PAYLOAD }), ({ stop }) =>
    stop(),
  )
  progress(`filling a cluster with ${size} of each thing`)
  const cluster = await fillCluster(bench, size, flags.profile && `${flags.profile}/${size}`)
  closing.defer(cluster.fleet.kill)
  await settle(cluster)
  const commands = commandRows(cluster)
  await measureAll(cluster, column, commands.read)
  {
    // An open page would keep the gateway busy.
    await using browser = new AsyncDisposableStack()
    await measureAll(cluster, column, pageRows(cluster, browser))
  }
  await measureAll(cluster, column, [
    ...(await clientRows(cluster, closing)),
    ...commands.change,
    ...frameworkRows(cluster, closing),
    ...commands.bulk,
  ])
}

async function measureAll(
  cluster: FilledCluster,
  column: number,
  sequences: readonly Sequence[],
): Promise<void> {
  for (const sequence of sequences.filter((rows) => rows.some(({ name }) => selected.test(name)))) {
    for (const row of sequence) {
      const result = results.getOrInsertComputed(row.name, () => ({
        kind: row.kind,
        samples: sizes.map(() => []),
      }))
      try {
        const sample = await measure(cluster, row)
        result.samples[column]!.push(sample)
        progress(`${row.name}: ${sample.ms.toFixed(0)} ms (CPU: ${busiestOf(sample.cpuMs)})`)
      } catch (error) {
        result.problem = `with ${cluster.size}: ${(error as Error).message.trim()}`
        progress(`${row.name} failed ${result.problem}`)
        break
      }
    }
  }
}

async function measure(cluster: FilledCluster, row: Row): Promise<Sample> {
  const usage = async (): Promise<Record<string, number>> => ({
    // No process has this session, so it counts the commands that have ended.
    client: (await row.clientCpuMs?.()) ?? ownUsage().cpuMs + sessionCpuMs(-1),
    ...cpuMsOfNodes(cluster),
  })
  await row.prepare?.()
  const before = await usage()
  const beginMs = performance.now()
  await Promise.race([row.run(), failAfter(timeLimits[row.kind])])
  const ms = performance.now() - beginMs
  if (row.kind !== 'read') await settle(cluster)
  const used = Object.entries(await usage()).map(([name, cpuMs]) => [name, cpuMs - before[name]!])
  return { ms, cpuMs: Object.fromEntries(used) }
}

async function failAfter(limitMs: number): Promise<never> {
  await sleep(limitMs, undefined, { ref: false })
  throw new Error(`it took over ${limitMs / 1000} s`)
}

function cpuMsOfNodes({ nodes }: FilledCluster): Record<string, number> {
  return Object.fromEntries(Object.entries(nodes).map(([name, node]) => [name, node.usage().cpuMs]))
}

async function settle(cluster: FilledCluster): Promise<void> {
  const total = () => Object.values(cpuMsOfNodes(cluster)).reduce((sum, ms) => sum + ms)
  for (let waitedMs = 0; waitedMs < SETTLE_MS_MAX; waitedMs += SETTLE_STEP_MS) {
    const before = total()
    await sleep(SETTLE_STEP_MS)
    if (total() - before <= SETTLE_STEP_MS / 5) return
  }
}

/** The two processes that worked most, with their CPU time. */
function busiestOf(cpuMs: Sample['cpuMs']): string {
  return Object.entries(cpuMs)
    .sort(([, a], [, b]) => b - a)
    .slice(0, 2)
    .map(([who, used]) => `${who} ${used.toFixed(0)}`)
    .join(', ')
}

function lineOf(name: string, { kind, samples, problem }: Result) {
  const ms = samples.map((each) => median(each.map(({ ms }) => ms)))
  const largest = samples.at(-1)!
  const cpuMs = Object.fromEntries(
    Object.keys(largest[0]?.cpuMs ?? {}).map((who) => [
      who,
      median(largest.map(({ cpuMs }) => cpuMs[who]!)),
    ]),
  )
  const growth = ms.at(-1)! / ms[0]!
  const misses = [
    ...(growth > sizes.at(-1)! / sizes[0]! ? ['growth'] : []),
    ...(kind !== 'bulk' && ms.at(-1)! > SLOW_MS ? ['time'] : []),
  ]
  return { name, kind, ms, growth, cpuMs, misses, problem }
}

for (let repeat = 0; repeat < Number(flags.repeats); repeat++)
  for (const [column, size] of sizes.entries()) await measureSize(size, column)

const lines = [...results]
  .filter(([name, { problem }]) => selected.test(name) || problem)
  .map(([name, result]) => lineOf(name, result))
if (flags.json)
  process.stdout.write(`${JSON.stringify({ benchmark: 'responsiveness', sizes, lines })}\n`)
else {
  const head = ['', ...sizes.map((size) => `ms with ${size}`), 'growth', 'most CPU ms', 'misses']
  const table = new Table({ head, style: { head: [], border: [], compact: true } })
  for (const { name, ms, growth, cpuMs, misses, problem } of lines) {
    table.push([
      name,
      ...ms.map((each) => each.toFixed(0)),
      growth.toFixed(1),
      busiestOf(cpuMs),
      problem ? 'failed' : misses.join(', '),
    ])
  }
  process.stdout.write(`${table}\n`)
}
const problems = lines.flatMap(({ name, problem }) => (problem ? [`${name}, ${problem}`] : []))
if (lines.length === 0) problems.push(`no row matches ${selected}`)
for (const problem of problems) process.stderr.write(`${problem}\n`)
process.exitCode = problems.length > 0 ? 1 : 0
