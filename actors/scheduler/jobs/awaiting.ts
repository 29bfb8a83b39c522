/** Which runs of its parents a job waits for (graph.ts). */
import {
  followParents,
  isFollowedBy,
  isMeantBy,
  type JobLookup,
  missingParents,
  parentsOf,
  resultId,
  unseenResults,
} from './graph.ts'
import {
  followsOnce,
  hasFollowed,
  isActive,
  isOver,
  isStopping,
  type Job,
  type Run,
  submitterOf,
} from './job.ts'

/**
 * Lets a job follow the last run of each parent, although that began before the job was applied.
 * A one-off job follows no later ones. Returns the job's run, if those have already ended as it wants.
 */
export function followLastRuns(job: Job, lookUp: JobLookup, nowMs: number): Run | undefined {
  followParents(job, lookUp, nowMs)
  const last = parentsOf(job.document).map((name) => [name, currentRun(job, name, lookUp)] as const)
  const cause = `after ${last.map(([name, run]) => `${name} ${run?.number}`).join(', ')}`
  const isIt = (run: Run) => run.cause === cause && run.document === job.document && isActive(run)
  // The last parent may have ended since the job was applied.
  const started = job.runs.find(isIt)
  if (job.one_off) {
    const parents = last.map(([name, run]) => [
      name,
      run ? { number: run.number } : { number: (lookUp(name)?.number ?? 0) + 1, is_next: true },
    ])
    const last_run = started === undefined ? job.number : started.number - 1
    job.once = { last_run, parents: Object.fromEntries(parents) }
  }
  if (started !== undefined) return started
  for (const [name, run] of last) {
    const link = job.links[name]
    if (link !== undefined && run !== undefined)
      link.seen = link.seen.filter((id) => id !== resultId(run))
  }
  // Earlier results must not take the place of those that are still to come.
  job.ready = []
  const before = job.number
  followParents(job, lookUp, nowMs)
  return job.runs.find(({ number }) => number > before)
}

/** Lets a member's job follow only her own runs of the parents that she has submitted too. */
export function followOnlyOwn(job: Job, login: string, lookUp: JobLookup): void {
  const isHers = ({ one_off, owner, author = owner, runs }: Job) =>
    (one_off && author === login) || runs.some((run) => submitterOf(run) === login)
  const all = parentsOf(job.document).flatMap((name) => lookUp(name) ?? [])
  job.only_own = { login, parents: all.filter(isHers).map(({ name }) => name) }
}

/** The last run of a child's parent, unless a job that the parent follows has run since, or is about to. */
export function currentRun(child: Job, name: string, lookUp: JobLookup): Run | undefined {
  const isMeant = isMeantBy(child, name)
  const lastOf = (job: Job | undefined) =>
    job?.runs.findLast((run) => run.state !== 'skipped' && isMeant(run))
  const names = new Set([name])
  for (const each of names) {
    const job = lookUp(each)
    const dueMs = lastOf(job)?.due_ms ?? Number.POSITIVE_INFINITY
    for (const parent of job === undefined || hasFollowed(job) ? [] : parentsOf(job.document)) {
      const run = lastOf(lookUp(parent))
      if (run !== undefined && (run.ended_ms ?? Number.POSITIVE_INFINITY) > dueMs) return undefined
      names.add(parent)
    }
  }
  return lastOf(lookUp(name))
}

/** Whether the job holds a submitted command that its parents can still start without a retry. */
export function hasWaitingSubmission(job: Job, lookUp: JobLookup): boolean {
  // A command applies its job first, and chooses the runs to follow in a second call.
  if (!job.one_off) return job.from_command === true && job.document.after.length > 0
  const canStartIt = (name: string) => {
    const parent = lookUp(name)
    if (parent === undefined) return false
    if (job.once?.parents[name]?.is_next || job.ready.some((each) => each.job === name)) return true
    const toCome = [...parent.runs.filter((run) => !isOver(run)), ...unseenResults(job, parent)]
    return toCome.some(isFollowedBy(job, name))
  }
  return followsOnce(job) && parentsOf(job.document).every(canStartIt)
}

/** The parents that the latest round lacks, and those at work whose result it will follow. */
export function awaitedParents(job: Job, lookUp: JobLookup): string[] {
  const atWork = job.document.after.filter(({ job: name, on }) => {
    const isAwaited = (run: Run) => isActive(run) && !job.links[name]?.seen.includes(resultId(run))
    const parent = lookUp(name)
    if (parent === undefined || job.paused) return false
    return (
      (on !== 'failure' && parent.runs.filter(isFollowedBy(job, name)).some(isAwaited)) ||
      unseenResults(job, parent).filter(isFollowedBy(job, name)).some(isStopping)
    )
  })
  return [...new Set([...missingParents(job, lookUp), ...atWork.map(({ job }) => job)])]
}
