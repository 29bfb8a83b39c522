/** Since when one-off jobs have been of no more use. A team's `job_ttl` counts from then. Pure. */
import { parentsOf } from './graph.ts'
import { isActive, type Job } from './job.ts'

/** A pipeline expires from its first job on, so that no job goes while its parent can still start it. */
export function idleJobs(jobs: readonly Job[]): Map<Job, number> {
  const names = new Set(jobs.map(({ name }) => name))
  const needed = new Set(jobs.flatMap((job) => (job.one_off ? [] : parentsOf(job.document))))
  const isIdle = ({ name, one_off, document, runs }: Job) =>
    one_off &&
    document.schedule === undefined &&
    !needed.has(name) &&
    !parentsOf(document).some((parent) => names.has(parent)) &&
    !runs.some((run) => isActive(run) || run.members.length > 0)
  const sinceMs = ({ created_ms, runs }: Job) =>
    Math.max(created_ms, ...runs.map(({ ended_ms = 0 }) => ended_ms))
  return new Map(jobs.filter(isIdle).map((job) => [job, sinceMs(job)]))
}
