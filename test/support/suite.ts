/**
 * Test suites: uvu, plus checks that it lacks.
 *
 * uvu alone ignores an error in `before`, `after` and `each` hooks, has no time limits, and passes
 * a file without `.run()`. Here each of these fails the file:
 *
 * - a throwing hook (`before`: every test of the suite fails with its message);
 * - a test that exceeds its limit (default 60 s, meant for hanging tests);
 * - an unhandled rejection or an uncaught exception, attributed to the running test;
 * - a suite that never runs or has no tests, and a process that exits before its tests have ended;
 * - a skipped test, if `CI` is `true`: there, set-up has to install all that the tests need;
 * - anything that keeps the process alive after the last test: an open socket, a process, a timer.
 *
 * `test/run.ts` reads the results from a journal that it names in the environment
 * (`reportVariable`).
 */
import { appendFileSync, readFileSync } from 'node:fs'
import { suite as uvuSuite } from 'uvu'
import { fairTimeout } from './fair-time.ts'
import './own-state.ts'
import { partialVariable, type Report, reportVariable } from './report.ts'

export * as assert from './assert.ts'

/** The body of a test or a hook. It fails by throwing or rejecting. */
type Body = () => unknown

interface TestOptions {
  /** Limit for the test together with its `each` hooks, in milliseconds of fair time. Default 60,000. */
  readonly timeoutMs?: number
}

interface Hook {
  (body: Body): void
  /** Around each test instead of around the suite. */
  each(body: Body): void
}

export interface AddTest {
  (name: string, body: Body): void
  (name: string, options: TestOptions, body: Body): void
}

/** A suite under construction: call it to add a test, and end the file with `test.run()`. */
export interface Suite extends AddTest {
  /** Runs only these tests of the suite. For local use; the tidy test refuses it. */
  only(name: string, body: Body): void
  /**
   * Adds tests that are skipped if this host has the problem, which is then printed. In CI they fail instead.
   * @example const withImages = test.skipIf(imagesProblem())
   */
  skipIf(problem: string | false | undefined): AddTest
  /** Counts as one skipped test, for a block of tests that this host cannot even declare. */
  skip(reason: string): void
  /** CI leaves out the tests after this call, if `test/release/tests.txt` lists the file as `partly`. */
  leaveRestToRelease(): void
  before: Hook
  after: Hook
  run(): void
}

const defaultTimeoutMs = 60_000
/**
 * Limit for hooks that run once before or after all tests of a suite, such as starting a cluster.
 */
const hooksTimeoutMs = 180_000
/** How long the process may live after the last test before that counts as a leak. */
const lingerMs = 5_000

// Saved, because simulations may replace the globals.
const { setTimeout, clearTimeout, setImmediate } = globalThis

const reportPath = process.env[reportVariable]
// Processes started by a test, which may be test runs themselves, must not write to this journal.
delete process.env[reportVariable]

/** Whether this is CI's run of a file that runs whole only before a release. */
export const isPartialRun = process.env[partialVariable] !== undefined
delete process.env[partialVariable]

const failures: string[] = []
/** Names of suites that were created but have not run yet. */
const idle = new Map<object, string>()
/** Number of tests handed to uvu that have not ended. */
let outstanding = 0
let suiteCount = 0
/** Errors that no code awaited, not yet attributed to a test. */
let strays: unknown[] = []
let onStray: ((error: unknown) => void) | undefined
let lingerTimer: NodeJS.Timeout | undefined
/** What earlier files of this process have used. */
let spent = { wallMs: 0, cpuMs: 0 }

/**
 * Starts a suite. Titles are sentences about behaviour.
 *
 * @example
 * const test = suite('offers')
 * test('an offer ends once', () => assert.is(1, 1))
 * test.run()
 */
