/** `job run --after`: the job also follows the runs that its parents have already begun. */
import { FollowRuns, GetJob, GetJobs } from '../../../../protocol/work/index.ts'
import { qualifyName, roleOfName } from '../../../../protocol/work/names.ts'
import { codeOf, exitCodes } from '../../../base/command-error.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import { callScheduler } from '../../../submit/client.ts'
import { isActive, runSentence } from '../../../submit/job-listings.ts'
import { type RunId, waitForParents } from '../../../submit/job-wait.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import type { JobDocument } from '../../../workloads/spec.ts'

/** A job behind a misspelt name would wait for ever. @throws CommandError NOT_FOUND */
export async function checkParents(
  client: ClusterClient,
  name: string,
  { after }: JobDocument,
): Promise<void> {
  for (const { job } of after)
    await callScheduler(client, GetJob, {
      get_job: { name: qualifyName(job, roleOfName(name)) },
    }).catch((error) => {
      // No permission would help: the scheduler refuses a parent in another role, and says so.
      if (codeOf(error) !== 'DENIED' || roleOfName(job) === undefined) throw error
    })
}

/**
 * Who submits the steps of a pipeline again, one by one, may not expect that the later steps of
 * last time still follow the first.
 */
export async function warnOfFollowers(
  client: ClusterClient,
  fullName: string,
  terminal: Terminal,
): Promise<void> {
  const { jobs } = (await callScheduler(client, GetJobs, {})).get_jobs
  const followers = jobs.filter(
    ({ paused, trigger = '' }) =>
      !paused && /^after (.*)/.exec(trigger)?.[1]?.split(', ').includes(fullName),
  )
  for (const { name } of followers)
    terminal.note(
      `warning: ${name} follows this run too, with the command that it has when the run ends. To prevent that: meseta job rm ${name}`,
    )
}

/** For each job that a job follows: `run 1 of fit is failed: Command exited with status 1` */
export async function parentStates(
  client: ClusterClient,
  { after }: JobDocument,
): Promise<string[]> {
  if (after.length === 0) return []
  const { jobs } = (await callScheduler(client, GetJobs, {})).get_jobs
  return [...new Set(after.map(({ job }) => job))].map((name) => {
    const parent = jobs.find((each) => each.name === name)
    if (parent === undefined) return `${name} does not exist`
    return parent.last === undefined ? `${name} has not run yet` : runSentence(name, parent.last)
  })
}

/**
 * For a job that has just been applied. Resolves with its run, if it has one by now, or with the exit
 * code of a command that has waited for it in vain.
 */
export async function followRuns(
  client: ClusterClient,
  name: string,
  waits: boolean,
  terminal: Terminal,
): Promise<RunId | number | undefined> {
  const { follow_runs } = await callScheduler(client, FollowRuns, { follow_runs: { name } })
  const { run, awaited, last_run } = follow_runs
  if (run !== undefined) {
    terminal.note(`started run ${run.number} of ${name}, ${run.cause}`)
    return { name, run: run.number }
  }
  for (const { job, run } of awaited) {
    const which = run && `run ${run.number} of ${job}`
    if (run === undefined) terminal.note(`${name} waits for the next run of ${job}`)
    else if (isActive(run)) terminal.note(`${name} waits for ${which}`)
    else if (run.stopping) terminal.note(`${which} is ${run.state}, and its tasks have yet to end`)
    else terminal.note(`warning: ${which} is ${run.state}, so ${name} waits for its next result`)
  }
  if (!waits) return undefined
  const failed = await waitForParents(client, name, 0, terminal)
  if (failed !== undefined) return failed
  const { runs } = (await callScheduler(client, GetJob, { get_job: { name } })).get_job
  const next = runs.findLast(({ number }) => number > last_run)
  if (next !== undefined) return { name, run: next.number }
  terminal.note(`${name} did not run: none of the jobs that it follows is at work`)
  return exitCodes.failure
}
