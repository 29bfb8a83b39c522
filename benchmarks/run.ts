/**
 * Runs benchmarks, each in a fresh process on compiled code, and summarises the results.
 * support/options.ts has the usage, and docs/internals/benchmarks.md the method.
 */
import { spawn, spawnSync } from 'node:child_process'
import { writeFileSync } from 'node:fs'
import { cpus, platform, release } from 'node:os'
import { join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { fairTimeout } from '../test/support/fair-time.ts'
import { benchmarks, help, ownOptions, usage } from './support/options.ts'
import { REPEATS } from './support/sharing/workload.ts'

/** It installs engines and takes long, so it runs only if it is named. */
const onRequest = 'sharing'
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
      ...Object.fromEntries([...ownOptions].map(([option, { type }]) => [option, { type }])),
      help: { type: 'boolean', default: false },
      quick: { type: 'boolean', default: false },
      json: { type: 'string' },
      repeats: { type: 'string' },
    },
  }),
)

process.exitCode = await main()

async function main(): Promise<number> {
  const known = Object.keys(benchmarks)
  const unknown = positionals.find((name) => !known.includes(name))
  if (unknown !== undefined) {
    process.stderr.write(`there is no benchmark ${unknown}; there are ${known.join(', ')}\n`)
    return 2
  }
  if (flags.help) {
    process.stdout.write(help(positionals.length > 0 ? positionals : known))
    return 0
  }
  for (const [option, { names }] of ownOptions) {
    if (!(option in flags) || positionals.filter((name) => names.includes(name)).length === 1)
      continue
    process.stderr.write(`--${option} needs the name of one benchmark: ${names.join(' or ')}\n`)
    return 2
  }
  const build = [join(root, 'src', 'build.mjs'), '--development']
  if (spawnSync(process.execPath, build, { stdio: 'inherit' }).status !== 0) return 1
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
    process.stderr.write(`${(error as Error).message}\n${usage}`)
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
    if (ownOptions.get(option)?.names.includes(name))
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