export function suite(name: string): Suite {
  const inner = uvuSuite(name)
  const before: Body[] = []
  const after: Body[] = []
  const beforeEach: Body[] = []
  const afterEach: Body[] = []
  let planned = 0
  let skipped = 0
  let isRestLeft = false
  let setUpFailure: unknown
  suiteCount++
  idle.set(inner, name)

  const wrap = (title: string, options: TestOptions, body: Body) => async () => {
    const fullName = `${name}: ${title}`
    report({ type: 'started', name: fullName })
    try {
      if (setUpFailure) throw setUpFailure
      const error = await outcome([...beforeEach, body], options.timeoutMs)
      // Cleaning up is necessary even after a time-out.
      const cleanUpError = await outcome(afterEach)
      if (error && cleanUpError) {
        process.stderr.write(`${fullName}: after.each failed as well: ${show(cleanUpError)}\n`)
      }
      if (error ?? cleanUpError) throw error ?? cleanUpError
      report({ type: 'passed', name: fullName })
    } catch (error) {
      fail(fullName, error)
      throw printable(error)
    } finally {
      ended()
    }
  }

  const add = (
    register: (title: string, run: () => Promise<void>) => void,
    title: string,
    options: TestOptions | Body,
    body?: Body,
  ) => {
    if (isRestLeft) return
    planned++
    if (typeof options === 'function') register(title, wrap(title, {}, options))
    else if (body) register(title, wrap(title, options, body))
    else throw new TypeError(`test "${title}" of suite "${name}" has no body`)
  }

  const addTest = (title: string, options: TestOptions | Body, body?: Body) =>
    add(inner, title, options, body)

  const skip = (title: string, reason: string) => {
    if (process.env.CI === 'true') {
      addTest(title, () => {
        throw new Error(`with CI=true, no test may be skipped: ${reason}`)
      })
      return
    }
    skipped++
    inner.skip(title)
    process.stdout.write(`skipped: ${name}: ${title}: ${reason}\n`)
    report({ type: 'skipped', name: `${name}: ${title}`, reason })
  }

  let onlyCount = 0
  return Object.assign(addTest, {
    only(title: string, body: Body) {
      onlyCount++
      add(inner.only, title, body)
    },
    skipIf: (problem: string | false | undefined): AddTest =>
      problem ? (title: string) => skip(title, problem) : addTest,
    skip: (reason: string) => skip('the rest', reason),
    leaveRestToRelease() {
      isRestLeft = isPartialRun
    },
    before: Object.assign((body: Body) => void before.push(body), {
      each: (body: Body) => void beforeEach.push(body),
    }),
    after: Object.assign((body: Body) => void after.push(body), {
      each: (body: Body) => void afterEach.push(body),
    }),
    run() {
      idle.delete(inner)
      if (planned + skipped === 0) failAloud(name, new Error('the suite holds no tests'))
      // One more for the `after` hooks, so that the end of the file comes after them.
      outstanding += (onlyCount || planned) + 1
      // Hooks need what their tests need, so they do not run if all tests are skipped.
      const needed = (hooks: Body[]) => (planned > 0 ? hooks : [])
      inner.before(async () => {
        setUpFailure = await outcome(needed(before), hooksTimeoutMs)
      })
      inner.after(async () => {
        const error = await outcome(needed(after), hooksTimeoutMs)
        if (error) failAloud(`${name}: after`, error)
        ended()
      })
      inner.run()
    },
  })
}

/**
 * Runs functions one after the other within a common limit. Resolves with the error that ended
 * them, or undefined. A falsy error becomes an `Error` that shows it.
 */
async function outcome(
  bodies: readonly Body[],
  timeoutMs: number = defaultTimeoutMs,
): Promise<unknown> {
  try {
    await limited(timeoutMs, async () => {
      for (const body of bodies) await body()
    })
    return undefined
  } catch (error) {
    return error || new Error(`threw ${String(error)}`)
  }
}

/** Runs within a time limit. An unhandled error also ends the wait, so that its own test fails. */
async function limited(timeoutMs: number, run: () => Promise<void>): Promise<void> {
  let disarm = () => {}
  const interrupted = new Promise<never>((_, reject) => {
    disarm = fairTimeout(timeoutMs, () =>
      reject(new Error(`still running after its limit of ${timeoutMs} ms`)),
    )
    onStray = reject
  })
  try {
    await Promise.race([run(), interrupted])
    // Node reports unhandled rejections after the microtasks of this turn.
    await Promise.race([new Promise((resolve) => setImmediate(resolve)), interrupted])
  } finally {
    disarm()
    onStray = undefined
  }
}

