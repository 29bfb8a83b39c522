/**
 * Up to release 0.9.0, a job without a `start_within` got an hour. The new default interrupts nothing,
 * so it also applies to stored jobs.
 */
import { type JobDocument, START_WITHIN_DEFAULT } from '../../../src/workloads/spec.ts'
import { JOB_FORMAT, type Job } from '../jobs/job.ts'

export function dropFormerStartWithin(job: Job): void {
  if (job.format !== undefined) return
  job.format = JOB_FORMAT
  // Runs that share a document store it once.
  const migrated = new Map<JobDocument, JobDocument>()
  for (const holder of [job, ...job.runs])
    holder.document = migrated.getOrInsertComputed(holder.document, (stored) =>
      stored.start_within === 3600 ? { ...stored, start_within: START_WITHIN_DEFAULT } : stored,
    )
}
