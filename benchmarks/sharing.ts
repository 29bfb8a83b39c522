/**
 * The experiment of the Mesos paper at the size of one machine: the same Spark, Dask, array and MPI
 * jobs arrive at a cluster with fixed partitions, and at a shared one. Both run at the same time,
 * each on its own test hosts.
 *
 * node build/benchmarks/sharing.js [--small] [--repeats N] [--chart FILE] [--json] [--quick]
 *
 * It reports the means of three repeats. Repeat number N draws its arrivals from the seed N. The chart shows the first repeat.
 */
import { execFileSync } from 'node:child_process'
import { accessSync, constants, writeFileSync } from 'node:fs'
import { dirname, join } from 'node:path'
import { parseArgs } from 'node:util'
import Table from 'cli-table3'
import { program } from '../test/engines/programs.ts'
import { hostsProblem } from '../test/support/hosts/index.ts'
import { drawShares } from './support/sharing/chart.ts'
import {
  allocatedCpus,
  endOf,
  jobSeconds,
  sum,
  type Trial,
  waitingSeconds,
  workingCpus,
} from './support/sharing/figures.ts'
import { type Engines, type Mode, Testbed } from './support/sharing/testbed.ts'
import {
  AGENTS,
  CPUS,
  full,
  jobsOf,
  REPEATS,
  type Role,
  small,
} from './support/sharing/workload.ts'

const { values: flags } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
    small: { type: 'boolean', default: false },
    repeats: { type: 'string', default: String(REPEATS) },
    chart: { type: 'string' },
  },
})
const size = flags.small ? small : full

const simulated =
  `Meseta, Spark, Dask and Open MPI are real. The ${AGENTS * CPUS} CPUs are nominal, and units of work sleep instead of ` +
  'computing: on one machine, a partition that computed would use the idle time of the others.'

type Repeat = Readonly<Record<Mode, Trial>>

interface Row {
  readonly what: string
  readonly of: (trial: Trial) => number
  /** Less is better. */
  readonly isTime?: boolean
  /** It only explains another row, and has no gain. */
  readonly isPart?: boolean
  readonly aim?: number
}

const whole = (trial: Trial) => ({ begin: 0, end: endOf(trial) })
const arrivals = { begin: 0, end: size.window }
const jobsRow = (role: Role, name: string): Row => ({
  what: `${name}: sum of job times, s`,
  of: (trial) => jobSeconds(trial, role),
  isTime: true,
})
const rows: readonly Row[] = [
  { ...jobsRow('arrays', 'large arrays'), aim: 2 },
  jobsRow('spark', 'Spark'),
  jobsRow('dask', 'Dask'),
  { ...jobsRow('mpi', 'MPI'), aim: 0.9 },
  {
    what: 'MPI: waiting and start-up, s',
    of: (trial) => waitingSeconds(trial, 'mpi').all,
    isPart: true,
  },
  {
    what: 'MPI: of that, while another gang worked, s',
    of: (trial) => waitingSeconds(trial, 'mpi').behind,
    isPart: true,
  },
  {
    what: 'CPUs that Dask holds',
    of: (trial) => allocatedCpus(trial, whole(trial), 'dask'),
    isPart: true,
  },
  { what: 'until the last job ends, s', of: endOf, isTime: true },
  { what: 'allocated CPUs until then', of: (trial) => allocatedCpus(trial, whole(trial)) },
  { what: 'working CPUs until then', of: (trial) => workingCpus(trial, whole(trial)), aim: 1.1 },
  { what: `allocated CPUs, first ${size.window} s`, of: (trial) => allocatedCpus(trial, arrivals) },
  { what: `working CPUs, first ${size.window} s`, of: (trial) => workingCpus(trial, arrivals) },
]

