/**
 * Decides what to do for one job, from its schedule, its runs and the time. A run is recorded with
 * its due time before its first task is launched, so a new leader never starts it a second time.
 *
 * settle   starts runs that are due, and ends those that are overdue
 * decide   returns the tasks to launch and to kill, and when to decide again
 */

import type { Schedule } from '../../../src/workloads/schedule.ts'
import type { JobDocument } from '../../../src/workloads/spec.ts'
import type { PendingTask } from '../placement/groups.ts'
import type { TaskRecord } from '../task-records.ts'
import type { HasIdempotencyRecords } from '../workload.ts'

export interface Run {
  /** From 1. */
  readonly number: number
  /** The due time, or the time of the request. */
  readonly due_ms: number
  readonly cause: string
  /** Additional variables for its tasks. */
  readonly env: Readonly<Record<string, string>>
  state: 'waiting' | 'running' | 'finished' | 'failed' | 'missed' | 'skipped' | 'stopped'
  begun_ms?: number
  ended_ms?: number
  reason?: string
  /** Number of failed tasks, including repeated ones. */
  failures: number
  /** No attempt starts before this time. */
  retry_ms: number
  /** Indices of successful tasks. */
  done: number[]
  members: TaskRecord[]
  /** The other tasks of a gang are ending. Then all start again. */
  clearing?: boolean
  /** The last task of each index, to find its output. */
  tasks: Array<{ readonly index: number; readonly task_id: string; readonly host: string }>
}

export interface Job extends HasIdempotencyRecords {
  readonly name: string
  readonly created_ms: number
  /** The login that created it. Absent: an admin, a cluster without logins, or release 0.2.0. */
  readonly owner?: string
  document: JobDocument
  /** Where a schedule begins that does not say so itself. */
  anchor_ms: number
  paused: boolean
  /** Due times up to here have been handled. */
  seen_ms: number
  /** By job in `after`: the last run that this one has followed. */
  followed: Record<string, number>
  /** Of the last run. */
  number: number
  /** Oldest first. */
  runs: Run[]
  /** Number of runs that are no longer listed, by their last state. */
  forgotten?: Partial<Record<Run['state'], number>>
  /** The end of the last successful one of them. */
  succeeded_ms?: number
}

/** After a long outage, missed due times are counted only up to here. */
const COUNTED_MAX = 1000
const RETRY_MS = 10_000
const RETRY_MS_MAX = 600_000

export function isActive({ state }: Run): boolean {
  return state === 'waiting' || state === 'running'
}

export interface JobEvaluationContext {
  readonly nowMs: number
  readonly schedule: Schedule | undefined
  /** Looks up another job. */
  readonly job: (name: string) => Job | undefined
}

/** Starts and ends runs. Returns whether the job changed. */
export function settle(job: Job, context: JobEvaluationContext): boolean {
  const { nowMs } = context
  const before = job.number
  // First, since a run that can no longer start must not keep the next one from waiting.
  const isContinued = continueRuns(job, nowMs)
  beginDue(job, context)
  beginFollowing(job, context)
  pruneRuns(job)
  return isContinued || job.number > before
}

/** Advances the active runs, and ends those that are overdue. Returns whether one changed. */
function continueRuns(job: Job, nowMs: number): boolean {
  let isChanged = false
  for (const run of job.runs.filter(isActive)) {
    if (run.state === 'waiting' && run.members.length > 0) {
      run.state = 'running'
      run.begun_ms ??= nowMs
      isChanged = true
    }
    if (run.clearing && run.members.length === 0) {
      delete run.clearing
      run.done = []
      isChanged = true
    }
    const reason = overdue(job, run, nowMs)
    if (reason === undefined) continue
    endRun(run, run.state === 'waiting' ? 'missed' : 'failed', reason, nowMs)
    isChanged = true
  }
  return isChanged
}

