/**
 * Runs benchmarks, each in a fresh process on compiled code, and summarises the results.
 *
 * npm run bench -- [names] [--quick] [--json FILE] [options of a benchmark]
 *
 * Without names all are run, except `sharing`. `--quick` only checks that they work; its figures mean
 * little. `--json` writes all figures to one file, with the commit and the machine. The other options
 * go to the one named benchmark that has them: see docs/internals/benchmarks.md.
 */
import { spawn, spawnSync } from 'node:child_process'
import { existsSync, writeFileSync } from 'node:fs'
import { cpus, platform, release } from 'node:os'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { fairTimeout } from '../test/support/fair-time.ts'
import { REPEATS } from './support/sharing/workload.ts'

/** In the order in which they run: first what users notice most. */
const benchmarks = [
  'offers',
  'launch',
  'executors',
  'saturation',
  'failover',
  'answers',
  'scale',
  'sizes',
  'services',
  'plan',
  'arrays',
  'queue',
  'replay',
  'traffic',
  'names',
  'gateway',
  'gateway-tasks',
  'sdk',
  'python',
  'pool',
  'proxy',
  'output',
  'memory',
  'agent-memory',
  'allocator',
  'allocation',
  'bookkeeping',
  'registrar',
  'actors',
  'entities',
  'entity-reads',
  'entity-outage',
  'entity-overload',
  'frozen-disk',
  'tracing',
  'log',
  'responsiveness',
  'idle',
  'security',
  'sharing',
]
/** It installs engines and takes long, so it runs only if it is named. */
const onRequest = 'sharing'
/** The options that are passed on: the name of the value, if there is one, and the benchmarks that have them. */
const ownOptions: Readonly<Record<string, { value?: string; names: readonly string[] }>> = {
  agents: {
    value: 'N',
    names: ['offers', 'gateway', 'sdk', 'sizes', 'scale', 'memory', 'saturation', 'replay'],
  },
  busy: { value: 'N', names: ['failover'] },
  codecs: { names: ['launch'] },
  changed: { value: 'PERCENT', names: ['sdk'] },
  chart: { value: 'FILE', names: ['gateway', 'sharing', 'saturation', 'replay'] },
  cpus: { value: 'N', names: ['replay'] },
  exclusive: { names: ['offers'] },
  frameworks: { value: 'N', names: ['offers'] },
  'in-flight': { value: 'N', names: ['log'] },
  'interval-ms': { value: 'N', names: ['offers'] },
  jobs: { value: 'N', names: ['replay'] },
  'linger-ms': { value: 'N', names: ['log'] },
  load: { value: 'PERCENT', names: ['replay'] },
  loads: { value: 'PERCENTS', names: ['saturation'] },
  log: { value: 'FILE', names: ['replay'] },
  mem: { value: 'MB', names: ['replay'] },
  mesos: { value: 'PROGRAM', names: ['gateway', 'gateway-tasks'] },
  only: {
    value: 'PART',
    names: ['entities', 'entity-reads', 'entity-outage', 'entity-overload', 'tracing', 'log'],
  },
  part: { value: 'PART', names: ['actors', 'answers', 'failover', 'launch', 'sizes'] },
  profile: {
    value: 'DIR',
    names: [
      'offers',
      'launch',
      'executors',
      'gateway',
      'proxy',
      'services',
      'arrays',
      'sizes',
      'entities',
      'responsiveness',
    ],
  },
  repeats: {
    value: 'N',
    names: [
      'gateway',
      'gateway-tasks',
      'python',
      'pool',
      'executors',
      'sharing',
      'saturation',
      'tracing',
      'services',
      'arrays',
      'sizes',
      'responsiveness',
    ],
  },
  rounds: { value: 'N', names: ['names'] },
  rows: { value: 'PATTERN', names: ['responsiveness'] },
  seconds: { value: 'N', names: ['names'] },
  seed: { value: 'N', names: ['replay'] },
  services: { value: 'N', names: ['names'] },
  sizes: { value: 'LIST', names: ['responsiveness'] },
  skip: { value: 'N', names: ['replay'] },
  small: { names: ['sharing'] },
  speedup: { value: 'N', names: ['replay'] },
  transport: { value: 'LIST', names: ['gateway'] },
}
/** Quick runs, whose figures mean nothing, share the machine. */
const jobs = { quick: 3, full: 1 }
/** Maximum duration of a benchmark, ms of fair time, after which it counts as hanging. */
const limitMs = { quick: 60_000, full: 20 * 60_000, repeat: 30 * 60_000 }

const root = resolve(import.meta.dirname, '..')
const compiled = join(root, 'build', 'benchmarks')

interface Outcome {
  readonly name: string
  readonly seconds: number
  /** The reason for a failure; undefined after a success. */
  readonly problem: string | undefined
  /** Its output, if that was JSON. */
  readonly result: unknown
}

const { values: flags, positionals } = usable(() =>
  parseArgs({
    allowPositionals: true,
    options: {
      ...Object.fromEntries(
        Object.entries(ownOptions).map(([option, { value }]) => [
          option,
          { type: value === undefined ? 'boolean' : 'string' } as const,
        ]),
      ),
      quick: { type: 'boolean', default: false },
      json: { type: 'string' },
      repeats: { type: 'string' },
    },
  }),
)

