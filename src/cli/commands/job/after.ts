/** `job run --after`. With a name, the job follows the last run of that parent, or else its first. With an id, its run waits for that one. */
import { type Dependency, FollowRuns, type RunState } from '../../../../protocol/work/index.ts'
import { qualifyName, roleOfName } from '../../../../protocol/work/names.ts'
import { parseRunId } from '../../../../protocol/work/run-ids.ts'
import { codeOf, exitCodes, usage } from '../../../base/command-error.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import { callScheduler, describeJob, listJobs, unlessMissing } from '../../../submit/client.ts'
import { isActive, runSentence, stateText } from '../../../submit/job-listings.ts'
import { ancestorsOf, waitForParents } from '../../../submit/job-wait.ts'
import { exactName } from '../../../submit/planning.ts'
import { idOfRun, type RunId } from '../../../submit/runs.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import type { JobDocument } from '../../../workloads/spec.ts'
import { afterEntries } from './fields.ts'
import { FoundJob, findJob } from './finding.ts'

export const howToFollowAll =
  '--after follows only one run. To follow every run, write "after" in a document, and apply it'

/** The entries of `--after` that have ids of runs, as in `fit@mjv3k2x1.7:failure`. @throws CommandError USAGE */
export function dependenciesIn(given: readonly string[]): Dependency[] {
  const all = afterEntries(given)
  const ids = all.filter(({ job }) => parseRunId(job) !== undefined)
  if (ids.length > 0 && ids.length < all.length)
    throw usage('--after: give ids of runs or names of jobs, not both')
  return ids.map(({ job, on = 'success' }) => ({
    id: job,
    on: on.toLowerCase() as Dependency['on'],
  }))
}

/** The same with full names. @throws CommandError NOT_FOUND */
export async function checkDependencies(
  client: ClusterClient,
  given: readonly Dependency[],
  terminal: Terminal,
): Promise<Dependency[]> {
  const all: Dependency[] = []
  for (const { id, on } of given) {
    const found = await findJob(client, id, [], { terminal })
    if (!found.isAwaited) found.one(found.runs)
    all.push({ id: found.job.name + id.slice(id.lastIndexOf('@')), on })
  }
  return all
}

/** A job behind a misspelt name would wait for ever. @throws CommandError NOT_FOUND */
export async function checkParents(
  client: ClusterClient,
  name: string,
  { after }: JobDocument,
  terminal: Terminal,
): Promise<void> {
  for (const { job } of after) {
    const parent = await describeJob(client, qualifyName(job, roleOfName(name))).catch((error) => {
      // No permission would help: the scheduler refuses a parent in another role, and says so.
      if (codeOf(error) !== 'DENIED' || roleOfName(job) === undefined) throw error
    })
    const { caller, job: state, runs: [last] = [] } = parent ?? {}
    // Otherwise it follows only her own runs.
    if (caller !== undefined && last?.submitter && !state?.submitters?.includes(caller))
      terminal.note(
        `warning: the last run of ${job}, which ${name} follows, was submitted by ${last.submitter}`,
      )
  }
}

/** For each job that a job follows: `run 1 of fit has failed: Command exited with status 1` */
export async function parentStates(
  client: ClusterClient,
  { after }: JobDocument,
): Promise<string[]> {
  if (after.length === 0) return []
  const jobs = await listJobs(client)
  return [...new Set(after.map(({ job }) => job))].map((name) => {
    const parent = jobs.find((each) => each.name === name)
    if (parent === undefined) return `${name} does not exist`
    return parent.last === undefined ? `${name} has not run yet` : runSentence(name, parent.last)
  })
}

/** Names the submissions that still wait for jobs which have been removed. */
export async function warnOfFollowers(
  client: ClusterClient,
  removed: ReadonlySet<string>,
  terminal: Terminal,
): Promise<void> {
  if (removed.size === 0) return
  for (const { name, follows_once, has_followed } of await listJobs(client)) {
    if (!follows_once || has_followed) continue
    const follower = await unlessMissing(describeJob(client, exactName(client, name)))
    const { after = [] } = (follower?.document ?? {}) as Partial<JobDocument>
    const parent = after.find(({ job }) => removed.has(exactName(client, job)))?.job
    if (parent !== undefined)
      terminal.note(
        `warning: ${name} follows ${parent} and has not run. Without the result of ${parent}, it never will. Submit it again, or remove it.`,
      )
  }
}

/**
 * Whether a job that is meant by its name has missed the last round, so that a wait which had begun
 * during that round would have failed. Says so.
 */
export async function missedRound(
  client: ClusterClient,
  { name, job, runs, numbers, document }: FoundJob,
  terminal: Terminal,
): Promise<boolean> {
  const [last] = runs.filter(({ state }) => state !== 'skipped')
  if (numbers.length > 0 || document.after.length === 0) return false
  if (runs.some(isActive)) return false
  const followed = await ancestorsOf(client, job.name)
  for (const [ancestor, described] of await ancestorsOf(client, job.name, { withFormer: true })) {
    const found = new FoundJob(ancestor, described, [], terminal)
    const isFormer = !followed.has(ancestor)
    // An active run of a former parent will not start the job either.
    const isLater = (run: RunState) =>
      isActive(run) ? isFormer : (run.ended ?? 0) > (last?.due ?? 0)
    const later = found.runs.find(
      (run) => run.state !== 'skipped' && isLater(run) && found.has([run]),
    )
    if (later === undefined) continue
    const why = isFormer ? howToFollowAll : `To see why: meseta job info ${name}`
    const earlier =
      last && `. For the result of an earlier round: meseta job wait ${name} ${last.number}`
    terminal.note(
      `${name} did not run after run ${later.number} of ${ancestor}, which ${stateText(later)}. ${why}${earlier ?? ''}`,
    )
    return true
  }
  return false
}

/**
 * For a job that has just been applied. Resolves with its run, if it has one by now, or with the exit
 * code of a command that has waited for it in vain.
 * @param onId gets the id of that run, even if its parents have yet to start it
 */
export async function followRuns(
  client: ClusterClient,
  name: string,
  { waits, keeps_id }: { readonly waits: boolean; readonly keeps_id: boolean },
  onId: (id: string | undefined) => void,
  terminal: Terminal,
): Promise<RunId | number | undefined> {
  const { follow_runs } = await callScheduler(client, FollowRuns, {
    follow_runs: { name, one_off: true, keeps_id },
  })
  const { run, awaited, last_run, next_id } = follow_runs
  onId(run?.id ?? next_id)
  if (run !== undefined) {
    terminal.note(`started run ${run.number} of ${name}, ${run.cause}`)
    return idOfRun(name, run)
  }
  for (const { job, run } of awaited) {
    const which = run && `run ${run.number} of ${job}`
    if (run === undefined) terminal.note(`${name} waits for the next run of ${job}`)
    else if (isActive(run)) terminal.note(`${name} waits for ${which}`)
    else if (run.stopping)
      terminal.note(`${which} ${stateText(run)}, and its tasks have yet to end`)
    else if (run.state === 'finished')
      terminal.note(`warning: ${which} has not failed, so ${name} will not run. ${howToFollowAll}`)
    else terminal.note(`warning: ${which} ${stateText(run)}, so ${name} waits until you retry it`)
  }
  if (!waits) return undefined
  const failed = await waitForParents(client, name, 0, terminal)
  if (failed !== undefined) return failed
  const { runs } = await describeJob(client, name)
  const next = runs.findLast(({ number }) => number > last_run)
  if (next !== undefined) return idOfRun(name, next)
  terminal.note(`${name} did not run: none of the jobs that it follows is at work`)
  return exitCodes.failure
}