function beginDue(job: Job, { nowMs, schedule }: JobEvaluationContext): void {
  const dueMs = schedule?.last(nowMs)
  if (schedule === undefined || dueMs === undefined || dueMs <= job.seen_ms) return
  let passed = 0
  for (
    let at = schedule.next(job.seen_ms);
    at !== undefined && at < dueMs;
    at = schedule.next(at)
  ) {
    if (++passed === COUNTED_MAX) break
  }
  const missedMs = passed > 0 ? schedule.next(job.seen_ms) : undefined
  job.seen_ms = dueMs
  if (job.paused) return
  if (missedMs !== undefined) {
    const many =
      passed === COUNTED_MAX
        ? `${passed} or more runs`
        : passed === 1
          ? 'one run'
          : `${passed} runs`
    const run = addRun(job, missedMs, 'schedule', {}, nowMs)
    endRun(run, 'missed', `${many} had no scheduler`, nowMs)
  }
  requestRun(job, dueMs, 'schedule', {}, nowMs)
}

/** Starts a run when every job in `after` has a new result. */
function beginFollowing(job: Job, { nowMs, job: other }: JobEvaluationContext): void {
  const { after } = job.document
  if (after.length === 0) return
  const found = after.map(({ job: name, on }) => {
    const runs = other(name)?.runs ?? []
    return runs.findLast(
      ({ state, number }) =>
        number > (job.followed[name] ?? 0) &&
        ((state === 'finished' && on !== 'failure') || (state === 'failed' && on !== 'success')),
    )
  })
  if (found.includes(undefined)) return
  const causes = after.map(({ job: name }, index) => {
    const { number } = found[index] as Run
    job.followed[name] = number
    return `${name} ${number}`
  })
  if (!job.paused) requestRun(job, nowMs, `after ${causes.join(', ')}`, {}, nowMs)
}

/** Adds a run. Whether it may start beside others depends on `overlap`. */
export function requestRun(
  job: Job,
  dueMs: number,
  cause: string,
  env: Readonly<Record<string, string>>,
  nowMs: number,
): Run {
  const { overlap } = job.document
  const others = job.runs.filter(isActive)
  const run = addRun(job, dueMs, cause, env, nowMs)
  const [first] = others
  if (first === undefined || overlap === 'allow') return run
  if (overlap === 'skip') endRun(run, 'skipped', `run ${first.number} had not ended`, nowMs)
  else if (overlap === 'replace') {
    for (const other of others) endRun(other, 'stopped', `replaced by run ${run.number}`, nowMs)
  } else {
    const waiting = others.find(({ state }) => state === 'waiting')
    if (waiting !== undefined)
      endRun(run, 'skipped', `run ${waiting.number} is already waiting`, nowMs)
  }
  return run
}

function addRun(
  job: Job,
  due_ms: number,
  cause: string,
  env: Readonly<Record<string, string>>,
  retry_ms: number,
): Run {
  const run: Run = {
    number: ++job.number,
    due_ms,
    cause,
    env,
    state: 'waiting',
    failures: 0,
    retry_ms,
    done: [],
    members: [],
    tasks: [],
  }
  job.runs.push(run)
  return run
}

export function endRun(
  run: Run,
  state: Run['state'],
  reason: string | undefined,
  nowMs: number,
): void {
  run.state = state
  run.ended_ms = nowMs
  if (reason !== undefined) run.reason = reason
}

/** Why the time of a run is up; undefined if it is not. */
function overdue({ document }: Job, run: Run, nowMs: number): string | undefined {
  const endMs = limitMs(document, run)
  if (endMs === undefined || nowMs < endMs) return undefined
  return run.state === 'waiting'
    ? `it had not started ${document.start_within} s after its due time`
    : `it ran for more than ${document.time_limit} s`
}

function limitMs({ start_within, time_limit }: JobDocument, run: Run): number | undefined {
  if (run.state === 'waiting') return run.due_ms + start_within * 1000
  return time_limit === undefined ? undefined : (run.begun_ms ?? 0) + time_limit * 1000
}

/** Drops old runs, except for those whose tasks are still ending. */
function pruneRuns(job: Job): void {
  const ended = job.runs.filter((run) => !isActive(run) && run.members.length === 0)
  const old = new Set(ended.slice(0, Math.max(0, ended.length - job.document.keep)))
  if (old.size === 0) return
  job.forgotten = countRuns(job, old)
  const succeededMs = lastSuccessMs(job, old)
  if (succeededMs !== undefined) job.succeeded_ms = succeededMs
  job.runs = job.runs.filter((run) => !old.has(run))
}

