/** The life of a run: its request, the ends of its tasks, and a retry. */

import type { FailureCause } from '../../../protocol/work/index.ts'
import { defined } from '../../../src/base/defined.ts'
import { backoff } from '../../../src/base/time.ts'
import { type JobDocument, START_WITHIN_DEFAULT } from '../../../src/workloads/spec.ts'
import {
  outrankedText,
  preemptionText,
  type TaskRecord,
  withPreemption,
} from '../core/task-records.ts'
import { type Element, Elements } from './elements.ts'
import { isActive, type Job, type Round, type Run } from './job.ts'
import type { StoredUsage } from './task-usage.ts'

/** Maximum number of runs of one job that wait or run. */
const ACTIVE_RUNS_MAX = 1000
/** Maximum number of array elements in the head of a job's record. */
const UNPAGED_MAX = 256
const REASON_LENGTH_MAX = 500
const RETRY_MS = 10_000
const RETRY_MS_MAX = 600_000

export interface RunRequest {
  readonly cause: string
  /** Default: now. */
  readonly due_ms?: number
  readonly by_hand?: boolean
  readonly submitter?: string | undefined
  readonly env?: Readonly<Record<string, string>>
  /** Default: the job's document. */
  readonly document?: JobDocument
  /** Default: it begins a round. Null: it matches any round. */
  readonly round?: Round | null
}

/** Number of runs that may run at the same time. */
export function concurrencyOf({ concurrency, overlap }: JobDocument): number {
  return concurrency ?? (overlap === 'allow' ? Number.POSITIVE_INFINITY : 1)
}

/** Why the job can take no more runs; undefined if it can. */
export function problemOfQueue({ runs, document }: Job): string | undefined {
  const isFull = document.overlap !== 'replace' && runs.filter(isActive).length >= ACTIVE_RUNS_MAX
  return isFull ? `${ACTIVE_RUNS_MAX} runs have not ended, which is the limit` : undefined
}

/** Adds a run. If there is no room for it, `overlap` decides. */
export function requestRun(job: Job, request: RunRequest, nowMs: number): Run {
  if (!request.by_hand) missLateRuns(job, request.due_ms ?? nowMs, nowMs)
  const { overlap } = job.document
  const others = job.runs.filter(isActive)
  const excess = others.length + 1 - concurrencyOf(job.document)
  const problem = problemOfQueue(job)
  const run = addRun(job, request, nowMs)
  if (problem !== undefined) endRun(run, 'skipped', problem, nowMs)
  else if (excess <= 0) return run
  else if (overlap === 'skip')
    endRun(run, 'skipped', `run ${others[0]?.number} had not ended`, nowMs)
  else if (overlap === 'replace') {
    for (const other of others.slice(0, excess))
      endRun(other, 'stopped', `replaced by run ${run.number}`, nowMs)
  } else if (!run.by_hand) {
    // A schedule that is faster than its runs must not build up a queue.
    const waiting = others.find(({ state, by_hand }) => state === 'waiting' && !by_hand)
    if (waiting !== undefined)
      endRun(run, 'skipped', `run ${waiting.number} is already waiting`, nowMs)
  }
  return run
}

/** Unless its job has chosen a `start_within`, a run may start until the next one is due. */
function missLateRuns({ runs }: Job, dueMs: number, nowMs: number): void {
  for (const run of runs) {
    const { state, by_hand, document, due_ms } = run
    if (state !== 'waiting' || by_hand || document.start_within !== START_WITHIN_DEFAULT) continue
    // One that has waited for less keeps its place in the queue, and the next one is skipped.
    if (dueMs - due_ms >= START_WITHIN_DEFAULT * 1000)
      endRun(run, 'missed', 'it had not started when the next run was due', nowMs)
  }
}

