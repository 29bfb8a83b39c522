/** Wraps a job (reconciler.ts) as a workload. */

import { type TaskStatus, unknownExitMessage } from '../../../protocol/v1/status.ts'
import { exitStatusOf } from '../../../src/sandbox/task.ts'
import { hasPrivatePort } from '../../../src/workloads/network.ts'
import { dueTimes, readSchedule, type Schedule } from '../../../src/workloads/schedule.ts'
import type { JobDocument, Template } from '../../../src/workloads/spec.ts'
import { taskTimeLimitOf } from '../../../src/workloads/time-limit.ts'
import { secretsIn, sentAddresses } from '../../../src/workloads/uses.ts'
import type { PendingTask, TaskGroup } from '../core/groups.ts'
import { rolesOfName } from '../core/roles.ts'
import { type Core, saveWorkload } from '../core/state.ts'
import { markDirty } from '../core/tables.ts'
import { causeOfFailure, isPreempted, type TaskRecord, withUserHint } from '../core/task-records.ts'
import {
  type EvaluationContext,
  type HeldWork,
  jobPrefix,
  type Plan,
  priorityOf,
  type Wanted,
  type Workload,
  type WorkloadRecord,
} from '../core/workload.ts'
import { type FilesState, linesOf } from '../files/sent-files.ts'
import type { PlacementState } from '../placement/state.ts'
import { awaitedJobs, awaitedNumbers } from './dependencies.ts'
import type { Followers } from './followers.ts'
import { type JobLookup, unseenResults } from './graph.ts'
import { isActive, isOver, type Job, type Run } from './job.ts'
import { decide, type JobEvaluationContext, limitMs, settle } from './reconciler.ts'
import { markRestored, type RestoreTimes } from './restore.ts'
import { runsBeyondKeep } from './retention.ts'
import { preemptRun, type TaskEnd, taskEnded, timesPreempted } from './runs.ts'
import { documentOfTask } from './settings.ts'
import { groupName, heldWork, preemptionsOf, progressOf } from './status.ts'
import { ownedRunOf, type Submissions } from './submissions.ts'
import { storedUsage } from './task-usage.ts'

/** How long a run stays listed after somebody has asked for it. */
const WATCHED_MS = 60_000
/** How long a retry waits for room on another host than the one where it has failed. */
const OTHER_HOST_MS = 60_000

/** The part that runs jobs. Each has its own record (job.ts). */
export interface JobsState extends Core {
  readonly files: FilesState
  readonly placement: PlacementState
  readonly submissions: Submissions
  /** As of the last evaluation of each job. One that has changed since is dirty anyway. */
  readonly followers: Followers
}

export class JobWorkload implements Workload {
  readonly record: string
  readonly isLasting = false
  document: Job
  readonly #state: JobsState
  /** Parsed once for each document. */
  #schedule: { readonly of: JobDocument; readonly schedule: Schedule | undefined } | undefined
  readonly #watchedMs = new WeakMap<Run, number>()
  /** The run of each live task, found once. */
  readonly #runs = new WeakMap<TaskRecord, Run>()

