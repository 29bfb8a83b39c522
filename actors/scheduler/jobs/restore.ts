/**
 * A job from a backup. The lost scheduler may have gone on with it after the backup, so nothing that it
 * may have started starts again without an operator's retry.
 */

import type { Schedule } from '../../../src/workloads/schedule.ts'
import { type JobLookup, skipResults } from './graph.ts'
import { isActive, type Job } from './job.ts'
import { addRun, endRun } from './runs.ts'

export interface RestoreTimes {
  readonly savedMs: number
  readonly restoredMs: number
}

/** More runs than the lost scheduler can have numbered at once. */
const NUMBERS_SKIPPED = 1000

export function markRestored(
  job: Job,
  { savedMs, restoredMs }: RestoreTimes,
  schedule: Schedule | undefined,
  lookUp: JobLookup,
): void {
  if (job.restored_ms === restoredMs) return
  job.restored_ms = restoredMs
  job.number += NUMBERS_SKIPPED + Math.max(0, Math.ceil((restoredMs - savedMs) / 1000))
  for (const run of job.runs.filter(isActive)) {
    run.restored = true
    // Only failures from now on have a pause, and only they are retried.
    run.elements.reset(({ state }) => state === 'waiting')
  }
  const due_ms = schedule?.next(job.seen_ms)
  job.seen_ms = Math.max(job.seen_ms, restoredMs)
  if (due_ms !== undefined && due_ms <= restoredMs && !job.paused) {
    const reason = 'the runs that were due between the backup and the restore may have run'
    endRun(addRun(job, { cause: 'schedule', due_ms }, restoredMs), 'missed', reason, restoredMs)
  }
  skipResults(job, lookUp)
}
