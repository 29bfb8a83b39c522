/** The command line of `npm run release-checks` and `npm run soak`. */
import { execFileSync } from 'node:child_process'
import { join } from 'node:path'
import { parseArgs } from 'node:util'
import { type Check, runCheck } from './check.ts'
import { changesSince, limitMinutes, type Release, reasonsToLeaveOut } from './left-out.ts'
import { type Group, minutesOf, runGroups, withOnly } from './plan.ts'
import { Results, type Status } from './results.ts'
import { dueOf, formatMinutes, renderChecks, renderGroups, renderLeftOut } from './table.ts'
import { recordMinutes } from './times.ts'

const usage = (name: string) => `Usage: npm run ${name} -- [options] [patterns...]

Runs all checks, or those whose name or group contains a pattern. It skips those that have already
passed on this commit. Results and logs are in reports/release/COMMIT.

A release leaves out .ci/run, the heavy engines and simulations whose code has not changed since the
last release, and the simulations that do not fit in ${limitMinutes} minutes. The results name each, with its
reason. Without the repository's history, all checks run.

  --all              leave nothing out
  --status           print the results and the time that is left, and run nothing
  --record           write the times of passed checks to test/release, and run nothing
  --timeout MINUTES  limit for one check (default: three times its expected time, at least 60)

Exit codes: 0 all passed, 1 some failed or have not run, 2 bad usage or uncommitted changes,
130 interrupted.`

export interface Context {
  /** Of the script in package.json. */
  readonly name: string
  readonly groups: readonly Group[]
  readonly repository: string
  /** The file that `--record` writes. */
  readonly timesPath: string
  lastRelease(): Release
  readonly signal: AbortSignal
  /** Runs before the first check. It throws if this machine cannot run the checks. */
  prepare(due: readonly Check[]): void
  print(text: string): void
  /** For progress and errors. */
  note(text: string): void
}

/** Resolves with the exit code. */
export async function releaseChecks(args: string[], context: Context): Promise<number> {
  try {
    return await run(args, context)
  } catch (error) {
    context.note(`${context.name}: ${(error as Error).message}`)
    return 2
  }
}

async function run(args: string[], context: Context): Promise<number> {
  const { repository, signal, print } = context
  const { values, positionals } = parseArgs({
    args,
    allowPositionals: true,
    options: {
      all: { type: 'boolean' },
      status: { type: 'boolean' },
      record: { type: 'boolean' },
      timeout: { type: 'string' },
      help: { type: 'boolean', short: 'h' },
    },
  })
  if (values.help) {
    print(usage(context.name))
    return 0
  }
  const timeoutMs = values.timeout === undefined ? undefined : readTimeoutMs(values.timeout)
  const selected = select(context.groups, positionals)
  const commit = cleanCommit(repository)
  const results = new Results(join(repository, 'reports', 'release', commit))
  const leftOut = values.all ? new Map<Check, string>() : findLeftOut(selected, results, context)
  const groups = withOnly(selected, (check) => !leftOut.has(check))
  if (values.record) record(results, context)
  else if (!values.status) await runDue(groups, { ...context, results, commit, timeoutMs })

  const checks = groups.flatMap((group) => group.checks)
  const count = (status: Status) =>
    checks.filter(({ name }) => results.status(name) === status).length
  const statuses: Status[] = ['passed', 'failed', 'not run']
  print(renderChecks(checks, results))
  if (leftOut.size > 0) print(renderLeftOut(leftOut))
  print(renderGroups(groups, results))
  print(`Logs: ${results.directory}`)
  const counts = statuses.map((status) => `${count(status)} ${status}`)
  if (leftOut.size > 0) counts.push(`${leftOut.size} left out`)
  print(counts.join(', '))
  if (signal.aborted) return 130
  return count('passed') === checks.length ? 0 : 1
}

/** With the reason of each. A check that has run on this commit counts, so a failure cannot hide. */
function findLeftOut(
  selected: readonly Group[],
  results: Results,
  { groups, repository, lastRelease }: Context,
): Map<Check, string> {
  const changes = changesSince(lastRelease(), repository)
  if (changes === undefined) return new Map()
  // Of all groups, so that patterns do not change which checks fit.
  const reasons = reasonsToLeaveOut(groups, changes)
  const leftOut = selected
    .flatMap((group) => group.checks)
    .filter((check) => reasons.has(check) && results.status(check.name) === 'not run')
  return new Map(leftOut.map((check) => [check, reasons.get(check)!]))
}

interface Run extends Context {
  readonly results: Results
  readonly commit: string
  readonly timeoutMs: number | undefined
}

async function runDue(groups: readonly Group[], run: Run): Promise<void> {
  const { repository, results, note } = run
  const due = dueOf(groups, results)
  const left = new Set(due.flatMap(({ checks }) => checks))
  const total = left.size
  if (total > 0) run.prepare([...left])
  const change = new AbortController()
  const signal = AbortSignal.any([run.signal, change.signal])
  let started = 0
  await runGroups(due, async (check) => {
    if (signal.aborted) return
    const log = results.nextLog(check.name)
    const time = formatMinutes(minutesOf(withOnly(due, (each) => left.has(each))))
    note(`[${++started}/${total}, ${time} left] ${check.name}: ${log}`)
    const timeoutMs = run.timeoutMs ?? Math.max(60, 3 * check.minutes) * 60_000
    const attempt = await runCheck(check, { cwd: repository, log, timeoutMs, signal })
    left.delete(check)
    if (signal.aborted) return
    try {
      if (cleanCommit(repository) !== run.commit)
        throw new Error(`the commit changed while "${check.name}" ran`)
    } catch (error) {
      return change.abort(error)
    }
    results.add(check.name, attempt)
    if (!attempt.hasPassed) note(`${check.name} failed: ${attempt.summary}`)
  })
  change.signal.throwIfAborted()
}

function record(results: Results, { groups, timesPath }: Context): void {
  const checks = groups.flatMap((group) => group.checks).filter(({ hasBudget }) => !hasBudget)
  const measured = ({ name }: Check) =>
    results.status(name) === 'passed' ? results.minutes(name) : undefined
  recordMinutes(timesPath, new Map(checks.map((check) => [check.name, measured(check)])))
}

function readTimeoutMs(text: string): number {
  const minutes = Number(text)
  if (minutes > 0 && minutes <= 10_000) return minutes * 60_000
  throw new Error(`--timeout takes a number of minutes up to 10000, not "${text}"`)
}

function select(groups: readonly Group[], patterns: readonly string[]): readonly Group[] {
  if (patterns.length === 0) return groups
  const matching = (pattern: string) => {
    const matches = groups.flatMap((group) =>
      group.checks.filter(({ name }) => name.includes(pattern) || group.name.includes(pattern)),
    )
    if (matches.length === 0) throw new Error(`no check matches "${pattern}"; --status lists them`)
    return matches
  }
  const chosen = new Set(patterns.flatMap(matching))
  return withOnly(groups, (check) => chosen.has(check))
}

/** Throws if files differ from the commit, because results would then say nothing about it. */
function cleanCommit(cwd: string): string {
  const git = (...args: string[]) =>
    execFileSync('git', args, { cwd, encoding: 'utf8', stdio: 'pipe' }).trimEnd()
  const changes = git('status', '--porcelain')
  if (changes !== '') throw new Error(`commit or stash these changes first:\n${changes}`)
  return git('rev-parse', '--short=12', 'HEAD')
}
