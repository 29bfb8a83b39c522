/**
 * Decides what to do for one job, from its schedule, its runs and the time. A run is recorded with
 * its due time before its first task is launched, so a new leader never starts it a second time.
 *
 * settle   starts runs that are due, gives waiting ones their turn, and ends those that are overdue
 * decide   returns the tasks to launch and to kill, and when to decide again
 */

import { dueTimes, type Schedule } from '../../../src/workloads/schedule.ts'
import { START_WITHIN_DEFAULT } from '../../../src/workloads/spec.ts'
import type { PendingTask } from '../core/groups.ts'
import type { TaskRecord } from '../core/task-records.ts'
import { settleDependencies } from './dependencies.ts'
import { followParents, type JobLookup } from './graph.ts'
import { isActive, type Job, type Run } from './job.ts'
import { nextExpiryMs, pruneRuns } from './retention.ts'
import { addRun, concurrencyOf, endRun, requestRun } from './runs.ts'

/** After a long outage, missed due times are counted only up to here. */
const COUNTED_MAX = 1000
/** Maximum number of a job's tasks that are offered for placement at once, except for gangs. */
export const PENDING_MAX = 1000
/** How often to check whether a run that others wait for fits anywhere. */
const FIT_CHECK_MS = 3000
/** Runs that fit nowhere take turns at this interval. */
const PASS_AGAIN_MS = 60_000

export interface JobEvaluationContext {
  readonly nowMs: number
  readonly schedule: Schedule | undefined
  /** Looks up another job. */
  readonly job: JobLookup
  /** Whether no agent could run its tasks, however idle. */
  readonly fitsNowhere?: (run: Run) => boolean
  /** Whether somebody has yet to learn its result. */
  readonly isNeeded?: (run: Run) => boolean
}

/** Starts and ends runs. Returns whether the job changed. */
export function settle(job: Job, context: JobEvaluationContext): boolean {
  const { nowMs, isNeeded = () => false } = context
  const changes = [
    // First, since a run that can no longer start must not keep the next one from waiting.
    continueRuns(job, nowMs),
    beginDue(job, context),
    followParents(job, context.job, nowMs),
    settleDependencies(job, context.job, nowMs),
    passUnplaceable(job, context),
    giveTurns(job, nowMs),
    pruneRuns(job, nowMs, isNeeded),
  ]
  return changes.includes(true)
}

/** Advances the active runs, and ends those that are overdue. Returns whether one changed. */
function continueRuns(job: Job, nowMs: number): boolean {
  let isChanged = false
  for (const run of job.runs.filter(isActive)) {
    if (run.state === 'waiting' && run.members.some(({ ending }) => ending !== true)) {
      run.state = 'running'
      run.begun_ms ??= nowMs
      isChanged = true
    }
    if (run.requeued && !run.clearing && run.members.length > 0) {
      delete run.requeued
      run.restarted_ms = nowMs
      isChanged = true
    }
    if (run.clearing && run.members.length === 0) {
      delete run.clearing
      run.elements.reset(({ state }) => state !== 'waiting')
      isChanged = true
    }
    if (run.restored && !canContinue(run, nowMs)) {
      const reason = 'restored from a backup: it may have run, and its result is unknown'
      endRun(run, 'stopped', reason, nowMs)
      isChanged = true
      continue
    }
    if (nowMs < limitMs(run)) continue
    const { start_within, time_limit } = run.document
    const since = run.by_hand ? 'its turn came' : 'its due time'
    if (run.state === 'waiting')
      endRun(run, 'missed', `it had not started ${start_within} s after ${since}`, nowMs)
    else endRun(run, 'failed', `it ran for more than ${time_limit} s`, nowMs)
    isChanged = true
  }
  return isChanged
}

/** Whether a restored run has tasks, or will retry one that is known to have failed. */
function canContinue({ members, elements }: Run, nowMs: number): boolean {
  if (members.length > 0) return true
  const { pending, nextMs } = elements.startable(members, 1, nowMs, true)
  return pending.length > 0 || nextMs < Number.POSITIVE_INFINITY
}

/** When the time of a run is up; Infinity if never. */
export function limitMs(run: Run): number {
  const { state, document, by_hand, due_ms, turn_ms, begun_ms = 0, restarted_ms = begun_ms } = run
  const { schedule, start_within, time_limit = Number.POSITIVE_INFINITY } = document
  if (run.requeued) return Number.POSITIVE_INFINITY
  if (state !== 'waiting') return restarted_ms + time_limit * 1000
  // The next run ends the wait instead (runs.ts).
  if (start_within === START_WITHIN_DEFAULT) return Number.POSITIVE_INFINITY
  if (!by_hand) return due_ms + start_within * 1000
  // In a job without a schedule, a chosen limit can only be meant for runs like this one.
  return schedule === undefined && turn_ms !== undefined
    ? turn_ms + start_within * 1000
    : Number.POSITIVE_INFINITY
}