process.exitCode = await main()

async function main(): Promise<number> {
  for (const [option, { names }] of Object.entries(ownOptions)) {
    if (!(option in flags) || positionals.filter((name) => names.includes(name)).length === 1)
      continue
    process.stderr.write(`--${option} needs the name of one benchmark: ${names.join(' or ')}\n`)
    return 2
  }
  const build = [join(root, 'src', 'build.mjs'), '--development']
  if (spawnSync(process.execPath, build, { stdio: 'inherit' }).status !== 0) return 1
  const known = benchmarks.filter((name) => existsSync(join(compiled, `${name}.js`)))
  const unknown = positionals.find((name) => !known.includes(name))
  if (unknown !== undefined) {
    process.stderr.write(`there is no benchmark ${unknown}; there are ${known.join(', ')}\n`)
    return 2
  }
  const outcomes: Outcome[] = []
  const usual = known.filter((name) => name !== onRequest)
  const names = (positionals.length > 0 ? positionals : usual).values()
  const worker = async () => {
    for (const name of names) {
      if (!flags.quick) process.stdout.write(`\n${name}\n`)
      outcomes.push(await runOne(name))
    }
  }
  await Promise.all(Array.from({ length: flags.quick ? jobs.quick : jobs.full }, worker))
  process.stdout.write('\n')
  for (const { name, seconds, problem } of outcomes) {
    process.stdout.write(
      `${problem === undefined ? 'ran   ' : 'failed'} ${name.padEnd(15)} ${seconds.toFixed(1)} s${problem ? `  ${problem}` : ''}\n`,
    )
  }
  if (flags.json !== undefined) writeFileSync(flags.json, `${JSON.stringify(report(outcomes))}\n`)
  return outcomes.some(({ problem }) => problem !== undefined) ? 1 : 0
}

/** Parses the arguments. Wrong ones end the program with a sentence. */
function usable<T>(parse: () => T): T {
  try {
    return parse()
  } catch (error) {
    const usage = 'npm run bench -- [names] [--quick] [--json FILE] [options of a benchmark]'
    const options = Object.entries(ownOptions).map(
      ([option, { value = '', names }]) =>
        `  ${`--${option} ${value}`.padEnd(20)}${names.join(', ')}\n`,
    )
    process.stderr.write(`${(error as Error).message}\n${usage}\n${options.join('')}`)
    process.exit(2)
  }
}

/** Runs a benchmark. Its tables go to the terminal, or its JSON into the result. */
async function runOne(name: string): Promise<Outcome> {
  const wantsJson = flags.json !== undefined
  const isHeld = wantsJson || flags.quick
  // `--codecs` replaces single modules, and the build merges them into chunks.
  const args =
    'codecs' in flags
      ? [...process.execArgv, join(root, 'benchmarks', `${name}.ts`)]
      : [join(compiled, `${name}.js`)]
  if (flags.quick) args.push('--quick')
  if (wantsJson) args.push('--json')
  for (const [option, value] of Object.entries(flags))
    if (ownOptions[option]?.names.includes(name))
      args.push(value === true ? `--${option}` : `--${option}=${value}`)
  const begin = performance.now()
  const child = spawn(process.execPath, args, {
    stdio: ['ignore', isHeld ? 'pipe' : 'inherit', 'inherit'],
  })
  let output = ''
  child.stdout?.setEncoding('utf8').on('data', (chunk: string) => {
    output += chunk
  })
  let late = false
  const fullMs =
    name === onRequest
      ? limitMs.repeat * (Number(flags.repeats) || REPEATS)
      : limitMs.full * (Number(flags.repeats) || 1)
  const disarm = fairTimeout(flags.quick ? limitMs.quick : fullMs, () => {
    late = true
    child.kill('SIGKILL')
  })
  const status = await new Promise<string | undefined>((settle) => {
    child.once('error', (error) => settle(error.message))
    child.once('close', (code, signal) =>
      settle(code === 0 ? undefined : `ended with ${signal ?? code}`),
    )
  })
  disarm()
  const seconds = (performance.now() - begin) / 1000
  if (flags.quick && !wantsJson) process.stdout.write(`\n${name}\n${output}`)
  const problem = late ? `took longer than ${seconds.toFixed(0)} s` : status
  if (!wantsJson || problem !== undefined) return { name, seconds, problem, result: undefined }
  try {
    return { name, seconds, problem, result: JSON.parse(output) }
  } catch (error) {
    return { name, seconds, problem: `no JSON: ${(error as Error).message}`, result: undefined }
  }
}

function report(outcomes: readonly Outcome[]) {
  const git = spawnSync('git', ['rev-parse', 'HEAD'], { cwd: root, encoding: 'utf8' })
  return {
    commit: git.status === 0 ? git.stdout.trim() : null,
    quick: flags.quick,
    node: process.version,
    system: `${platform()} ${release()}`,
    cpus: cpus().map(({ model }) => model),
    benchmarks: outcomes,
  }
}
