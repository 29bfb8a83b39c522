/**
 * How the record keeps the entity's jobs.
 *
 * An invocation of `fromJob` has one `StoredJob` for each attempt. The scheduler knows the attempt
 * by its `key`, and starts at most one run for a key. Each step is committed before the next begins:
 *
 * | step                               | in the record | then the host             |
 * | ---------------------------------- | ------------- | ------------------------- |
 * | the machine has entered the state  | `key`         | submits the job           |
 * | the scheduler has stored the run   | `id`          | lets the entity go idle   |
 * | the scheduler has reported its end | `ends`        | gives the result its turn |
 * | the machine no longer waits for it | `is_over`     | releases the key          |
 * | the scheduler has stored that      | nothing       |                           |
 *
 * Releasing a key stops its run, and keeps a late submission from starting one. The host may repeat
 * each of its steps. The entity is due until the step is done, so that another node takes over.
 */
import type { EntityRecord, StoredJob } from './record.ts'

/**
 * Returns what replaces a job in the record, or undefined to drop it.
 * @param submitted adds a run to the entity's history, in the same commit
 */
export type JobChange = (
  job: StoredJob,
  submitted: (name: string, id: string) => void,
) => StoredJob | undefined

/** The present attempt of an invocation. Undefined unless the invocation is a job. */
export function jobOf({ jobs }: EntityRecord, run: string): StoredJob | undefined {
  return jobs?.find((each) => each.run === run && !each.is_over)
}

/** Whether only the scheduler has work to do for this attempt. */
export function isAtScheduler({ id, ends }: StoredJob): boolean {
  return id !== undefined && ends === undefined
}

/**
 * When the entity must act on an attempt: at its time-out while its run is under way, and otherwise
 * at once, which is time 0.
 */
export function dueMsOf(job: StoredJob, timeoutMs = Number.POSITIVE_INFINITY): number {
  return isAtScheduler(job) ? job.started_ms! + timeoutMs : 0
}

/**
 * Replaces the job with this key, or drops it if `change` returns undefined. The array is replaced,
 * because a commit under way may share it. Returns whether the record has the key.
 */
export function changeJob(
  record: EntityRecord,
  key: string,
  change: (job: StoredJob) => StoredJob | undefined,
): boolean {
  if (!record.jobs?.some((job) => job.key === key)) return false
  record.jobs = record.jobs.flatMap((job) => (job.key === key ? (change(job) ?? []) : job))
  if (record.jobs.length === 0) delete record.jobs
  return true
}

/** Marks an attempt as over, so that its key is released. */
export function endJob(record: EntityRecord, key: string): void {
  changeJob(record, key, (job) => ({ ...job, is_over: true }))
}

/**
 * Makes the jobs match the invocations, just before a commit: ends the attempts that the machine has
 * left, however that came about, and begins one for each invocation that needs it. Returns whether
 * the record has changed.
 * @param wanted the invocations of `fromJob` that are not given up
 */
export function matchJobs(
  record: EntityRecord,
  wanted: readonly string[],
  begin: () => Pick<StoredJob, 'key' | 'added_ms'>,
): boolean {
  const left = (record.jobs ?? []).filter(
    (job) => !job.is_over && !record.running.includes(job.run),
  )
  for (const { key } of left) endJob(record, key)
  const added = wanted.filter((run) => !jobOf(record, run)).map((run) => ({ run, ...begin() }))
  if (added.length > 0) record.jobs = [...(record.jobs ?? []), ...added]
  return left.length + added.length > 0
}
