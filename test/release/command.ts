/** The command line of `npm run release-checks`. */
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import Table from 'cli-table3'
import { type Check, runCheck } from './check.ts'
import { Results, type Status } from './results.ts'

const usage = `Usage: npm run release-checks -- [options] [patterns...]

Runs the checks that a release must pass, or those whose names contain a pattern. It skips those
that have already passed on this commit. Results and logs are in reports/release/COMMIT.

  --status           print the table, and run nothing
  --timeout MINUTES  limit for one check (default: 720)

Exit codes: 0 all passed, 1 some failed or have not run, 2 bad usage or uncommitted changes,
130 interrupted.`

export interface Context {
  readonly checks: readonly Check[]
  readonly repository: string
  readonly signal: AbortSignal
  print(text: string): void
  /** For progress and errors. */
  note(text: string): void
}

/** Resolves with the exit code. */
export async function releaseChecks(args: string[], context: Context): Promise<number> {
  try {
    return await run(args, context)
  } catch (error) {
    context.note(`release-checks: ${(error as Error).message}`)
    return 2
  }
}

async function run(args: string[], context: Context): Promise<number> {
  const { repository, signal, print, note } = context
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      status: { type: 'boolean' },
      timeout: { type: 'string', default: '720' },
      help: { type: 'boolean', short: 'h' },
    },
  })
  if (values.help) {
    print(usage)
    return 0
  }
  const timeoutMs = readTimeoutMs(values.timeout)
  const checks = select(context.checks, positionals)
  const commit = cleanCommit(repository)
  const results = new Results(join(repository, 'reports', 'release', commit))
  const withStatus = (status: Status) =>
    checks.filter(({ name }) => results.status(name) === status)

  // Failed checks come last, so that they do not hold up every resumed run.
  const due = values.status ? [] : [...withStatus('not run'), ...withStatus('failed')]
  for (const [index, check] of due.entries()) {
    const log = results.nextLog(check.name)
    note(`[${index + 1}/${due.length}] ${check.name}: ${log}`)
    const attempt = await runCheck(check, { cwd: repository, log, timeoutMs, signal })
    if (signal.aborted) break
    if (cleanCommit(repository) !== commit)
      throw new Error(`the commit changed while "${check.name}" ran`)
    results.add(check.name, attempt)
    if (!attempt.hasPassed) note(`${check.name} failed: ${attempt.summary}`)
  }

  const statuses: Status[] = ['passed', 'failed', 'not run']
  print(renderTable(checks, results))
  print(`Logs: ${results.directory}`)
  print(statuses.map((status) => `${withStatus(status).length} ${status}`).join(', '))
  if (signal.aborted) return 130
  return withStatus('passed').length === checks.length ? 0 : 1
}

function readTimeoutMs(text: string): number {
  const minutes = Number(text)
  if (minutes > 0 && minutes <= 10_000) return minutes * 60_000
  throw new Error(`--timeout takes a number of minutes up to 10000, not "${text}"`)
}

function select(checks: readonly Check[], patterns: readonly string[]): readonly Check[] {
  if (patterns.length === 0) return checks
  const unknown = patterns.find((pattern) => !checks.some(({ name }) => name.includes(pattern)))
  if (unknown !== undefined) throw new Error(`no check matches "${unknown}"; --status lists them`)
  return checks.filter(({ name }) => patterns.some((pattern) => name.includes(pattern)))
}

/** Throws if files differ from the commit, because results would then say nothing about it. */
function cleanCommit(cwd: string): string {
  const git = (...args: string[]) =>
    execFileSync('git', args, { cwd, encoding: 'utf8', stdio: 'pipe' }).trimEnd()
  const changes = git('status', '--porcelain')
  if (changes !== '') throw new Error(`commit or stash these changes first:\n${changes}`)
  return git('rev-parse', '--short=12', 'HEAD')
}

function renderTable(checks: readonly Check[], results: Results): string {
  const table = new Table({
    head: ['check', 'result', 'minutes', 'details'],
    colAligns: ['left', 'left', 'right', 'left'],
    style: { head: [], border: [], compact: true },
  })
  for (const { name } of checks) {
    const attempts = results.attempts(name)
    const last = attempts.at(-1)
    const repeats = attempts.length > 1 ? ` on attempt ${attempts.length}` : ''
    const minutes = last ? (last.durationMs / 60_000).toFixed(1) : ''
    table.push([name, results.status(name) + repeats, minutes, last?.summary ?? ''])
  }
  return table.toString()
}