async function repeat(seed: number, engines: Engines): Promise<Repeat> {
  const jobs = jobsOf(size, seed)
  const beds = [new Testbed('fixed', engines), new Testbed('shared', engines)]
  const onBoth = <T>(step: (bed: Testbed) => Promise<T>) =>
    Promise.all(
      beds.map((bed) =>
        step(bed).catch(async (error) => {
          say(`the ${bed.mode} cluster failed:\n${await bed.report().catch(String)}`)
          throw error
        }),
      ),
    )
  try {
    await onBoth((bed) => bed.start())
    const [fixed, shared] = await onBoth((bed) =>
      bed.run(jobs, ({ name }, seconds) =>
        say(`repeat ${seed}, ${bed.mode}: ${name} took ${seconds.toFixed(1)} s`),
      ),
    )
    return { fixed: fixed as Trial, shared: shared as Trial }
  } finally {
    await Promise.all(beds.map((bed) => bed.close()))
  }
}

/** Means of the repeats. A gain above 1 speaks for sharing. */
function figuresOf({ what, of, isTime, isPart, aim }: Row, repeats: readonly Repeat[]) {
  const gainOf = (fixed: number, shared: number) => (isTime ? fixed / shared : shared / fixed)
  const mean = (mode: Mode) => sum(repeats.map((each) => of(each[mode]))) / repeats.length
  const fixed = mean('fixed')
  const shared = mean('shared')
  if (isPart) return { what, fixed, shared }
  const gains = repeats.map((each) => gainOf(of(each.fixed), of(each.shared)))
  return { what, fixed, shared, gain: gainOf(fixed, shared), gains, aim }
}

function print(repeats: readonly Repeat[]): void {
  if (flags.json) {
    const figures = rows.map((row) => figuresOf(row, repeats))
    const jobs = repeats.map(({ fixed, shared }) => ({ fixed: fixed.jobs, shared: shared.jobs }))
    const result = { benchmark: 'sharing', small: flags.small, simulated, figures, repeats: jobs }
    process.stdout.write(`${JSON.stringify(result, null, 2)}\n`)
    return
  }
  process.stdout.write(
    `${tableOf(repeats)}\nJob times include waiting and start-up. ${simulated}\n`,
  )
}

function tableOf(repeats: readonly Repeat[]): string {
  const figures = rows.map((row) => figuresOf(row, repeats))
  const head = ['', 'fixed', 'shared', 'gain', 'gain of each repeat', 'aim']
  const table = new Table({ head, style: { head: [], border: [], compact: true } })
  for (const { what, fixed, shared, gain, gains = [], aim } of figures) {
    const each = gains.map((value) => value.toFixed(2)).join(', ')
    const verdict =
      aim === undefined || gain === undefined ? '' : `${aim}: ${gain >= aim ? 'met' : 'missed'}`
    table.push([what, fixed.toFixed(1), shared.toFixed(1), gain?.toFixed(2) ?? '', each, verdict])
  }
  return `${repeats.length === 1 ? 'One repeat' : `Means of ${repeats.length} repeats`}:\n${table}`
}

function say(text: string): void {
  process.stderr.write(`${text}\n`)
}

function usageProblem(): string | undefined {
  if (!/^[1-9]\d*$/.test(flags.repeats)) return '--repeats must be a whole number from 1'
  try {
    if (flags.chart !== undefined) accessSync(dirname(flags.chart), constants.W_OK)
    return hostsProblem()
  } catch (error) {
    return `--chart: ${(error as Error).message}`
  }
}

const problem = usageProblem()
if (flags.quick) {
  const skipped = 'it has no quick form; --small takes about three minutes a repeat'
  process.stdout.write(flags.json ? `${JSON.stringify({ skipped })}\n` : `skipped: ${skipped}\n`)
} else if (problem !== undefined) {
  say(problem)
  process.exitCode = 2
} else {
  // Test hosts run dist/.
  const build = join(import.meta.dirname, '..', '..', 'src', 'build.mjs')
  execFileSync(process.execPath, [build], { stdio: ['ignore', 2, 2] })
  program('mpi')
  const engines = { spark: program('spark'), dask: program('dask') }
  const repeats: Repeat[] = []
  for (let seed = 1; seed <= Number(flags.repeats); seed++) {
    const { fixed, shared } = await repeat(seed, engines)
    repeats.push({ fixed, shared })
    if (seed === 1 && flags.chart !== undefined)
      writeFileSync(flags.chart, drawShares(fixed, shared))
    // A later repeat may fail, or be interrupted.
    if (seed < Number(flags.repeats)) say(tableOf(repeats))
  }
  print(repeats)
}
