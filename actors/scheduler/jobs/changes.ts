/** What documents change about jobs, and which documents are refused. */
import { err, ok, type Result } from '../../../protocol/result.ts'
import type { Finding, WorkCall } from '../../../protocol/work/index.ts'
import { defined } from '../../../src/base/defined.ts'
import { differences } from '../../../src/workloads/differences.ts'
import {
  type JobDocument,
  job as jobField,
  type WorkloadDocuments,
} from '../../../src/workloads/spec.ts'
import { because, maybe, refusalAbout } from '../core/reasons.ts'
import { addWorkload, type Core, saveWorkload } from '../core/state.ts'
import type { Change } from '../core/workload.ts'
import { problemOfInputs } from '../files/sent-files.ts'
import { hasWaitingSubmission } from './awaiting.ts'
import { findCycle, type JobLookup, parentsOf } from './graph.ts'
import { followsOnce, hasFollowed, type Job, type Run } from './job.ts'
import { storable } from './records.ts'
import { addRun, endRun } from './runs.ts'
import { followThrottle } from './settings.ts'
import { problemOfOwned } from './submissions.ts'
import {
  type JobsState,
  JobWorkload,
  jobOf,
  lookUpIn,
  nextDueTimes,
  scheduleOf,
} from './workload.ts'

type JobDocuments = WorkloadDocuments['job']

export function jobRefusals(state: JobsState, jobs: JobDocuments): Finding[] {
  const cycle = findCycle(Object.keys(jobs), (name) =>
    Object.hasOwn(jobs, name) ? jobs[name] : jobOf(state, name)?.document.document,
  )
  const ofInputs = Object.entries(jobs).flatMap(([name, document]) =>
    refusalAbout(
      { kind: 'job', name },
      maybe('NAME_IN_USE', problemOfOwned(state, name)) ??
        maybe('FILE_MISSING', problemOfInputs(state.files, name, document)),
    ),
  )
  if (cycle === undefined) return ofInputs
  return [
    because('DEPENDENCY_CYCLE', `each of these jobs runs after the next one: ${cycle}`),
    ...ofInputs,
  ]
}

/** Enough due times to spot most mistakes in a schedule. */
const NEXT_SHOWN = 5

export function jobChanges(
  state: JobsState,
  jobs: JobDocuments,
  owned: Pick<Job, 'owner'>,
): Change[] {
  return Object.entries(jobs).map(([name, document]) => {
    const present = jobOf(state, name)
    const others = lookUpIn(state)
    const nowMs = state.cx.now()
    const { job, change, fields } = applyJob(name, document, present?.document, others, nowMs)
    const workload = present ?? new JobWorkload(Object.assign(job, owned), state)
    const next = nextDueTimes(scheduleOf(document, job.anchor_ms), nowMs, NEXT_SHOWN)
    const warnings = document.after
      .filter((other) => !Object.hasOwn(jobs, other.job) && others(other.job) === undefined)
      .map(({ job }) =>
        because('DEPENDENCY_MISSING', `runs after the job ${job}, which does not exist`, { job }),
      )
    if (document.schedule !== undefined && next.length === 0)
      warnings.push(
        because('NEVER_STARTS', 'never runs by itself: all times of its schedule are over'),
      )
    // The members of a team share its names, and two of them easily choose the same one.
    const { author = job.owner } = job
    if (change === 'change' && author && owned.owner && author !== owned.owner)
      warnings.push(
        because(
          'OTHER_OWNER',
          `belongs to ${author}, whose document this replaces; for a job of your own, choose another name`,
        ),
      )
    if (followsOnce(job) && (!hasFollowed(job) || hasWaitingSubmission(workload.document, others)))
      warnings.push(
        because('NAME_IN_USE', 'replaces an earlier submission with --after that has not run'),
      )
    const fixed = { kind: 'job' as const, name, change, fields: [...fields] }
    return {
      summary: { ...fixed, ...(next.length > 0 && !job.paused && { next }) },
      warnings,
      workload,
      document: job,
      apply() {
        if (change === 'none' && !job.one_off) return
        if (change === 'change' && present && job.promised === job.number + 1) {
          // The id must not come to mean a run of the new document.
          const { document: former } = present.document
          const request = { cause: `after ${parentsOf(former).join(', ')}`, document: former }
          endRun(addRun(job, request, nowMs), 'stopped', 'its job was replaced', nowMs)
          workload.wakeChildren()
        }
        delete job.one_off
        delete job.only_own
        delete job.once
        if (change === 'change') delete job.author
        if (change === 'change' && owned.owner !== job.owner)
          Object.assign(job, defined({ author: owned.owner }))
        followThrottle(workload.document.document, job)
        workload.document = job
        addWorkload(state, workload)
        saveWorkload(state, workload)
        if (present === undefined) workload.wakeChildren()
      },
    }
  })
}

