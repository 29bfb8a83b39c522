/** Runs one check of a release, with its output in a file. */
import { spawn } from 'node:child_process'
import { closeSync, openSync, readFileSync } from 'node:fs'
import { stripVTControlCharacters } from 'node:util'
import { until } from '../support/wait.ts'

/** A check passes if its command exits with 0. */
export interface Check {
  readonly name: string
  readonly command: readonly [program: string, ...args: string[]]
}

export interface Attempt {
  readonly hasPassed: boolean
  readonly durationMs: number
  /** The count of tests if the command printed one, and why it failed. */
  readonly summary: string
}

export interface CheckOptions {
  readonly cwd: string
  readonly log: string
  readonly timeoutMs: number
  readonly signal: AbortSignal
}

/** How long a check's processes may take to stop their clusters. */
const graceMs = 30_000

export async function runCheck(
  { command: [program, ...args] }: Check,
  { cwd, log, timeoutMs, signal }: CheckOptions,
): Promise<Attempt> {
  const startedMs = performance.now()
  const output = openSync(log, 'w')
  const child = spawn(program, args, {
    cwd,
    detached: true,
    // With this, a test that lacks its program fails instead of being skipped.
    env: { ...process.env, CI: 'true' },
    stdio: ['ignore', output, output],
  })
  closeSync(output)
  const problem = await new Promise<string | undefined>((resolve) => {
    const end = (why?: string) => {
      clearTimeout(timer)
      signal.removeEventListener('abort', onAbort)
      resolve(why)
    }
    const onAbort = () => end('interrupted')
    const timer = setTimeout(end, timeoutMs, 'timed out')
    signal.addEventListener('abort', onAbort)
    child.once('error', (error) => end(error.message))
    child.once('exit', (code, killer) =>
      end(code === 0 ? undefined : (killer ?? `exit code ${code}`)),
    )
  })
  if (child.pid !== undefined) await stopGroup(child.pid)
  const text = stripVTControlCharacters(readFileSync(log, 'utf8'))
  const counts = text.match(/^\d+ passed, \d+ failed, \d+ skipped$/gm)?.at(-1)
  return {
    hasPassed: problem === undefined,
    durationMs: performance.now() - startedMs,
    summary: [counts, problem].filter(Boolean).join('; '),
  }
}

async function stopGroup(leader: number): Promise<void> {
  const send = (signal: NodeJS.Signals | 0): boolean => {
    try {
      return process.kill(-leader, signal)
    } catch {
      // The group is empty.
      return false
    }
  }
  send('SIGTERM')
  await until(() => !send(0), { what: 'the check to stop', timeoutMs: graceMs }).catch(() =>
    send('SIGKILL'),
  )
}
