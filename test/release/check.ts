/** Runs one check of a release, with its output in a file. */
import { readFileSync, rmSync } from 'node:fs'
import { stripVTControlCharacters } from 'node:util'
import { runReaped } from '../runner/reaper.ts'

/** A check passes if its command exits with 0, and has skipped no test. */
export interface Check {
  readonly name: string
  readonly command: readonly [program: string, ...args: string[]]
  /** How long it should take, beside the others of its group. */
  readonly minutes: number
  /** Its time is a setting of the command, so a measurement does not replace it. */
  readonly hasBudget?: boolean
  readonly maySkip?: boolean
  /** Git pathspecs. The check is left out if none has changed since the last release. */
  readonly watches?: readonly string[]
  /** What has run the same tests already. The check is then left out. */
  readonly repeats?: string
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
const graceSeconds = 30
/** The count of the test runner, or a benchmark that lacks its program. */
const skipLine = /^\d+ passed, \d+ failed, [1-9]\d* skipped$|^skipped: (?!it has no quick form)/m

export async function runCheck(
  { command, maySkip }: Check,
  { cwd, log, timeoutMs, signal }: CheckOptions,
): Promise<Attempt> {
  const startedMs = performance.now()
  // An interrupted attempt has left its log.
  rmSync(log, { force: true })
  const limit = new AbortController()
  const timer = setTimeout(() => limit.abort(), timeoutMs)
  const failure = await runReaped(command, {
    cwd,
    // With this, a test that lacks its program fails instead of being skipped.
    env: { ...process.env, CI: maySkip ? undefined : 'true' },
    log,
    graceSeconds,
    signal: AbortSignal.any([signal, limit.signal]),
  })
  clearTimeout(timer)
  const text = stripVTControlCharacters(readFileSync(log, 'utf8'))
  const counts = text.match(/^\d+ passed, \d+ failed, \d+ skipped$/gm)?.at(-1)
  const hasSkipped = !maySkip && skipLine.test(text)
  const problem = limit.signal.aborted
    ? 'timed out'
    : (failure ?? (hasSkipped ? 'nothing may be skipped' : undefined))
  return {
    hasPassed: problem === undefined,
    durationMs: performance.now() - startedMs,
    summary: [counts, problem].filter(Boolean).join('; '),
  }
}
