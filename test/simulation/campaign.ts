/** Runs many seeds on several processes. Each runs one seed, then gets the next. They share nothing. */
import { interruptedCode } from './interruption.ts'
import { Progress } from './progress.ts'
import { codeOf, renderFailure, replayCommand, Summary } from './report.ts'
import { type Ask, Interrupted, withRunner, withSimulator } from './runners.ts'
import { seedOf } from './worlds.ts'

export interface CampaignOptions {
  readonly world: string
  /** Number of the first seed. */
  readonly from: number
  /**
   * Stops after this many seeds, minutes of real time, or hours of simulated time. Default: 100
   * seeds.
   */
  readonly seeds?: number | undefined
  readonly minutes?: number | undefined
  readonly hours?: number | undefined
  /** Each simulation stops at this simulated time, s. */
  readonly until?: number | undefined
  /** Number of processes. */
  readonly jobs: number
  /** Ends the campaign when it is aborted. Unfinished simulations do not count. */
  readonly signal?: AbortSignal | undefined
  /** Receives the progress; default stderr. */
  readonly progress?: Pick<Progress, 'tell' | 'clear'>
}

/** One in this many seeds runs a second time, in a fresh process. */
const againOf = 25

/**
 * Exit codes, worst first: two runs of a seed differ, a rule is violated, something did not happen
 * in time.
 */
const severity = [3, 1, 2, 0]

/**
 * Runs seeds and reports each failure on stderr. `code` is that of the worst one, as listed in
 * `main.ts`, or that of an interruption. `nextSeed` is the number of the first seed not begun.
 */
export async function campaign(
  options: CampaignOptions,
): Promise<{ readonly summary: Summary; readonly nextSeed: number; readonly code: number }> {
  const { world, from, minutes, hours, until, jobs, signal, progress = new Progress() } = options
  const isOpen = minutes !== undefined || hours !== undefined
  const end = from + (options.seeds ?? (isOpen ? Number.POSITIVE_INFINITY : 100))
  const started = performance.now()
  const summary = new Summary()
  let next = from
  let code = 0
  const isOver = () =>
    next >= end ||
    code === 3 ||
    summary.isInterrupted ||
    performance.now() - started > (minutes ?? Number.POSITIVE_INFINITY) * 60_000 ||
    summary.simulatedHours >= (hours ?? Number.POSITIVE_INFINITY)
  const failed = (with_: number, text: string) => {
    progress.clear()
    process.stderr.write(`${text}\n`)
    code = severity.find((each) => each === code || each === with_) ?? code
  }
  const runSeeds = async (program: string, ask: Ask) => {
    while (!isOver()) {
      const seed = seedOf(world, next)
      const isTwice = next++ % againOf === 0
      const { outcome, usage } = await ask({ seed, until })
      summary.add(outcome, usage)
      progress.tell(`${summary.runs} seeds, ${summary.simulatedHours.toFixed(1)} simulated hours`)
      // The replay shows the trace. Here it would bury the other failures.
      if (outcome.failure !== undefined)
        failed(codeOf(outcome.failure.rule), renderFailure({ seed }, { ...outcome, lines: [] }))
      if (!isTwice) continue
      const other = await withRunner(program, signal, (again) => again({ seed, until }))
      if (other.outcome.hash === outcome.hash) summary.repeated++
      else {
        const hashes = `${outcome.hash} here and ${other.outcome.hash} elsewhere`
        failed(3, `seed ${seed} gives ${hashes}\nreplay: ${replayCommand({ seed })}`)
      }
    }
  }
  const work = (program: string) =>
    withRunner(program, signal, (ask) => runSeeds(program, ask)).catch((error: Error) => {
      if (error instanceof Interrupted) summary.isInterrupted = true
      else failed(3, error.message)
    })
  await withSimulator(world, undefined, (program) =>
    Promise.all(Array.from({ length: Math.min(jobs, end - from) }, () => work(program))),
  )
  progress.clear()
  return { summary, nextSeed: next, code: summary.isInterrupted ? interruptedCode : code }
}
