/** Wraps a job (reconciler.ts) as a workload, and applies documents to it. */
import { type TaskStatus, unknownExitMessage } from '../../../protocol/v1/status.ts'
import { readSchedule, type Schedule } from '../../../src/workloads/schedule.ts'
import type { JobDocument, Template } from '../../../src/workloads/spec.ts'
import type { PendingTask, TaskGroup } from '../placement/groups.ts'
import { priorityOf } from '../placement/victims.ts'
import { differences } from '../services/workload.ts'
import type { SchedulerState } from '../state.ts'
import type { TaskRecord } from '../task-records.ts'
import type { EvaluationContext, Plan, Workload } from '../workload.ts'
import { decide, type Job, type Outcome, type Run, settle, taskEnded } from './reconciler.ts'

export const jobPrefix = 'job/'

export class JobWorkload implements Workload {
  readonly record: string
  document: Job
  readonly #state: SchedulerState
  /** Parsed once for each document. */
  #schedule: { readonly of: JobDocument; readonly schedule: Schedule | undefined } | undefined

  constructor(job: Job, state: SchedulerState) {
    this.record = jobPrefix + job.name
    this.document = job
    this.#state = state
  }

  get schedule(): Schedule | undefined {
    const { document, anchor_ms } = this.document
    if (this.#schedule?.of !== document) {
      this.#schedule = { of: document, schedule: scheduleOf(document, anchor_ms) }
    }
    return this.#schedule.schedule
  }

  settle(nowMs: number): boolean {
    return settle(this.document, this.#context(nowMs))
  }

  decide({ nowMs }: EvaluationContext): Plan {
    const { pending, kills, nextEvaluationMs } = decide(this.document, this.#context(nowMs))
    return {
      groups: [...pending].map(([run, missing]) => this.#group(run, missing)),
      kills,
      nextEvaluationMs,
    }
  }

  #context(nowMs: number) {
    const { schedule } = this
    const job = (name: string) => jobOf(this.#state, name)?.document
    return { nowMs, schedule, job }
  }

  get rank(): number {
    return priorityOf(this.document.document)
  }

  templateOf(): Template {
    return { ...this.document.document, storage: undefined }
  }

  *members(): Iterable<TaskRecord> {
    for (const { members } of this.document.runs) yield* members
  }

  ended(task: TaskRecord, status: TaskStatus, nowMs: number): void {
    const { name, runs } = this.document
    const run = runs.find(({ members }) => members.includes(task))
    if (run === undefined) return
    const reason = status.message ?? status.state
    taskEnded(this.document, run, task, outcomeOf(task, status), reason, nowMs)
    // Jobs that run after this one may start now.
    for (const workload of this.#state.workloads.values()) {
      const follows =
        workload instanceof JobWorkload &&
        workload.document.document.after.some(({ job }) => job === name)
      if (follows) this.#state.dirty.add(workload.record)
    }
  }

  #group(run: Run, pending: readonly PendingTask[]): TaskGroup {
    const { name, document } = this.document
    return {
      record: this.record,
      name: `${name}-${run.number}`,
      pending,
      members: run.members,
      place: document.place,
      killGrace: document.kill_grace,
      together: document.together,
      template: () => ({ ...document, storage: undefined, env: { ...document.env, ...run.env } }),
      variables: ({ index, version }) => ({
        MESETA_JOB: name,
        MESETA_RUN: String(run.number),
        MESETA_ATTEMPT: String(version),
        MESETA_INDEX: String(index),
        MESETA_COUNT: String(document.count),
        MESETA_DUE: new Date(run.due_ms).toISOString(),
        MESETA_CAUSE: run.cause,
      }),
    }
  }
}

function outcomeOf(task: TaskRecord, { state, reason, message }: TaskStatus): Outcome {
  if (state === 'TASK_FINISHED') return 'finished'
  const isUnknown = state === 'TASK_GONE' && reason === 'REASON_RECONCILIATION'
  // Agents forget a task only after they have reported its end. One that was never heard of has not
  // arrived.
  if (state === 'TASK_DROPPED' || (isUnknown && task.running_ms === undefined)) return 'never ran'
  if (reason === 'REASON_AGENT_DRAINING') return 'moved'
  // By its message, because the reason is also that of a task whose host was rebooted.
  const hasNoExitStatus = state === 'TASK_FAILED' && message === unknownExitMessage
  return state === 'TASK_UNKNOWN' || isUnknown || hasNoExitStatus ? 'lost' : 'failed'
}

export function jobOf(state: SchedulerState, name: string): JobWorkload | undefined {
  const workload = state.workloads.get(jobPrefix + name)
  return workload instanceof JobWorkload ? workload : undefined
}

export function scheduleOf(
  { schedule, zone }: JobDocument,
  anchorMs: number,
): Schedule | undefined {
  if (schedule === undefined) return undefined
  const read = readSchedule(schedule, zone, anchorMs)
  return read.ok ? read.value : undefined
}

/** The next due times, seconds since the Unix epoch. */
export function nextDueTimes(
  schedule: Schedule | undefined,
  nowMs: number,
  count: number,
): number[] {
  const next: number[] = []
  for (
    let at = schedule?.next(nowMs);
    at !== undefined && next.length < count;
    at = schedule?.next(at)
  ) {
    next.push(at / 1000)
  }
  return next
}

export interface AppliedJob {
  readonly job: Job
  readonly change: 'create' | 'change' | 'none'
  readonly fields: readonly string[]
}

/** Applies a document to a job. Its current runs go on as they are. */
export function applyJob(
  name: string,
  document: JobDocument,
  present: Job | undefined,
  others: (name: string) => Job | undefined,
  nowMs: number,
): AppliedJob {
  const followed = Object.fromEntries(
    document.after.map(({ job }) => [job, present?.followed[job] ?? others(job)?.number ?? 0]),
  )
  if (present === undefined) {
    // So that a schedule without a start runs at once.
    const begin = { created_ms: nowMs, anchor_ms: nowMs, seen_ms: nowMs - 1 }
    const job: Job = { name, document, ...begin, paused: false, followed, number: 0, runs: [] }
    return { job, change: 'create', fields: [] }
  }
  const fields = differences(present.document, document)
  if (fields.length === 0) return { job: present, change: 'none', fields }
  const isMoved = fields.includes('schedule') || fields.includes('zone')
  const moved = isMoved ? { anchor_ms: nowMs, seen_ms: nowMs - 1 } : {}
  return { job: { ...present, ...moved, document, followed }, change: 'change', fields }
}