function fail(name: string, error: unknown): void {
  failures.push(name)
  report({ type: 'failed', name, message: show(error) })
}

/** For failures that uvu does not print because they belong to no test. */
function failAloud(name: string, error: unknown): void {
  process.stderr.write(`${name}: ${show(error)}\n`)
  fail(name, error)
}

/** uvu takes the `details` of any error for text, and ends the file in silence if they are not. */
function printable(error: unknown): Error {
  if (!(error instanceof Error)) return new Error(String(error))
  const { details = '' } = error as { details?: unknown }
  if (typeof details === 'string') return error
  return Object.assign(new Error(error.message), { stack: error.stack })
}

function show(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error)
}

function report(line: Report): void {
  if (reportPath) appendFileSync(reportPath, `${JSON.stringify(line)}\n`)
}

/** For this process and, where the system reports it, for its collected children. */
function cpuMs(): number {
  const { user, system } = process.cpuUsage()
  const own = (user + system) / 1000
  try {
    // Fields 16 and 17 of proc_pid_stat(5), in hundredths of a second; a name may hold spaces.
    const fields = readFileSync('/proc/self/stat', 'utf8').split(') ')[1]?.split(' ') ?? []
    return own + 10 * (Number(fields[13]) + Number(fields[14]))
  } catch {
    return own
  }
}

function ended(): void {
  outstanding--
  if (outstanding > 0) return
  clearTimeout(lingerTimer)
  lingerTimer = setTimeout(() => {
    // Another suite of the file may have begun after a wait at top level.
    if (outstanding > 0) return
    const open = process.getActiveResourcesInfo().join(', ')
    failAloud(
      'process',
      new Error(`still alive ${lingerMs} ms after the last test, held by: ${open}`),
    )
    process.exit(1)
  }, lingerMs).unref()
}

function reportEnd(): void {
  const before = spent
  spent = { wallMs: process.uptime() * 1000, cpuMs: cpuMs() }
  report({ type: 'ended', wallMs: spent.wallMs - before.wallMs, cpuMs: spent.cpuMs - before.cpuMs })
}

/** Whether the file would pass if its process ended now. */
export function hasFilePassed(): boolean {
  const problems = failures.length + strays.length + idle.size + outstanding
  return suiteCount > 0 && problems === 0 && !process.exitCode
}

/** Ends a file that has passed, so that this process can load another. */
export function beginNextFile(): void {
  reportEnd()
  report({ type: 'next' })
  clearTimeout(lingerTimer)
  suiteCount = 0
  // uvu keeps the suites that it has run, and would run them again.
  Object.assign(globalThis, { UVU_QUEUE: [[null]] })
}

/** Ends a command that this host cannot run, before it has declared its tests. */
export function refuse(problem: string): never {
  process.off('exit', judgeFile)
  process.stderr.write(`${problem}\n`)
  process.exit(2)
}

function stray(error: unknown): void {
  if (onStray) onStray(error)
  else strays.push(error)
}

process.on('unhandledRejection', stray)
process.on('uncaughtException', stray)
// Without a listener a signal ends the process without its exit handlers, which clean up.
process.once('SIGINT', () => process.exit(130))
process.once('SIGTERM', () => process.exit(143))

process.on('exit', judgeFile)

function judgeFile(): void {
  for (const error of strays) failAloud('outside of a test', error)
  strays = []
  for (const name of idle.values()) {
    failAloud(name, new Error('the file never calls .run() of this suite'))
  }
  if (suiteCount === 0) failAloud('file', new Error('the file holds no suite'))
  if (idle.size === 0 && outstanding > 0) {
    failAloud('process', new Error(`exited with ${outstanding} tests or hooks not ended`))
  }
  if (failures.length > 0) {
    process.exitCode = 1
    process.stderr.write(`failed:\n${failures.map((name) => `  ${name}\n`).join('')}`)
  }
  reportEnd()
}