export function addRun(job: Job, request: RunRequest, nowMs: number): Run {
  const { cause, due_ms = nowMs, by_hand = false, env = {}, document = job.document } = request
  const number = ++job.number
  const { round = { [job.name]: `${job.created_ms} ${number}` } } = request
  const unpaged = job.runs
    .filter(({ paged, elements }) => !paged && elements.count > 1)
    .reduce((sum, { elements }) => sum + elements.count, document.count)
  const { submitter } = request
  const author = job.one_off && submitter === undefined ? (job.author ?? job.owner) : undefined
  const run: Run = {
    number,
    due_ms,
    cause,
    document,
    env,
    by_hand,
    ...(round !== null && { round }),
    ...defined({ submitter, author }),
    state: 'waiting',
    failures: 0,
    retried: 0,
    members: [],
    elements: new Elements(document.count),
    paged: document.count > 1 && unpaged > UNPAGED_MAX,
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

/** Runs the elements again that have not finished; all of them in a gang. */
export function retryRun(run: Run): void {
  delete run.restored
  for (const task of run.members) delete task.stopped
  if (isActive(run)) {
    run.elements.reset(({ state }) => state === 'failed')
    return
  }
  run.elements.reset(({ state }) => state !== 'finished')
  if (run.document.together) Object.assign(run, { clearing: true, forgiven: run.failures })
  Object.assign(run, { state: 'waiting', by_hand: true, retried: run.retried + 1 })
  const past = ['turn_ms', 'passed_ms', 'begun_ms', 'ended_ms', 'resume_ms', 'reason'] as const
  for (const field of [...past, 'requeued', 'restarted_ms', 'reserved', 'failed_step'] as const)
    delete run[field]
}

/** Ends these elements of an array for good, unless they have ended. */
export function stopElements(run: Run, indexes: readonly number[], nowMs: number): void {
  const live = new Map(run.members.map((task) => [task.index, task]))
  const open = indexes.filter((at) => (run.elements.get(at)?.state ?? 'waiting') === 'waiting')
  for (const index of open) {
    const task = live.get(index)
    const last = run.elements.get(index)
    if (task !== undefined) task.stopped = true
    else run.elements.set(last?.task_id ? asStopped(run, last) : stoppedUnstarted(index))
  }
  endIfComplete(run, nowMs)
}

export function stoppedText({ stopper = 'an operator' }: Run): string {
  return `stopped by ${stopper}`
}

/** Nothing lists it, so it needs no reason. An array may have 100,000 of these. */
function stoppedUnstarted(index: number): Element {
  return { index, task_id: '', host: '', failures: 0, state: 'failed', stopped: true }
}

function asStopped(run: Run, element: Omit<Element, 'state'>): Element {
  return { ...element, state: 'failed', stopped: true, reason: stoppedText(run) }
}

/** Records that the run loses a task to another role. A gang then ends and starts again whole. */
export function preemptRun(run: Run, { preempted_for }: TaskRecord, nowMs: number): void {
  if (!isActive(run) || run.clearing) return
  const { together, count } = run.document
  run.preemptions = withPreemption(run.preemptions, preempted_for, nowMs)
  if (together) run.clearing = true
  if (together || count === 1) run.requeued = true
}

export interface TaskEnd {
  /** `lost`: nobody knows whether it did its work. */
  readonly outcome: 'finished' | 'never ran' | 'moved' | 'preempted' | 'failed' | 'lost'
  readonly reason: string
  readonly cause?: FailureCause
  readonly exitCode?: number | undefined
  readonly used?: StoredUsage | undefined
  /** Its revocable resources were reclaimed. */
  readonly isReclaimed?: boolean
}

export function taskEnded(run: Run, task: TaskRecord, end: TaskEnd, nowMs: number): void {
  const { elements, document } = run
  const { index, task_id, agent_id, host } = task
  // The agent may have reported its end to the lost scheduler. The task then counts as stopped.
  const outcome = run.restored && end.outcome === 'lost' ? 'moved' : end.outcome
  const preemptions = countPreemption(run, task, end)
  run.members.splice(run.members.indexOf(task), 1)
  const { failures = 0, forgiven } = elements.get(index) ?? {}
  const counts = {
    failures,
    forgiven: forgiven || undefined,
    preemptions: preemptions || undefined,
  }
  const element = defined({ index, task_id, agent_id, host, used: end.used, ...counts })
  // The scheduler killed it, or it followed another task of its gang.
  const isInnocent = task.ending === true || (run.clearing === true && outcome !== 'lost')
  if (task.stopped && outcome !== 'finished') elements.set(asStopped(run, element))
  else if (outcome === 'never ran') elements.requeue(index)
  else if (outcome === 'finished') elements.set({ ...element, state: 'finished' })
  else if (outcome === 'preempted') {
    preemptRun(run, task, nowMs)
    elements.set({ ...element, state: 'waiting', reason: preemptionText(task.preempted_for) })
  } else if (task.outranked_by !== undefined)
    elements.set({ ...element, state: 'waiting', reason: outrankedText(task.outranked_by) })
  else if (outcome === 'moved' || isInnocent || !isActive(run))
    elements.set({ ...element, state: 'waiting' })
  else elementFailed(run, { ...element, state: 'failed', failures: failures + 1 }, end, nowMs)
  if (!isActive(run)) return
  if (!document.together || elements.finished === elements.count) endIfComplete(run, nowMs)
  else if (elements.failed > 0) endRun(run, 'failed', undefined, nowMs)
  else if (outcome !== 'finished') run.clearing = true
}

function endIfComplete(run: Run, nowMs: number): void {
  const { count, finished, failed, stopped } = run.elements
  if (finished + failed < count) return
  if (failed === 0) endRun(run, 'finished', undefined, nowMs)
  else if (failed > stopped) endRun(run, 'failed', summaryOfFailures(run.elements), nowMs)
  else endRun(run, 'stopped', `${stopped} of ${count} tasks ${stoppedText(run)}`, nowMs)
}

/** Returns the new number of an element. A gang has one number for all. */
function countPreemption(run: Run, task: TaskRecord, { outcome, isReclaimed }: TaskEnd): number {
  const { document, elements, members, clearing } = run
  const isCut = outcome !== 'finished' && outcome !== 'never ran'
  if (!document.together) {
    const isPreempted = outcome === 'preempted' || isReclaimed || (task.outranked_by && isCut)
    return (elements.get(task.index)?.preemptions ?? 0) + (isPreempted ? 1 : 0)
  }
  // Another task may fail before the victim has ended. `preemptRun` counts for other roles.
  const isFirst = isCut && !clearing && isActive(run) && outcome !== 'preempted'
  if (isFirst && (isReclaimed || members.some(({ outranked_by }) => outranked_by)))
    run.displaced = (run.displaced ?? 0) + 1
  return 0
}

/** How often the task with this index was preempted before, for whatever cause. */
export function timesPreempted(run: Run, index: number): number {
  if (run.document.together) return (run.preemptions?.count ?? 0) + (run.displaced ?? 0)
  return run.elements.get(index)?.preemptions ?? 0
}

function elementFailed(run: Run, element: Element, end: TaskEnd, nowMs: number): void {
  const { count, together, retries } = run.document
  const isLost = end.outcome === 'lost'
  const reason =
    end.reason.slice(0, REASON_LENGTH_MAX) +
    (isLost ? '; not retried, because it may have succeeded' : '')
  run.failures++
  run.reason = count > 1 ? `task ${element.index}: ${reason}` : reason
  const { failures, forgiven = 0 } = together ? run : element
  const attempts = failures - forgiven
  const retry_ms = nowMs + backoff(RETRY_MS, RETRY_MS_MAX, attempts - 1)
  const failed = { ...element, reason, ...end.cause, ...defined({ exit_code: end.exitCode }) }
  if (isLost || attempts > retries) run.elements.set(failed)
  else if (together) {
    run.elements.set({ ...failed, state: 'waiting' })
    run.resume_ms = retry_ms
  } else run.elements.set({ ...failed, state: 'waiting', retry_ms })
}

function summaryOfFailures(elements: Elements): string | undefined {
  const first = [...elements.values()]
    .filter(({ state, stopped }) => state === 'failed' && !stopped)
    .reduce((a, b) => (a.index < b.index ? a : b))
  if (elements.count === 1) return first.reason
  return `${elements.failed - elements.stopped} of ${elements.count} tasks failed; task ${first.index}: ${first.reason}`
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
