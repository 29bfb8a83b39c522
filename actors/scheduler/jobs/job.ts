/** A job and its runs in memory. records.ts has their stored form. */

import type { Dependency, RunOwner } from '../../../protocol/work/index.ts'
import type { JobDocument } from '../../../src/workloads/spec.ts'
import type { StoredReservation } from '../core/groups.ts'
import type { Preemptions, TaskRecord } from '../core/task-records.ts'
import type { WorkloadRecord } from '../core/workload.ts'
import type { Elements } from './elements.ts'

/** The runs that began a round of a graph, by their job. */
export type Round = Readonly<Record<string, string>>

/** What a run has if it was submitted with a key (submissions.ts). */
export interface Keyed {
  readonly key: string
  /** Of what was submitted. */
  readonly digest: string
  readonly owner?: RunOwner
  /** The owner is a service, and is gone with it. */
  readonly of_service?: boolean
  released_ms?: number
  /** Since when its owner has been silent, if that is for long. */
  unheard_ms?: number
}

export interface Run {
  /** From 1. */
  readonly number: number
  /** The due time, or the time of the request. */
  readonly due_ms: number
  readonly cause: string
  /** Its job's document at the time of the request, unless settings.ts has changed it. */
  document: JobDocument
  /** The login that started it by hand. Its usage counts for this login, else for the job's owner. */
  readonly submitter?: string
  /** Without a submitter: the login that submitted its one-off job, to run after others. */
  readonly author?: string
  keyed?: Keyed
  /** The member of a team who last stopped it, or some of its tasks. */
  stopper?: string
  /** Additional variables for its tasks. */
  readonly env: Readonly<Record<string, string>>
  /** The oldest stored runs lack it, and so do those that follow them. They match any round. */
  readonly round?: Round
  /** Somebody requested it, or the run that began its round. */
  by_hand: boolean
  state: 'waiting' | 'running' | 'finished' | 'failed' | 'missed' | 'skipped' | 'stopped'
  /** The runs whose results it lacks. It gets no turn until this is absent. */
  after?: readonly Dependency[]
  /** Since when it may start, as far as the other runs of its job are concerned. */
  turn_ms?: number
  /** When it gave up its turn, because no agent could run it. */
  passed_ms?: number
  /** Present while it reserves room. */
  reserved?: StoredReservation
  begun_ms?: number
  ended_ms?: number
  reason?: string
  /** If it never started because a run before it did not succeed: the id of the first such run. */
  failed_step?: string
  /** Number of failed tasks, including repeated ones. */
  failures: number
  preemptions?: Preemptions
  /** The service or job of a higher class that it last lost a task to. */
  outranked_by?: string
  /** How often a gang was preempted within its role, or lost revocable resources. */
  displaced?: number
  /** A gang or a single task was preempted, and has not started again. */
  requeued?: boolean
  /** When it started again after that. Its time limit counts from here. */
  restarted_ms?: number
  /** Number of times that an operator had it retried. */
  retried: number
  /** Its tasks that have not ended. */
  readonly members: TaskRecord[]
  readonly elements: Elements
  /** Its elements are stored in pages, not in the head of the job's record. */
  readonly paged: boolean
  /** It was active in a backup, so any element without a task may have run since. */
  restored?: boolean
  /** The other tasks of a gang are ending. Then all start again. */
  clearing?: boolean
  /** No attempt of a gang starts before this time. */
  resume_ms?: number
  /** The failures of a gang before an operator's last retry. */
  forgiven?: number
}

/** The end of a parent's run that this job has not followed yet. */
export interface ParentResult {
  readonly job: string
  readonly number: number
  readonly round?: Round
  readonly by_hand: boolean
}

/** What a job has seen of a parent. */
export interface Link {
  /** When the parent was created. If it was removed and created again, its runs count from 1 again. */
  readonly created_ms: number
  /** The results among the parent's listed runs that were handled. */
  seen: string[]
}

/** The one run of a parent that a job follows. */
export interface FollowedRun {
  number: number
  /** The parent has yet to start it, so it may get a higher number. */
  is_next?: boolean
}

export interface Job extends WorkloadRecord {
  document: JobDocument
  /** The login that last changed its document. Absent: its owner, or an admin. */
  author?: string
  /** It was submitted as a command, and has not been applied since. */
  one_off?: boolean
  /** Of these parents, it follows no run that another login has submitted. */
  only_own?: { readonly login: string; readonly parents: readonly string[] }
  /** It was submitted as a command, and follows only one run of each parent. */
  once?: {
    /** The number of its own last run before that. */
    readonly last_run: number
    readonly parents: Readonly<Record<string, FollowedRun>>
  }
  /** The number of a run whose id its submitter got before the parents had ended. */
  promised?: number
  /** Where a schedule begins that does not say so itself. */
  anchor_ms: number
  paused: boolean
  /** Due times up to here have been handled. */
  seen_ms: number
  /** By job in `after`: its last run when the link was made, or the last one that was followed. */
  followed: Record<string, number>
  /** By job in `after`, once that exists. */
  links: Record<string, Link>
  /** Results that wait for the other parents' results, oldest first. */
  ready: ParentResult[]
  /** The number of the last run. */
  number: number
  /** Oldest first. */
  runs: Run[]
  /** Number of runs that are no longer listed, by their last state. */
  forgotten?: Partial<Record<Run['state'], number>>
  /** The end of the last successful one of them. */
  succeeded_ms?: number
  /** When it was last restored from a backup. */
  restored_ms?: number
}

export function submitterOf({ submitter, author }: Run): string | undefined {
  return submitter ?? author
}

/** Whether it follows only one run of each parent. */
export function followsOnce({ once, one_off }: Job): boolean {
  return one_off === true && once !== undefined
}

/** Whether it was to follow one run of each parent, and has done so. */
export function hasFollowed({ once, one_off, number }: Job): boolean {
  return one_off === true && once !== undefined && number > once.last_run
}

export function isActive({ state }: Run): boolean {
  return state === 'waiting' || state === 'running'
}

/**
 * Whether it has its result, but tasks that may still save their state. Unreachable ones do not
 * count, or a lost host would hold back the job that reports the failure.
 */
export function isStopping(run: Run): boolean {
  return !isActive(run) && run.members.some(({ state }) => state !== 'unreachable')
}

/** Whether it has its result, and no task of it can still write. */
export function isOver(run: Run): boolean {
  return !isActive(run) && !isStopping(run)
}