/** Returns whether it has added a run. */
function beginDue(job: Job, { nowMs, schedule }: JobEvaluationContext): boolean {
  const dueMs = schedule?.last(nowMs)
  if (schedule === undefined || dueMs === undefined || dueMs <= job.seen_ms) return false
  const passed = dueTimes(schedule, job.seen_ms, COUNTED_MAX, dueMs)
  job.seen_ms = dueMs
  if (job.paused) return false
  if (passed[0] !== undefined) {
    const more = passed.length === COUNTED_MAX ? ' or more' : ''
    const many = passed.length === 1 ? 'one run' : `${passed.length}${more} runs`
    const run = addRun(job, { cause: 'schedule', due_ms: passed[0] }, nowMs)
    endRun(run, 'missed', `${many} had no scheduler`, nowMs)
  }
  requestRun(job, { cause: 'schedule', due_ms: dueMs }, nowMs)
  return true
}

/** Whether it waits for other runs of its job, or for its dependencies. */
export function isQueued(run: Run): boolean {
  return isActive(run) && run.turn_ms === undefined
}

function wantsTurn(run: Run): boolean {
  return isQueued(run) && run.after === undefined
}

/** The runs that count against `concurrency`. A stopped one does until its tasks are gone. */
export function runsWithTurn({ runs }: Job): Run[] {
  return runs.filter((run) => run.members.length > 0 || (isActive(run) && !isQueued(run)))
}

/** Lets queued runs start while there is room. Returns whether any may. */
export function giveTurns(job: Job, nowMs: number): boolean {
  const queued = job.runs.filter(wantsTurn)
  if (queued.length === 0) return false
  queued.sort((a, b) => (a.passed_ms ?? 0) - (b.passed_ms ?? 0))
  const free = Math.max(0, concurrencyOf(job.document) - runsWithTurn(job).length)
  const next = [
    ...queued.filter(({ members }) => members.length > 0),
    ...queued.filter(({ members }) => members.length === 0).slice(0, free),
  ]
  for (const run of next) run.turn_ms = nowMs
  return next.length > 0
}

/** A request for too much would block its correction for ever, so it goes to the end of the queue. */
function passUnplaceable(job: Job, { nowMs, fitsNowhere }: JobEvaluationContext): boolean {
  const stuck = blockers(job, nowMs).find((run) => fitsNowhere?.(run))
  if (stuck === undefined) return false
  delete stuck.turn_ms
  for (const run of job.runs.filter(isQueued))
    if (run.document === stuck.document) run.passed_ms = nowMs
  return true
}

/** Runs that have their turn but have not started, while runs with another document wait. */
function blockers({ runs }: Job, nowMs: number): Run[] {
  const behind = runs.filter(
    (run) => wantsTurn(run) && nowMs - (run.passed_ms ?? 0) > PASS_AGAIN_MS,
  )
  return runs.filter(
    (run) =>
      run.state === 'waiting' &&
      !isQueued(run) &&
      behind.some(({ document }) => document !== run.document),
  )
}

export interface JobDecision {
  readonly pending: ReadonlyMap<Run, readonly PendingTask[]>
  readonly kills: readonly TaskRecord[]
  readonly nextEvaluationMs: number
}

export function decide(job: Job, { nowMs, schedule }: JobEvaluationContext): JobDecision {
  const pending = new Map<Run, readonly PendingTask[]>()
  const kills: TaskRecord[] = []
  const times = [schedule?.next(Math.max(nowMs, job.seen_ms)) ?? Number.POSITIVE_INFINITY]
  times.push(nextExpiryMs(job, nowMs))
  if (blockers(job, nowMs + PASS_AGAIN_MS).length > 0) times.push(nowMs + FIT_CHECK_MS)
  const share = Math.ceil(PENDING_MAX / runsWithTurn(job).length)
  for (const run of job.runs) {
    const { members, elements, failures, resume_ms = 0 } = run
    const { together, count, parallelism = count } = run.document
    const endsAll = !isActive(run) || run.clearing
    const ends = (task: TaskRecord) => endsAll || task.stopped || task.outranked_by !== undefined
    kills.push(...members.filter((task) => task.ending !== true && ends(task)))
    if (!isActive(run)) continue
    times.push(limitMs(run))
    if (isQueued(run) || run.clearing) continue
    if (resume_ms > nowMs) {
      times.push(resume_ms)
      continue
    }
    const limit = together ? count : Math.min(share, parallelism - members.length)
    const startable = elements.startable(members, limit, nowMs, run.restored)
    times.push(startable.nextMs)
    const asGang = ({ index }: PendingTask) => ({ index, version: failures + 1 })
    pending.set(
      run,
      together
        ? startable.pending.map(asGang).sort((a, b) => a.index - b.index)
        : startable.pending,
    )
  }
  return { pending, kills, nextEvaluationMs: Math.min(...times) }
}
