/** Compiles a simulator into one file, and runs it in processes of its own (`runner.ts`). */
import { type ChildProcess, fork } from 'node:child_process'
import { mkdirSync, mkdtempSync, rmSync } from 'node:fs'
import { join } from 'node:path'
import { bundle } from '../support/bundle.ts'
import { interruptions } from './interruption.ts'
import { type Mutant, plant } from './mutants.ts'
import { replayCommand } from './report.ts'
import type { Answer, Order } from './runner.ts'
import { simulatorOf } from './worlds.ts'

const bundles = join(import.meta.dirname, '..', '..', 'build', 'simulators')

const nodeFlags = ['--expose-gc', '--max-semi-space-size=32']
/** A process that spends this long on one seed, in real time, hangs. */
const hangMs = 1_800_000

/** The user has ended the work. */
export class Interrupted extends Error {}

/** Compiles the simulator of a world for the time of `use`, which gets the program's path. */
export async function withSimulator<T>(
  world: string,
  mutant: Mutant | undefined,
  use: (program: string) => Promise<T>,
): Promise<T> {
  const programs = { 'src/simulator': `test/simulation/${simulatorOf(world)}` }
  const planted = mutant && plant(mutant)
  mkdirSync(bundles, { recursive: true })
  const directory = mkdtempSync(join(bundles, '/'))
  try {
    await bundle(programs, directory, (path, text) => planted?.get(path) ?? text)
    return await use(join(directory, 'src', 'simulator.mjs'))
  } finally {
    rmSync(directory, { recursive: true, force: true })
  }
}

/** Runs one seed. Rejects if the process ends, or with `Interrupted`. */
export type Ask = (order: Order) => Promise<Answer>

/** Keeps one process of a simulator for the time of `use`, or until `signal` is aborted. */
export async function withRunner<T>(
  program: string,
  signal: AbortSignal | undefined,
  use: (ask: Ask) => Promise<T>,
): Promise<T> {
  if (signal?.aborted) throw new Interrupted()
  const child = fork(program, { serialization: 'advanced', execArgv: nodeFlags })
  const kill = () => child.kill('SIGKILL')
  signal?.addEventListener('abort', kill)
  try {
    return await use((order) => ask(child, order, signal))
  } finally {
    signal?.removeEventListener('abort', kill)
    kill()
  }
}

function ask(child: ChildProcess, order: Order, signal?: AbortSignal): Promise<Answer> {
  return new Promise((resolve, reject) => {
    const fail = (what: string) => {
      const replay =
        order.plan === undefined ? `\nreplay: ${replayCommand({ seed: order.seed })}` : ''
      reject(new Error(`the process of seed ${order.seed} ${what}${replay}`))
    }
    const hang = setTimeout(fail, hangMs, 'hangs')
    const ended = (code: number | null, by: NodeJS.Signals | null) => {
      clearTimeout(hang)
      // Ctrl-C ends a process that is still loading.
      if (signal?.aborted || interruptions.some((each) => each === by)) reject(new Interrupted())
      else fail(`ended with ${by ?? code}`)
    }
    child.once('exit', ended)
    child.once('message', (answer) => {
      clearTimeout(hang)
      child.off('exit', ended)
      resolve(answer as Answer)
    })
    const { exitCode, signalCode } = child
    if (exitCode !== null || signalCode !== null) ended(exitCode, signalCode)
    // The end of the process explains well enough why an order does not reach it.
    else child.send(order, () => undefined)
  })
}