export interface AppliedJob {
  readonly job: Job
  readonly change: 'create' | 'change' | 'none'
  readonly fields: readonly string[]
}

/** Applies a document to a job. Its runs, even those that wait, keep the one that they have. */
export function applyJob(
  name: string,
  document: JobDocument,
  present: Job | undefined,
  others: JobLookup,
  nowMs: number,
): AppliedJob {
  const parents = parentsOf(document)
  const before = new Map(Object.entries(present?.followed ?? {}))
  const followed = Object.fromEntries(
    parents.map((job) => [job, before.get(job) ?? others(job)?.number ?? 0]),
  )
  // So that a schedule without a start runs at once.
  const begin = { anchor_ms: nowMs, seen_ms: nowMs - 1 }
  if (present === undefined) {
    const empty = { paused: false, links: {}, ready: [], number: 0, runs: [] }
    const job = storable({ name, document, created_ms: nowMs, ...begin, followed, ...empty })
    return { job, change: 'create', fields: [] }
  }
  const fields = differences(present.document, document)
  if (fields.length === 0) return { job: present, change: 'none', fields }
  const isMoved = fields.includes('schedule') || fields.includes('zone')
  const links = Object.fromEntries(
    Object.entries(present.links).filter(([parent]) => parents.includes(parent)),
  )
  const ready = present.ready.filter((result) => parents.includes(result.job))
  const job: Job = { ...present, ...(isMoved && begin), document, followed, links, ready }
  return { job, change: 'change', fields }
}

/** Reads the document that a request gives for one run. The error is a sentence. */
export function documentOfRun(job: Job, given: object | undefined): Result<JobDocument> {
  if (given === undefined) return ok(job.document)
  const read = jobField.read({ ...given, after: [] })
  if (!read.ok) {
    const problems = read.error.map(
      ({ path, problem }) => `${['document', ...path].join('.')} ${problem}`,
    )
    return err(problems.join('; '))
  }
  return ok(sharedDocument(job, { ...read.value, after: job.document.after }, job.runs.at(-1)))
}

/** The job's or the earlier run's document, if equal. Runs that share a document store it once. */
export function sharedDocument(
  job: Job,
  document: JobDocument,
  earlier: Run | undefined,
): JobDocument {
  const known = [job.document, earlier?.document ?? job.document]
  return known.find((each) => differences(each, document).length === 0) ?? document
}

/** The document whose tasks a call would launch, unless it is the job's own document. */
export function otherDocumentOf(state: Core, call: WorkCall): JobDocument | undefined {
  if (call.type === 'START_JOB') {
    const job = jobOf(state, call.start_job.name)?.document
    const read = job && documentOfRun(job, call.start_job.document)
    // The handler refuses one that it cannot read.
    return read?.ok && read.value !== job?.document ? read.value : undefined
  }
  if (call.type !== 'RETRY_RUN' && call.type !== 'UPDATE_RUN') return undefined
  const { name, run } = call.type === 'RETRY_RUN' ? call.retry_run : call.update_run
  const job = jobOf(state, name)?.document
  const document = job?.runs.find(({ number }) => number === run)?.document
  return document === job?.document ? undefined : document
}
