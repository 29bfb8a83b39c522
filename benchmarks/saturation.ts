/**
 * Raises the load of `meseta bench workload` step by step, until the p99 of the waits reaches a second.
 * Then it doubles the highest load that stayed below, which must not lower the rate.
 *
 * node build/benchmarks/saturation.js [--quick] [--json] [--agents N] [--loads PERCENTS] [--repeats N] [--chart FILE]
 *
 * With BASELINE, the `dist/src/cli/main.js` of another release, that release runs at each step too.
 */
import { execFile } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { parseArgs, promisify } from 'node:util'
import { figure } from '../src/bench/testbed.ts'
import { timeText, type WorkloadReport } from '../src/cli/commands/bench/workload-report.ts'
import { installedFile } from '../src/installed.ts'
import { type Curve, drawSaturation, type Step } from './support/saturation-chart.ts'
import { median } from './support/statistics.ts'

const WAIT_MS_MAX = 1000

const { quick, json, chart, ...given } = parseArgs({
  options: {
    quick: { type: 'boolean' },
    json: { type: 'boolean' },
    agents: { type: 'string' },
    loads: { type: 'string' },
    repeats: { type: 'string' },
    chart: { type: 'string' },
  },
}).values
const agents = given.agents ?? (quick ? '100' : '10000')
const loads = (given.loads ?? (quick ? '20' : '1,2,3,4,6,8,12,16,24,32,48'))
  .split(',')
  .map((each) => Number(each.replace('%', '')))
  .sort((a, b) => a - b)
const repeats = Number(given.repeats ?? 1)
/** The longest tasks run for 10 s. Only then do as many end as start. */
const time = quick ? '1s' : '10s'

if (
  !loads.every((load) => load > 0 && load <= 200) ||
  !(Number.isInteger(repeats) && repeats > 0)
) {
  process.stderr.write(
    '--loads takes percentages up to 200, as in 4,8,12, and --repeats a number\n',
  )
  process.exit(2)
}

interface Contender extends Curve {
  readonly command: readonly string[]
  readonly steps: Step[]
}

function contender(name: string, program: string, ...flags: string[]): Contender {
  return { name, command: [program, 'bench', 'workload', ...flags], steps: [] }
}

async function measure({ command }: Contender, load: number): Promise<WorkloadReport> {
  const flags = [
    `--agents=${agents}`,
    `--load=${load}%`,
    `--warm-up=${time}`,
    `--duration=${time}`,
    '--grace=1s',
  ]
  const { stdout } = await promisify(execFile)(process.execPath, [
    ...command,
    ...flags,
    '-o',
    'json',
  ])
  return JSON.parse(stdout)
}

/** The runs alternate, because the speed of a shared machine drifts. */
async function addStep(
  all: readonly Contender[],
  loadOf: (each: Contender) => number,
): Promise<void> {
  const runs = new Map(all.map((each) => [each, [] as WorkloadReport[]]))
  for (let run = 0; run < repeats; run++)
    for (const [each, reports] of runs) reports.push(await measure(each, loadOf(each)))
  for (const [each, reports] of runs) {
    const medianOf = (read: (report: WorkloadReport) => number) => median(reports.map(read))
    const step: Step = {
      load: loadOf(each),
      submitted: medianOf(({ per_second }) => per_second.tasks_submitted),
      started: medianOf(({ per_second }) => per_second.tasks_started),
      p50Ms: medianOf(({ wait_ms }) => wait_ms?.p50 ?? 0),
      p99Ms: medianOf(({ wait_ms }) => wait_ms?.p99 ?? 0),
      masterUs: medianOf(({ cpu }) => cpu.master!.microseconds_each),
    }
    each.steps.push(step)
    say(
      `${each.name}, load ${step.load} %: ${figure(step.started)} of ${figure(step.submitted)} tasks/s, median ${timeText(step.p50Ms)}, p99 ${timeText(step.p99Ms)}, the master ${figure(step.masterUs)} µs`,
    )
  }
}

function say(line: string): void {
  if (!json) process.stdout.write(`${line}\n`)
}

const main = installedFile('src/cli/main')
const { BASELINE } = process.env
const contenders = [
  contender('lent offers', main),
  contender('exclusive offers', main, '--exclusive-offers'),
  ...(BASELINE ? [contender('baseline', BASELINE)] : []),
]
const keepsUp = ({ p99Ms }: Step) => p99Ms < WAIT_MS_MAX
for (const load of loads)
  await addStep(
    contenders.filter(({ steps }) => steps.every(keepsUp)),
    () => load,
  )
const highest = new Map(contenders.map((each) => [each, each.steps.findLast(keepsUp)]))
await addStep(
  contenders.filter((each) => highest.get(each)),
  (each) => 2 * highest.get(each)!.load,
)

const results = [...highest].map(([{ name, steps }, best]) => {
  const atTwice = best && steps.at(-1)!.started / best.started
  if (best === undefined) say(`${name}: the first load was too high; give lower --loads`)
  else
    say(
      `${name}: ${figure(best.started)} tasks/s with a p99 below a second, and ${atTwice!.toFixed(2)} times that at twice the load`,
    )
  return { name, highestRate: best?.started, atTwice, steps }
})
if (json) process.stdout.write(`${JSON.stringify(results)}\n`)
if (chart !== undefined)
  writeFileSync(chart, drawSaturation(contenders, `${agents} simulated agents`))