  constructor(job: Job, state: JobsState) {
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
    const active = this.document.runs.filter(isActive)
    const isChanged = settle(this.document, this.#context(nowMs))
    const hasOnlyUnreachable = (run: Run) => isOver(run) && run.members.length > 0
    if (!active.every(isActive) || this.document.runs.some(hasOnlyUnreachable)) this.wakeChildren()
    return isChanged
  }

  decide({ nowMs }: EvaluationContext): Plan {
    this.#state.followers.set(this.record, awaitedJobs(this.document))
    const { pending, kills, nextEvaluationMs } = decide(this.document, this.#context(nowMs))
    this.#state.submissions.review(this)
    return {
      groups: [...pending].map(([run, missing]) => this.#group(run, missing)),
      kills,
      nextEvaluationMs: Math.min(nextEvaluationMs, this.#nextUnwatchedMs(nowMs)),
    }
  }

  /** When a run may be forgotten, because nobody waits for it any more. */
  #nextUnwatchedMs(nowMs: number): number {
    return this.document.runs
      .map((run) => (this.#watchedMs.get(run) ?? 0) + WATCHED_MS)
      .reduce((next, ms) => (ms > nowMs ? Math.min(next, ms) : next), Number.POSITIVE_INFINITY)
  }

  #context(nowMs: number): JobEvaluationContext {
    const job = this.document
    let unseen: ReadonlySet<number> | undefined
    return {
      nowMs,
      schedule: this.schedule,
      job: lookUpIn(this.#state),
      fitsNowhere: (run) => this.#state.placement.feasibility.reasons.has(groupName(job, run)),
      isNeeded: (run) => {
        unseen ??= new Set(
          jobWorkloads(this.#state).flatMap(({ document: child }) => [
            ...unseenResults(child, job).map(({ number }) => number),
            ...awaitedNumbers(child, job.name),
          ]),
        )
        const isWatched = nowMs < (this.#watchedMs.get(run) ?? 0) + WATCHED_MS
        return (
          unseen.has(run.number) || isWatched || !this.#state.submissions.tryToForget(this, run)
        )
      },
    }
  }

  /** The records are from a backup. The lost scheduler may have gone on with them. */
  restored(times: RestoreTimes): void {
    markRestored(this.document, times, this.schedule, lookUpIn(this.#state))
  }

  /** Keeps a run listed for somebody who waits for its end. */
  watch(run: Run, nowMs: number): void {
    this.#watchedMs.set(run, nowMs)
  }

  get rank(): number {
    return priorityOf(this.document.document)
  }

  templateOf(task: TaskRecord): Template {
    const run = this.#runOf(task)
    return asTemplate(run === undefined ? this.document.document : documentOfTask(run, task))
  }

  templateToLaunch(): Template {
    return asTemplate(this.document.document)
  }

  wanted(record: WorkloadRecord = this.document): [Wanted, ...Wanted[]] {
    const { document, runs } = record as Job
    const others = new Set(
      runs.flatMap((run) => (isActive(run) && run.document !== document ? run.document : [])),
    )
    return [wantedBy(document), ...[...others].map(wantedBy)]
  }

  templates(which: 'running' | 'all'): Template[] {
    const isAll = which === 'all'
    const runs = this.document.runs.filter(
      (run) => run.members.length > 0 || (isAll && isActive(run)),
    )
    return [...(isAll ? [this.document] : []), ...runs].map(({ document }) => asTemplate(document))
  }

  secrets(): string[] {
    return this.#retriable(this.#keptRuns()).flatMap(secretsIn)
  }

  sentFiles(): string[] {
    return this.#isReleased() ? [] : this.#filesOf(this.#keptRuns())
  }

  spareFiles(): string[] {
    return this.#filesOf(this.#isReleased() ? this.document.runs : runsBeyondKeep(this.document))
  }

  #isReleased(): boolean {
    const run = ownedRunOf(this.document)
    return run?.keyed?.released_ms !== undefined && !isActive(run)
  }

  #keptRuns(): Run[] {
    const beyond = new Set(runsBeyondKeep(this.document))
    return this.document.runs.filter((run) => !beyond.has(run))
  }

  #filesOf(runs: readonly Run[]): string[] {
    // A finished run is not retried, but still shows the lines of its list.
    const lists = runs.flatMap((run) => run.document.each ?? [])
    return [...lists, ...this.#retriable(runs).flatMap(sentAddresses)]
  }

  /** Its document, and the documents of those runs that have not finished. */
  #retriable(runs: readonly Run[]): JobDocument[] {
    const open = runs.filter(({ state }) => state !== 'finished')
    return [...new Set([this.document, ...open].map(({ document }) => document))]
  }

  hasPrivatePort(): boolean {
    return hasPrivatePort(this.document.document)
  }

  isNamed(): boolean {
    return this.wanted().some(({ template }) => template.all_ports === true)
  }

  deadlineMs(task: TaskRecord): number | undefined {
    const run = this.#runOf(task)
    if (run === undefined) return undefined
    const document = documentOfTask(run, task)
    const { time_limit = Number.POSITIVE_INFINITY } = document
    const endMs = Math.min(
      run.begun_ms === undefined ? task.launched_ms + time_limit * 1000 : limitMs(run),
      (task.running_ms ?? task.launched_ms) + ownLimitOf(document) * 1000,
    )
    return Number.isFinite(endMs) ? endMs : undefined
  }

  held(nowMs: number): readonly HeldWork[] {
    return heldWork(this.document, lookUpIn(this.#state), nowMs)
  }

  *members(): Iterable<TaskRecord> {
    for (const { members } of this.document.runs) yield* members
  }

  ended(task: TaskRecord, status: TaskStatus, nowMs: number): void {
    const run = this.#runOf(task)
    if (run === undefined || !run.members.includes(task)) return
    const end = endOf(run, task, status)
    const { failingHosts } = this.#state.placement
    const role = rolesOfName(this.#state.roles, this.document.name).main
    if (end.outcome === 'finished') failingHosts.finished(role, run.members, task)
    else if (mayBlameHost(run, task, status))
      failingHosts.failed(role, run.members, task, end.reason, nowMs)
    taskEnded(run, task, end, nowMs)
    if (isOver(run)) this.wakeChildren()
  }

  /**
   * A single task keeps running, because it may finish in time. A gang ends now, or its other tasks
   * would fail when the master kills this one.
   */
  giveBack(task: TaskRecord, nowMs: number): void {
    const run = this.#runOf(task)
    if (run?.document.together) preemptRun(run, task, nowMs)
  }

  giveWay(task: TaskRecord): void {
    const run = this.#runOf(task)
    if (run !== undefined && task.outranked_by !== undefined) run.outranked_by = task.outranked_by
  }

  gangOf(task: TaskRecord): readonly TaskRecord[] | undefined {
    const run = this.#runOf(task)
    return run?.document.together ? run.members : undefined
  }

  /** Marks the jobs that run after this one for evaluation. */
  wakeChildren(): void {
    for (const record of this.#state.followers.of(this.document.name))
      markDirty(this.#state, record)
  }

  #runOf(task: TaskRecord): Run | undefined {
    const run =
      this.#runs.get(task) ?? this.document.runs.find(({ members }) => members.includes(task))
    if (run !== undefined) this.#runs.set(task, run)
    return run
  }

  #group(run: Run, pending: readonly PendingTask[]): TaskGroup {
    const { name, owner } = this.document
    const { document } = run
    const template = { ...asTemplate(document), env: { ...document.env, ...run.env } }
    const timeLimit = Math.min(
      document.time_limit ?? Number.POSITIVE_INFINITY,
      ownLimitOf(document),
    )
    const lines = linesOf(this.#state.files, name, document)
    return {
      record: this.record,
      name: groupName(this.document, run),
      run: run.number,
      owner: run.submitter ?? owner,
      pending,
      waiting: progressOf(run).waiting,
      members: run.members,
      place: document.place,
      access: document,
      killGrace: document.kill_grace,
      together: document.together,
      submittedMs: run.due_ms,
      timeLimit: Number.isFinite(timeLimit) ? timeLimit : undefined,
      taskTimeLimit: taskTimeLimitOf(document),
      preempted: preemptionsOf(run),
      template: () => template,
      reserved: () => run.reserved,
      storeReserved: (reserved) => {
        if (reserved?.awaits === run.reserved?.awaits) return
        if (reserved === undefined) delete run.reserved
        else run.reserved = reserved
        saveWorkload(this.#state, this)
      },
      agentsToAvoid({ index }) {
        const { failures = 0, agent_id } = run.elements.get(index) ?? {}
        return failures > 0 && agent_id !== undefined ? [agent_id] : []
      },
      avoidsUntilMs: ({ index }) =>
        Math.max(run.elements.get(index)?.retry_ms ?? run.resume_ms ?? 0, run.turn_ms ?? 0) +
        OTHER_HOST_MS,
      variables: ({ index, version }) => ({
        MESETA_JOB: name,
        MESETA_RUN: String(run.number),
        MESETA_ATTEMPT: String(version),
        MESETA_PREEMPTIONS: String(timesPreempted(run, index)),
        MESETA_INDEX: String(index),
        MESETA_COUNT: String(document.count),
        MESETA_DUE: new Date(run.due_ms).toISOString(),
        MESETA_CAUSE: run.cause,
        ...(lines !== undefined && { MESETA_ITEM: lines[index] ?? '' }),
      }),
    }
  }
}

/** A job has all fields of a template, except those that only services can set. */
function asTemplate(document: JobDocument): Template {
  return document as JobDocument & Pick<Template, 'state_replicas'>
}

function wantedBy(document: JobDocument): Wanted {
  const { place, together, count } = document
  return { template: asTemplate(document), place, count: together ? count : 1 }
}

/** The longest that a task lasts by its own limit, s. That does not cover its init tasks. */
function ownLimitOf({ task_time_limit, init = {} }: JobDocument): number {
  return task_time_limit === undefined || Object.keys(init).length > 0
    ? Number.POSITIVE_INFINITY
    : task_time_limit
}

function endOf(run: Run, task: TaskRecord, status: TaskStatus): TaskEnd {
  return {
    outcome: outcomeOf(task, status),
    reason: reasonOf(documentOfTask(run, task), task, status),
    isReclaimed: status.reason === 'REASON_CONTAINER_PREEMPTED' && !isPreempted(status),
    cause: causeOfFailure(status),
    exitCode: exitStatusOf(status),
    used: status.usage && storedUsage(status.usage, documentOfTask(run, task).mem),
  }
}

/** Not if somebody has killed the task, or it has exceeded a limit of its own. */
function mayBlameHost(run: Run, task: TaskRecord, { state, reason }: TaskStatus): boolean {
  const limits = /^REASON_(?:MAX_COMPLETION_TIME|CONTAINER_LIMITATION|CONTAINER_PREEMPTED)/
  const isLimit = limits.test(String(reason))
  return state === 'TASK_FAILED' && !isLimit && isActive(run) && !run.clearing && !task.ending
}

/** The exit status of a shell for a program that it cannot find. */
const NOT_FOUND = 127
/** The exit status with which a command gives up on its `workdir` (src/workloads/workdir.ts). */
const CANNOT_ENTER = 125

function reasonOf(document: JobDocument, { host }: TaskRecord, status: TaskStatus): string {
  const { task_time_limit, workdir, image } = document
  if (status.reason === 'REASON_MAX_COMPLETION_TIME_REACHED')
    return `it ran for more than its task_time_limit of ${task_time_limit} s`
  const said = status.message ?? status.state
  // Agents say "this host", and a list of runs does not show which.
  if (status.reason === 'REASON_CONTAINER_LAUNCH_FAILED' && !said.includes(host))
    return `${said} (on ${host})`
  if (status.state === 'TASK_KILLED' && exitStatusOf(status) === 0)
    return `${said} after it was told to stop, so it does not count as finished`
  // The kernel takes a CR after "#!/bin/sh" for a part of the program's name.
  if (exitStatusOf(status) === NOT_FOUND)
    return `${said}: probably a program is missing on ${host}, or a script has Windows line ends (CRLF)`
  // The program may exit with this status too.
  return workdir !== undefined && image === undefined && exitStatusOf(status) === CANNOT_ENTER
    ? `${said}: probably the workdir ${workdir} is missing on ${host}, or closed to its user`
    : withUserHint(said, document, status)
}

function outcomeOf(task: TaskRecord, status: TaskStatus): TaskEnd['outcome'] {
  const { state, reason, message } = status
  if (state === 'TASK_FINISHED') return 'finished'
  if (isPreempted(status)) return 'preempted'
  const isUnknown = state === 'TASK_GONE' && reason === 'REASON_RECONCILIATION'
  // Agents forget a task only after they have reported its end. One that was never heard of has not
  // arrived.
  if (state === 'TASK_DROPPED' || (isUnknown && task.running_ms === undefined)) return 'never ran'
  if (reason === 'REASON_AGENT_DRAINING') return 'moved'
  // By its message, because a task whose host was rebooted has the same reason.
  const hasNoExitStatus = state === 'TASK_FAILED' && message === unknownExitMessage
  return state === 'TASK_UNKNOWN' || isUnknown || hasNoExitStatus ? 'lost' : 'failed'
}

export function jobOf({ workloads }: Core, name: string): JobWorkload | undefined {
  return workloads.get(jobPrefix + name) as JobWorkload | undefined
}

export function jobWorkloads({ workloads }: Core): JobWorkload[] {
  return [...workloads.values()].filter((each) => each instanceof JobWorkload)
}

export function lookUpIn(state: Core): JobLookup {
  return (name) => jobOf(state, name)?.document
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
  return schedule === undefined ? [] : dueTimes(schedule, nowMs, count).map((ms) => ms / 1000)
}
