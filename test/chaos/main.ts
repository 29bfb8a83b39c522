/**
 * `npm run chaos`: runs a whole cluster under faults, and prints a table of the results. Exit code
 * 0 if nothing was lost or done twice, 1 after a violation, 2 for bad usage, 130 if interrupted.
 *
 * npm run chaos -- [--seconds 180] [--faults N] [--every 5] [--rate 50] [--seed TEXT] [--json]
 *                  [--report DIR]
 *
 * Each fault starts `--every` seconds after the cluster has recovered from the previous one, until
 * the time is over or the number of faults is reached.
 *
 * A run that fails keeps its seed, its faults, every status and the logs of masters and agents in a
 * new folder of `--report` (default `reports`). The seed repeats the faults, but not their timing.
 *
 * It runs in a network of its own, so that a leader can be isolated. Where that is impossible, this
 * fault is left out, and the reason is printed.
 */
import { spawn } from 'node:child_process'
import { randomInt } from 'node:crypto'
import { parseArgs } from 'node:util'
import { inOwnNetwork, networkProblem } from '../support/network.ts'
import { Evidence } from './evidence.ts'
import { renderResult } from './report.ts'
import { type RunOptions, run } from './run.ts'

/** Set in the process inside that network: `yes`, or the reason why there is none. */
const networkVariable = 'MESETA_CHAOS_NETWORK'

// An interrupted run may still be waiting for something.
process.exit(await main())

async function main(): Promise<number> {
  const settings = readSettings()
  if (typeof settings === 'string') {
    process.stderr.write(`${settings}\n`)
    return 2
  }
  const network = process.env[networkVariable]
  return network === undefined ? startInNetwork() : perform(settings, network)
}

type Settings = Omit<RunOptions, 'network' | 'onEvent' | 'signal' | 'onLogs'> & {
  readonly json: boolean
  readonly report: string
}

function readSettings(): Settings | string {
  const text = { type: 'string' } as const
  const flag = { type: 'boolean', default: false } as const
  try {
    const { values } = parseArgs({
      options: {
        seconds: text,
        faults: text,
        every: text,
        rate: text,
        seed: text,
        json: flag,
        report: text,
      },
    })
    return {
      seconds: positive('--seconds', values.seconds, 180),
      faults: positive('--faults', values.faults, Number.POSITIVE_INFINITY),
      calmSeconds: positive('--every', values.every, 5),
      tasksPerSecond: positive('--rate', values.rate, 50),
      seed: values.seed ?? String(randomInt(1e9)),
      report: values.report ?? 'reports',
      json: values.json,
    }
  } catch (error) {
    return (error as Error).message
  }
}

function positive(flag: string, given: string | undefined, preset: number): number {
  const value = given === undefined ? preset : Number(given)
  if (!(value > 0)) throw new Error(`${flag} must be a number above 0, not ${given}`)
  return value
}

/** Restarts this program in a network of its own if possible. Resolves with its exit code. */
async function startInNetwork(): Promise<number> {
  const problem = networkProblem()
  const own = [process.execPath, ...process.execArgv, ...process.argv.slice(1)]
  // The child ends with this process, whatever ends it, and takes all others along.
  const bound = ['setpriv', '--pdeathsig', 'KILL', ...own]
  const [program = '', ...args] = problem === undefined ? inOwnNetwork(bound) : own
  const child = spawn(program, args, {
    stdio: 'inherit',
    env: { ...process.env, [networkVariable]: problem ?? 'yes' },
  })
  // Ctrl-C reaches both processes, other signals only this one.
  process.on('SIGINT', () => {})
  process.on('SIGTERM', () => child.kill('SIGTERM'))
  return new Promise((resolve) => {
    child.once('error', (error) => {
      process.stderr.write(`${error.message}\n`)
      resolve(1)
    })
    child.once('exit', (code) => resolve(code ?? 1))
  })
}

async function perform({ json, report, ...options }: Settings, network: string): Promise<number> {
  const evidence = new Evidence()
  const output = json ? process.stderr : process.stdout
  const say = (line: string) => {
    evidence.note(line)
    output.write(`${line}\n`)
  }
  const failed = (why: string) => {
    evidence.note(why)
    output.write(`seed ${options.seed} and the logs are in ${evidence.keep(report, options)}\n`)
    return 1
  }
  say(`seed ${options.seed}`)
  if (network !== 'yes') say(`the leader is not cut off, as there are no networks here: ${network}`)
  const interruption = new AbortController()
  for (const signal of ['SIGINT', 'SIGTERM'] as const) {
    process.on(signal, () => interruption.abort(new Error(signal)))
  }
  const onEvent = (atMs: number, what: string) =>
    say(`${(atMs / 1000).toFixed(1).padStart(7)} s  ${what}`)
  try {
    const { signal } = interruption
    const onLogs = (directory: string) => evidence.addLogs(directory)
    const result = await run({ ...options, network: network === 'yes', onEvent, onLogs, signal })
    const text = json ? JSON.stringify(result) : renderResult(result)
    process.stdout.write(`${text}\n`)
    return result.violations.length === 0 ? 0 : failed(result.violations.join('\n'))
  } catch (error) {
    if (interruption.signal.aborted) return 130
    const text = error instanceof Error ? (error.stack ?? error.message) : String(error)
    process.stderr.write(`${text}\n`)
    return failed(text)
  }
}
