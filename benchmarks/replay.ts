/**
 * Replays a job log in the Standard Workload Format on a cluster in memory, and compares the waits
 * with those under a reference scheduler. Without a log, it generates one.
 *
 * node build/benchmarks/replay.js [--log FILE] [--jobs N] [--skip N] [--agents N] [--cpus N] [--mem MB]
 *   [--load PERCENT] [--speedup N] [--seed N] [--chart FILE] [--json] [--quick]
 */
import { accessSync, constants, writeFileSync } from 'node:fs'
import { basename, dirname } from 'node:path'
import { parseArgs } from 'node:util'
import Table from 'cli-table3'
import type { Result } from '../protocol/result.ts'
import { counted } from '../src/base/counted.ts'
import { figure } from '../src/bench/testbed.ts'
import { scheduleByMeseta } from './support/replay/cluster.ts'
import { generateLog } from './support/replay/generated-log.ts'
import { scheduleByReference } from './support/replay/reference.ts'
import { parseJobLog, readJobLog } from './support/replay/swf.ts'
import { compareWaits, drawWaits } from './support/replay/waits.ts'
import { loadOf, workloadOf } from './support/replay/workload.ts'

const { quick, json, log, chart, ...numbers } = orRefuse(
  () =>
    parseArgs({
      options: {
        quick: { type: 'boolean' },
        json: { type: 'boolean' },
        log: { type: 'string' },
        chart: { type: 'string' },
        jobs: { type: 'string' },
        skip: { type: 'string' },
        agents: { type: 'string' },
        cpus: { type: 'string' },
        mem: { type: 'string' },
        load: { type: 'string' },
        speedup: { type: 'string' },
        seed: { type: 'string' },
      },
    }).values,
)
const seed = wholeNumber('seed') ?? 1
const choices = {
  jobs: wholeNumber('jobs') ?? (quick ? 10 : 200),
  skip: wholeNumber('skip', 0) ?? 0,
  agents: wholeNumber('agents'),
  cpus: wholeNumber('cpus'),
  mem: wholeNumber('mem'),
  load: wholeNumber('load'),
  speedup: wholeNumber('speedup'),
}
if (chart !== undefined)
  orRefuse(() => accessSync(dirname(chart), constants.W_OK), `cannot write ${chart}: `)

const jobLog = unwrap(
  log === undefined ? parseJobLog(generateLog(choices.skip + choices.jobs, seed)) : readJobLog(log),
)
const workload = unwrap(workloadOf(jobLog, choices))
const { agents, size, jobs, speedup, leftOut } = workload
const load = loadOf(workload)
const source = log === undefined ? 'a generated log' : basename(log)
const subtitle = `${counted(jobs.length, 'job')} of ${source} on ${counted(agents, 'agent')} of ${counted(size.cpus, 'CPU')}`
const notes = [
  Number.isFinite(load) && `The jobs ask for ${figure(load)} % of the CPUs.`,
  speedup > 1 && `The log's times are divided by ${figure(speedup)}, and so are the waits.`,
  leftOut.tooLarge > 0 && `Left out as too large for the cluster: ${figure(leftOut.tooLarge)}.`,
  leftOut.incomplete > 0 &&
    `Left out for lack of a submit time, a run time or processors: ${figure(leftOut.incomplete)}.`,
].filter((note) => note !== false)
if (!json) process.stdout.write(`${[subtitle, ...notes].join('\n')}\n`)

const meseta = await scheduleByMeseta(workload, seed, showProgress).catch((error: Error) =>
  exit(1, `the replay failed: ${error.message}`),
)
const waits = compareWaits(workload, { meseta, reference: scheduleByReference(workload) })
if (json) {
  const figures = { log, seed, jobs: jobs.length, agents, cpus: size.cpus, load, speedup, leftOut }
  process.stdout.write(`${JSON.stringify({ ...figures, waits })}\n`)
} else {
  const table = new Table({
    head: ['wait, s', 'Meseta', 'reference'],
    colAligns: ['left', 'right', 'right'],
    style: { head: [], border: [], compact: true },
  })
  table.push(...waits.map((row) => [row.what, figure(row.meseta), figure(row.reference)]))
  process.stdout.write(`${table}\n`)
}
if (chart !== undefined)
  orRefuse(() => writeFileSync(chart, drawWaits(waits, subtitle, notes)), `cannot write ${chart}: `)

function showProgress(started: number): void {
  if (!process.stderr.isTTY) return
  const line = started < jobs.length ? `${started} of ${jobs.length} jobs have started` : ''
  process.stderr.write(`\r\x1b[K${line}`)
}

function wholeNumber(option: keyof typeof numbers, least = 1): number | undefined {
  const given = numbers[option]
  if (given === undefined) return undefined
  const digits = option === 'load' ? given.replace(/%$/, '') : given
  if (/^\d{1,9}$/.test(digits) && Number(digits) >= least) return Number(digits)
  return exit(2, `--${option} takes a whole number from ${least}, not '${given}'`)
}

function unwrap<T>(result: Result<T>): T {
  return result.ok ? result.value : exit(2, result.error)
}

function orRefuse<T>(attempt: () => T, prefix = ''): T {
  try {
    return attempt()
  } catch (error) {
    return exit(2, `${prefix}${(error as Error).message}`)
  }
}

function exit(code: number, message: string): never {
  process.stderr.write(`${message}\n`)
  process.exit(code)
}
