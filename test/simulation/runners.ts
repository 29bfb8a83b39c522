/** The processes of a campaign (`runner.ts`), from the parent's side. */
import { type ChildProcess, fork } from 'node:child_process'
import { dirname, join } from 'node:path'
import { programArgs } from '../support/program.ts'
import { interruptions } from './interruption.ts'
import { isPlanted } from './mutants.ts'
import type { Answer, Order } from './runner.ts'

/** The result of a run, the reason for the end of the process, or nothing after an interruption. */
export type Outcome = Answer | string | undefined

/** A different heap size from that of the first run. */
const otherHeap = ['--max-semi-space-size=1', '--max-old-space-size=200']

/** Ends when its parent disconnects or ends. */
export function startRunner(flags: readonly string[] = []): ChildProcess {
  const args = runnerArgs()
  return fork(args.at(-1) as string, {
    serialization: 'advanced',
    execArgv: [...args.slice(0, -1), ...flags, '--expose-gc'],
  })
}

/** A runner is compiled as this process is, so that it has the same mutant. */
function runnerArgs(): readonly string[] {
  const { execArgv, argv } = process
  if (isPlanted()) return [...execArgv, join(dirname(argv[1] as string), 'runner.mjs')]
  const path = join(import.meta.dirname, 'runner.ts')
  return execArgv.includes('tsx') ? [...execArgv, path] : programArgs(path)
}

/** Runs a seed. An abort ends the process. */
export function ask(runner: ChildProcess, order: Order, signal?: AbortSignal): Promise<Outcome> {
  return new Promise((resolve) => {
    const settle = (outcome: Outcome) => {
      runner.off('message', heard)
      runner.off('exit', ended)
      signal?.removeEventListener('abort', abandon)
      resolve(outcome)
    }
    const heard = (answer: unknown) => settle(answer as Answer)
    const ended = (exit: number | null, by: NodeJS.Signals | null) => {
      // Ctrl-C ends a process that is still loading.
      const isInterrupted = signal?.aborted || interruptions.some((each) => each === by)
      settle(
        isInterrupted ? undefined : `the process of seed ${order.seed} ended with ${by ?? exit}`,
      )
    }
    const abandon = () => runner.kill('SIGKILL')
    runner.once('message', heard)
    runner.once('exit', ended)
    signal?.addEventListener('abort', abandon)
    const { exitCode, signalCode } = runner
    if (exitCode !== null || signalCode !== null) ended(exitCode, signalCode)
    else if (signal?.aborted) abandon()
    // The end of the process explains well enough why an order does not reach it.
    else runner.send(order, () => undefined)
  })
}

/** Runs a seed in a fresh process with another heap size. The hash must be the same. */
export async function askAnother(order: Order, signal?: AbortSignal): Promise<Outcome> {
  const runner = startRunner(otherHeap)
  const outcome = await ask(runner, order, signal)
  if (runner.connected) runner.disconnect()
  return outcome
}
