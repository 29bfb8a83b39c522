/** Runs a command so that none of its processes outlives it, or this process. `reaper.pl` says how. */
import { spawn } from 'node:child_process'
import { closeSync, openSync } from 'node:fs'
import { join } from 'node:path'

export interface ReapedOptions {
  readonly cwd: string
  readonly env: NodeJS.ProcessEnv
  /** The file that gets the output. Default: our standard error. */
  readonly log?: string
  /** How long processes may take to clean up after SIGTERM. */
  readonly graceSeconds: number
  /** Ends the command early. */
  readonly signal: AbortSignal
}

/** Resolves when all processes have ended: with how the command failed, if it did. */
export function runReaped(
  command: readonly string[],
  { cwd, env, log, graceSeconds, signal }: ReapedOptions,
): Promise<string | undefined> {
  const output = log === undefined ? process.stderr.fd : openSync(log, 'a')
  const reaper = spawn(
    'perl',
    [join(import.meta.dirname, 'reaper.pl'), String(graceSeconds), ...command],
    // In its own session, so that it outlives a SIGKILL to our process group.
    { cwd, env, detached: true, stdio: ['ignore', output, output] },
  )
  if (log !== undefined) closeSync(output)
  const stop = () => reaper.kill('SIGTERM')
  if (signal.aborted) stop()
  signal.addEventListener('abort', stop)
  return new Promise<string | undefined>((resolve) => {
    reaper.once('error', (error) => resolve(error.message))
    reaper.once('exit', (code, killer) =>
      resolve(code === 0 ? undefined : (killer ?? `exit code ${code}`)),
    )
  }).finally(() => signal.removeEventListener('abort', stop))
}

/** Aborts on Ctrl-C, on SIGTERM and when the terminal closes. The reason is the usual exit code. */
export function interruption(): AbortSignal {
  const controller = new AbortController()
  for (const [name, code] of Object.entries({ SIGHUP: 129, SIGINT: 130, SIGTERM: 143 }))
    process.on(name, () => controller.abort(code))
  return controller.signal
}
