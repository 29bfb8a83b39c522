/**
 * Python's `meseta.Pool` on a cluster with two CPUs, beside Dask and `ProcessPoolExecutor` with two workers.
 *
 * node build/benchmarks/pool.js [--quick] [--json] [--repeats N]
 *
 * The pool's time includes its start and its shutdown. Dask is already running, and has run a first bag.
 * A second cluster then shows what entities cost while they wait for their jobs.
 */
import { execFile, spawn } from 'node:child_process'
import { once } from 'node:events'
import { existsSync, mkdtempSync, rmSync } from 'node:fs'
import { tmpdir } from 'node:os'
import { join, resolve } from 'node:path'
import { createInterface } from 'node:readline'
import { parseArgs, promisify } from 'node:util'
import Table from 'cli-table3'
import { figure } from '../src/bench/testbed.ts'
import { installedCommand } from '../src/installed.ts'
import { prefixOf } from '../test/engines/programs.ts'
import { pathWithCommand, python } from '../test/support/python.ts'
import { median } from './support/statistics.ts'
import { measureWaiting } from './support/waiting-entities.ts'

const { values: flags } = parseArgs({
  options: {
    quick: { type: 'boolean', default: false },
    json: { type: 'boolean', default: false },
    repeats: { type: 'string', default: '3' },
  },
})
// This file runs from `build/benchmarks`.
const root = resolve(import.meta.dirname, '..', '..')
const pythons = { pool: python, processes: python, dask: join(prefixOf('dask'), 'bin', 'python') }
type Executor = keyof typeof pythons

if (!existsSync(python)) {
  const problem = `${python} is missing. As root, type: node src/setup.mjs --all`
  process.stdout.write(
    flags.json ? `${JSON.stringify({ benchmark: 'pool', problem })}\n` : `${problem}\n`,
  )
  process.exit()
}
if (!existsSync(pythons.dask))
  process.stderr.write('To compare with Dask: node --import tsx test/engines/install.ts dask\n')

const cases = [
  {
    name: 'calls that do nothing',
    work: 'nothing',
    count: flags.quick ? 1000 : 100_000,
    other: 'dask',
  },
  {
    name: 'calls of 100 ms of CPU time',
    work: 'spin',
    count: flags.quick ? 4 : 200,
    other: 'processes',
  },
  { name: 'submit until its result', work: 'nothing', count: 1, other: undefined },
] as const

const folder = mkdtempSync(join(tmpdir(), 'meseta-pool-'))
const [node = '', ...command] = installedCommand()
const env = {
  PATH: pathWithCommand(folder, [node, ...command]),
  PYTHONPATH: `${root}/src/python`,
  PYTHONPYCACHEPREFIX: join(folder, 'cache'),
  XDG_STATE_HOME: join(folder, 'state'),
  MESETA_AGENT_NAMES: 'false',
}
const size = ['--agents=1', '--resources=cpus:2;mem:2048']
const up = spawn(node, [...command, 'up', '--temporary', '--port=0', '--http-port=0', ...size], {
  env,
  stdio: ['ignore', 'pipe', 'inherit'],
})
const ended = once(up, 'close')
const address = (async () => {
  for await (const line of createInterface(up.stdout)) {
    const [, url] = /^ +export MESETA_NATS_URL='?([^'\s]+)/.exec(line) ?? []
    if (url !== undefined) return url
  }
  throw new Error('the cluster did not start')
})().finally(() => up.stdout.resume())

async function secondsOf(executor: Executor, work: string, count: number): Promise<number> {
  const args = [`${root}/benchmarks/support/sdk-pool.py`, executor, work, `${count}`]
  const own = executor === 'dask' ? { PATH: env.PATH } : { ...env, MESETA_NATS_URL: await address }
  return Number((await promisify(execFile)(pythons[executor], args, { env: own })).stdout)
}

try {
  // It compiles the package, as pip would.
  await secondsOf('pool', 'nothing', 1)
  const figures = []
  for (const { name, work, count, other } of cases) {
    const own: number[] = []
    const others: number[] = []
    for (let round = 0; round < (flags.quick ? 1 : Number(flags.repeats)); round++) {
      own.push(await secondsOf('pool', work, count))
      if (other && existsSync(pythons[other])) others.push(await secondsOf(other, work, count))
    }
    figures.push({ name, count, seconds: own, other, other_seconds: others })
  }
  const waiting = await measureWaiting(
    flags.quick
      ? { entities: 50, settleMs: 0, windowMs: 1000 }
      : { entities: 1000, settleMs: 20_000, windowMs: 20_000 },
  )
  if (flags.json)
    process.stdout.write(`${JSON.stringify({ benchmark: 'pool', figures, waiting })}\n`)
  else {
    const head = [
      '',
      'seconds',
      'all runs',
      'per second',
      'beside',
      'its seconds',
      'ratio of rates',
    ]
    const table = new Table({ head, style: { head: [], border: [] } })
    const titles = { dask: 'dask.bag', processes: 'ProcessPoolExecutor' }
    for (const { name, count, seconds, other, other_seconds } of figures) {
      const own = median(seconds)
      const theirs = other && other_seconds.length > 0 ? median(other_seconds) : undefined
      table.push([
        `${figure(count)} ${name}`,
        own.toFixed(2),
        seconds.map((each) => each.toFixed(2)).join('; '),
        figure(count / own),
        other ? titles[other] : '-',
        theirs?.toFixed(2) ?? '-',
        theirs === undefined ? '-' : (theirs / own).toFixed(2),
      ])
    }
    const { entities, running, cores, idleCores } = waiting
    const cost = `${cores.toFixed(3)} cores for the whole cluster, ${idleCores.toFixed(3)} without them`
    const name = `${figure(entities)} entities that wait for jobs, of which ${running} run`
    table.push([name, { colSpan: head.length - 1, content: cost }])
    process.stdout.write(`${table}\n`)
  }
} finally {
  up.kill('SIGINT')
  await ended
  rmSync(folder, { recursive: true, force: true })
}
