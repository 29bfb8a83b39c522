/**
 * Runs the test files: `npm test`. It compiles them first, because loading them from the sources
 * takes several times longer than most tests.
 *
 * Prints one line for each file, the whole output of failed files, and at the end exactly one line
 * `N passed, N failed, N skipped` with the number of tests. A file that crashes, hangs or reports
 * nothing counts as at least one failed test. No file runs twice, and no process outlives the run.
 */
import { spawnSync } from 'node:child_process'
import { writeSync } from 'node:fs'
import { availableParallelism } from 'node:os'
import { basename, delimiter, dirname, join, resolve } from 'node:path'
import { parseArgs } from 'node:util'
import { cachedBroker } from '../src/adapters/nats/broker-cache.mjs'
import { interruption, runReaped } from './runner/reaper.ts'
import { describeFile, describeRun, type FileResult } from './runner/results.ts'
import { type Job, planJobs, runJobs } from './runner/schedule.ts'
import { findTests, project, releaseTests, selectTests } from './runner/selection.ts'
import { runInProcess } from './runner/test-process.ts'
import { budgetSeconds } from './runner/tiers.ts'
import { type Cost, readTimes, recordTimes } from './runner/times.ts'

// npm puts the commands of packages first, and the `nft` of @vercel/nft would hide that of nftables.
const folders = (process.env.PATH ?? '').split(delimiter)
const isOfNpm = (folder: string) => Number(basename(folder) === '.bin')
process.env.PATH = folders.sort((a, b) => isOfNpm(a) - isOfNpm(b)).join(delimiter)
// Tests that change HOME, or start the broker by its name, would miss the one in the user's cache.
const broker = cachedBroker()
if (broker !== undefined) process.env.PATH += delimiter + dirname(broker)

const usage = `Usage: npm test -- [options] [patterns...]

Runs the test files whose paths contain a pattern. Without one, runs a tier:

  npm test -- --quick   within 90 s on two cores: every component, mostly in memory
  npm test              within 5 minutes: more of each, and the main uses with real processes

A tier takes its files of test/tiers.txt, and then the cheapest others by test/times.txt, up to
${budgetSeconds.quick} s and ${budgetSeconds.default} s of CPU time. It takes no other *-long.test.ts. CI runs the rest.

  --quick            run the quick tier
  --long             run the files that npm test leaves out
  --all              run all files, except those of test/engines
  --ci               the same, without what test/release/tests.txt lists
  --engines          run the files in test/engines instead
  --with PATTERN     add the matching files, also of test/engines
  --list             print the chosen files, and run nothing
  --isolate          give every file its own process
  --record           write the times of files that pass to test/times.txt
  --jobs N           busy processes at a time (MESETA_TEST_JOBS; default: two for each core)
  --timeout SECONDS  limit for a process on an idle machine (MESETA_TEST_TIMEOUT; default: 1200)
  --in DIRECTORY     look for tests there (default: test)

Exit codes: 0 all passed, 1 a test failed or none ran, 2 bad usage, 130 interrupted.`

const signal = interruption()

const { folder, suite, files, slots, timeoutMs, isolate, record, list } = readArguments()
if (list) {
  writeSync(process.stdout.fd, files.map((file) => `${join(folder, file)}\n`).join(''))
  process.exit(0)
}
const timesPath = resolve(project, folder, 'times.txt')
const forRelease = releaseTests(folder)
const results: FileResult[] = []
const measured = new Map<string, Cost>()

if (spawnSync('perl', ['-e', '']).error) refuse('the tests need Perl. Type: sudo apt install perl')
if (resolve(project, folder).startsWith(import.meta.dirname)) await compile()
await runJobs(planJobs(files, readTimes(timesPath), isolate), slots, runJob)
if (signal.aborted) process.exit(signal.reason)
if (record) recordTimes(timesPath, measured, findTests(folder))
print(describeRun(results.sort((a, b) => (a.path < b.path ? -1 : 1))))
const hasFailed = results.some(({ failures }) => failures.length > 0)
process.exitCode = hasFailed || results.every(({ passed }) => passed === 0) ? 1 : 0

/** After a file fails, a new process runs the files that follow it. */
async function runJob(job: Job): Promise<void> {
  const isPartial = suite === 'ci' && job.files.some((file) => forRelease.get(file) === 'partly')
  const remaining = [...job.files]
  while (remaining.length > 0 && !signal.aborted) {
    const paths = remaining.map((file) => join(folder, file))
    for (const result of await runInProcess(paths, { timeoutMs, isPartial, signal })) {
      if (signal.aborted) return
      const file = remaining.shift()!
      const isComplete = result.failures.length === 0 && result.skips.length === 0
      if (result.cost && isComplete) measured.set(file, result.cost)
      results.push(result)
      print(describeFile(result))
    }
  }
}

function readArguments() {
  try {
    const { values, positionals } = parseArgs({
      allowPositionals: true,
      options: {
        jobs: { type: 'string' },
        timeout: { type: 'string' },
        in: { type: 'string', default: 'test' },
        quick: { type: 'boolean', default: false },
        long: { type: 'boolean', default: false },
        all: { type: 'boolean', default: false },
        engines: { type: 'boolean', default: false },
        ci: { type: 'boolean', default: false },
        isolate: { type: 'boolean', default: false },
        record: { type: 'boolean', default: false },
        list: { type: 'boolean', default: false },
        help: { type: 'boolean', short: 'h', default: false },
        with: { type: 'string', multiple: true, default: [] },
      },
    })
    if (values.help) {
      print(usage)
      process.exit(0)
    }
    const suite =
      (['engines', 'all', 'ci', 'long', 'quick'] as const).find((name) => values[name]) ?? 'default'
    const { MESETA_TEST_JOBS, MESETA_TEST_TIMEOUT } = process.env
    return {
      slots: positive('--jobs', values.jobs ?? MESETA_TEST_JOBS ?? 2 * availableParallelism()),
      timeoutMs: positive('--timeout', values.timeout ?? MESETA_TEST_TIMEOUT ?? 1200) * 1000,
      folder: values.in,
      suite,
      files: selectTests(values.in, { suite, patterns: positionals, added: values.with }),
      isolate: values.isolate,
      record: values.record,
      list: values.list,
    }
  } catch (error) {
    return refuse((error as Error).message)
  }
}

function positive(name: string, value: string | number): number {
  const number = Number(value)
  if (!(number > 0)) throw new Error(`${name} must be a number above 0, not "${value}"`)
  return number
}

async function compile(): Promise<void> {
  const build = [process.execPath, join(project, 'src', 'build.mjs'), '--development']
  const options = { cwd: project, env: process.env, graceSeconds: 0, signal }
  if ((await runReaped(build, options)) && !signal.aborted) refuse('the tests cannot be compiled')
}

function print(text: string): void {
  process.stdout.write(`${text}\n`)
}

function refuse(message: string): never {
  process.stderr.write(`test/run.ts: ${message}\n`)
  process.exit(2)
}