/** Number of runs by state since the job exists: the forgotten ones and these. */
export function countRuns({ forgotten = {} }: Job, runs: Iterable<Run>) {
  const counts = { ...forgotten }
  for (const { state } of runs) counts[state] = (counts[state] ?? 0) + 1
  return counts
}

/** When the last successful run ended, of the forgotten ones and these. */
export function lastSuccessMs({ succeeded_ms }: Job, runs: Iterable<Run>): number | undefined {
  const ends = [...runs].flatMap(({ state, ended_ms = 0 }) =>
    state === 'finished' ? ended_ms : [],
  )
  return ends.length === 0 ? succeeded_ms : Math.max(succeeded_ms ?? 0, ...ends)
}

export interface JobDecision {
  readonly pending: ReadonlyMap<Run, readonly PendingTask[]>
  readonly kills: readonly TaskRecord[]
  readonly nextEvaluationMs: number
}

export function decide(job: Job, { nowMs, schedule }: JobEvaluationContext): JobDecision {
  const pending = new Map<Run, readonly PendingTask[]>()
  const kills: TaskRecord[] = []
  const { document } = job
  let nextEvaluationMs = schedule?.next(Math.max(nowMs, job.seen_ms)) ?? Number.POSITIVE_INFINITY
  // The next run waits until the tasks of replaced and stopped ones are gone.
  let isFree = true
  for (const run of job.runs) {
    const alive = run.members.filter(({ ending }) => ending !== true)
    if (!isActive(run)) {
      kills.push(...alive)
      isFree &&= run.members.length === 0
      continue
    }
    nextEvaluationMs = Math.min(nextEvaluationMs, limitMs(document, run) ?? nextEvaluationMs)
    if (run.clearing) kills.push(...alive)
    else if (run.retry_ms > nowMs) nextEvaluationMs = Math.min(nextEvaluationMs, run.retry_ms)
    else if (isFree || document.overlap === 'allow') pending.set(run, missing(document, run))
    isFree = false
  }
  return { pending, kills, nextEvaluationMs }
}

function missing({ count }: JobDocument, { members, done, failures }: Run): PendingTask[] {
  const there = new Set([...done, ...members.map(({ index }) => index)])
  return Array.from({ length: count }, (_, index) => index)
    .filter((index) => !there.has(index))
    .map((index) => ({ index, version: failures + 1 }))
}

/** What the end of a task means for its run. `lost`: nobody knows whether it did its work. */
export type Outcome = 'finished' | 'never ran' | 'moved' | 'failed' | 'lost'

export function taskEnded(
  { document }: Job,
  run: Run,
  task: TaskRecord,
  outcome: Outcome,
  reason: string,
  nowMs: number,
): void {
  run.members.splice(run.members.indexOf(task), 1)
  const { index, task_id, host } = task
  if (outcome !== 'never ran') {
    run.tasks = [...run.tasks.filter((task) => task.index !== index), { index, task_id, host }]
  }
  if (!isActive(run)) return
  if (outcome === 'finished') {
    run.done.push(index)
    if (run.done.length >= document.count) endRun(run, 'finished', undefined, nowMs)
    return
  }
  if (outcome === 'never ran' || outcome === 'moved') {
    if (document.together) run.clearing = true
    return
  }
  // It was killed because another task of its gang had failed.
  if (task.ending === true) return
  run.failures++
  run.reason = document.count > 1 ? `task ${index}: ${reason}` : reason
  if (outcome === 'lost') run.reason += '; not retried, because it may have succeeded'
  if (outcome === 'lost' || run.failures > document.retries) {
    endRun(run, 'failed', undefined, nowMs)
    return
  }
  run.retry_ms = nowMs + Math.min(RETRY_MS * 2 ** (run.failures - 1), RETRY_MS_MAX)
  if (document.together) run.clearing = true
}
