/**
 * Runs that wait for other runs, by their ids. Unlike a link between jobs (graph.ts), that holds for
 * one submission, and no later run with the same name can satisfy it.
 */
import type { Dependency } from '../../../protocol/work/index.ts'
import { parseRunId } from '../../../protocol/work/run-ids.ts'
import { type JobLookup, parentsOf } from './graph.ts'
import { isActive, isOver, type Job, type Run } from './job.ts'
import { endRun } from './runs.ts'

/** A cause is stored with its run, and each task gets it as a variable. */
const NAMED_MAX = 10

/** Why a dependency can never be met. */
interface Obstacle {
  readonly reason: string
  readonly failedStep?: string
}

/** Drops the dependencies that are met, and stops the runs with one that cannot be. Returns whether the job changed. */
export function settleDependencies(job: Job, lookUp: JobLookup, nowMs: number): boolean {
  let isChanged = false
  for (const run of job.runs) {
    if (run.after === undefined || !isActive(run)) continue
    const verdicts = run.after.map((each) => verdictOn(each, lookUp))
    if (verdicts.every((each) => each === 'open')) continue
    isChanged = true
    const obstacle = verdicts.find((each) => typeof each === 'object')
    if (obstacle !== undefined) endRun(run, 'stopped', obstacle.reason, nowMs)
    if (obstacle?.failedStep !== undefined) run.failed_step = obstacle.failedStep
    // A retry waits for the others again.
    run.after = run.after.filter((_, at) => verdicts[at] !== 'met')
    if (run.after.length === 0) delete run.after
  }
  return isChanged
}

/** Why a retry of the run would be stopped at once; undefined if it would not. */
export function obstacleTo({ after = [] }: Run, lookUp: JobLookup): string | undefined {
  return after.map((each) => verdictOn(each, lookUp)).find((each) => typeof each === 'object')
    ?.reason
}

/** The runs of other jobs that the active runs of a job still wait for. */
function awaitedRuns({ runs }: Job) {
  const all = runs.flatMap((run) => (isActive(run) && run.after) || [])
  return all.flatMap(({ id }) => parseRunId(id) ?? [])
}

export function awaitedNumbers(job: Job, parent: string): number[] {
  return awaitedRuns(job).flatMap(({ name, number }) => (name === parent ? number : []))
}

/** The names of the jobs that it follows, by its document or by its active runs. */
export function awaitedJobs(job: Job): string[] {
  return [...parentsOf(job.document), ...awaitedRuns(job).map(({ name }) => name)]
}

function verdictOn({ id, on }: Dependency, lookUp: JobLookup): 'open' | 'met' | Obstacle {
  const { name = '', createdMs, number } = parseRunId(id) ?? {}
  const parent = lookUp(name)
  const gone = { reason: `it follows ${id}, which no longer exists` }
  if (parent === undefined || Math.round(parent.created_ms) !== createdMs) return gone
  // A job that follows others has an id for its next run.
  if (number === parent.number + 1 && parent.document.after.length > 0) return 'open'
  const run = parent.runs.find((each) => each.number === number)
  if (run === undefined) return gone
  if (!isOver(run)) return 'open'
  const result = run.state === 'finished' ? 'success' : 'failure'
  if (on === 'end' || on === result) return 'met'
  const chain = run.failed_step === undefined ? '' : `; the chain broke at ${run.failed_step}`
  const reason = `it needs the ${on} of ${id}, which ended as ${run.state}${chain}`
  return on === 'success' ? { reason, failedStep: run.failed_step ?? id } : { reason }
}

/** The cause of a run with these dependencies, in the form that graph.ts uses: `after fit 3`. */
export function causeAfter(all: readonly Dependency[]): string {
  const runs = all.flatMap(({ id }) => parseRunId(id) ?? [])
  const named = runs.slice(0, NAMED_MAX).map(({ name, number }) => `${name} ${number}`)
  const more = runs.length > NAMED_MAX ? ` and ${runs.length - NAMED_MAX} more` : ''
  return `after ${named.join(', ')}${more}`
}
