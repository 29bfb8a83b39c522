/** Calls about jobs, and about the files that are sent with documents. */

import type { Failure } from '../../../../protocol/errors.ts'
import type { Dependency, JobState, workJobCalls } from '../../../../protocol/work/index.ts'
import { roleOfName } from '../../../../protocol/work/names.ts'
import { parseRunId, runIdOf } from '../../../../protocol/work/run-ids.ts'
import { defined } from '../../../../src/base/defined.ts'
import { entries } from '../../../../src/runtime/paging/index.ts'
import type { JobDocument } from '../../../../src/workloads/spec.ts'
import { conflict, invalid, notFound } from '../../core/reasons.ts'
import { chunkOf, linesOf, problemOfFiles, receiveChunk } from '../../files/sent-files.ts'
import { awaitedParents, currentRun, followLastRuns, followOnlyOwn } from '../../jobs/awaiting.ts'
import { documentOfRun, sharedDocument } from '../../jobs/changes.ts'
import { causeAfter, obstacleTo, settleDependencies } from '../../jobs/dependencies.ts'
import { parentsOf, roundToRepair } from '../../jobs/graph.ts'
import {
  followsOnce,
  hasFollowed,
  isActive,
  isOver,
  isStopping,
  type Job,
  type Run,
  submitterOf,
} from '../../jobs/job.ts'
import { giveTurns } from '../../jobs/reconciler.ts'
import {
  countRuns,
  endRun,
  lastSuccessMs,
  problemOfQueue,
  requestRun,
  retryRun,
  stopElements,
  stoppedText,
} from '../../jobs/runs.ts'
import { changeDocument, withSettings } from '../../jobs/settings.ts'
import { RunDescriber, tasksOf } from '../../jobs/status.ts'
import { ownedRunOf, problemOfOwned } from '../../jobs/submissions.ts'
import {
  type JobsState,
  type JobWorkload,
  jobOf,
  jobWorkloads,
  lookUpIn,
  nextDueTimes,
} from '../../jobs/workload.ts'
import { loginsState } from '../../logins/list.ts'
import { describeFormerDefaults } from '../../migration/defaults.ts'
import type { SeesFramework } from '../../placement/explain/held-offers.ts'
import { forgetPlan } from '../../placement/place.ts'
import { frameworksSeenBy, maySee, mayUse } from '../access.ts'
import type { Answer, Caller, Handlers } from '../handlers.ts'
import { isInTeam } from '../needs.ts'
import { select } from '../selection.ts'

const NEXT_SHOWN = 5

type Types = Exclude<(typeof workJobCalls)[number]['name'], 'REMOVE_JOB'>

export const jobCalls: Handlers<JobsState, Types> = {
  GET_FILE(state, { get_file }, answer) {
    const found = chunkOf(state.files, get_file)
    if (found.ok) answer.done({ get_file: found.value })
    else answer.refused(found.error)
  },

  SEND_FILE(state, { send_file }, answer) {
    receiveChunk(state.files, send_file, (sent) =>
      sent.ok ? answer.done({ send_file: sent.value }) : answer.refused(sent.error),
    )
  },

  GET_JOBS(state, selection, answer, caller) {
    const all = jobWorkloads(state)
      .filter((workload) => maySee(caller, workload))
      .sort((a, b) => (a.record < b.record ? -1 : 1))
    const describe = (workload: JobWorkload) =>
      jobState(state, workload, new RunDescriber(state.placement, frameworksSeenBy(caller)))
    const isMeant = ({ document }: JobWorkload) =>
      !selection.notable || ['failed', 'missed'].includes(document.runs.at(-1)?.state ?? '')
    const hosts = state.placement.failingHosts
      .list()
      .filter(({ role }) => mayUse(caller, `${role}/`))
    answer.listed({
      get_jobs: {
        jobs: entries(select(all, selection).filter(isMeant), describe),
        total: all.length,
        ...(hosts.length > 0 && { failing_hosts: hosts }),
        ...defined({ caller: caller?.principal }),
      },
    })
  },

  GET_JOB(state, { get_job: { name } }, answer, caller) {
    withJob(state, name, answer, (workload) => {
      const { document, runs, paused, folder_digest } = workload.document
      const next = paused ? [] : nextDueTimes(workload.schedule, state.cx.now(), NEXT_SHOWN)
      const describer = new RunDescriber(state.placement, frameworksSeenBy(caller))
      const summary = runs.toReversed().map((run) => describer.describe(workload.document, run))
      const job = jobState(state, workload, describer)
      const optional = defined({ caller: caller?.principal, folder_digest })
      answer.done({ get_job: { job, document, next, runs: summary, ...optional } })
    })
  },

  GET_RUN(state, { get_run }, answer, caller) {
    const { name, wait_ms = 0, ended_tasks = Number.POSITIVE_INFINITY } = get_run
    const describe = (workload: JobWorkload, run: Run) => {
      const body = { get_run: briefly(state, workload.document, run, frameworksSeenBy(caller)) }
      // Whoever waits acts on the end at once, so the next leader must know of it too.
      if (wait_ms > 0) state.records.whenWritten(workload.record, () => answer.done(body))
      else answer.done(body)
    }
    withRun(state, get_run, answer, (workload, run) => {
      const { elements } = run
      const isRemoved = () => jobOf(state, name) !== workload
      workload.watch(run, state.cx.now())
      state.submissions.held.hold(workload.record, wait_ms, {
        hasNews: () =>
          isOver(run) || elements.finished + elements.failed > ended_tasks || isRemoved(),
        answer: () =>
          isRemoved() ? answer.refused(notFound('job', name)) : describe(workload, run),
      })
    })
  },

  GET_RUN_TASKS(state, { get_run_tasks: wanted }, answer) {
    withRun(state, wanted, answer, (_, run) => {
      const { index } = wanted
      const all =
        index === undefined ? tasksOf(run, run.elements.count) : tasksOf(run, index + 1, index)
      const found = [...all].filter((task) => task.state === (wanted.state ?? task.state))
      const lines = linesOf(state.files, wanted.name, run.document)
      const tasks = entries(found, (task) => ({ ...task, item: lines?.[task.index] }))
      answer.listed({ get_run_tasks: { tasks } })
    })
  },

  START_JOB(state, { start_job }, answer, caller) {
    const { name, env = {}, document: given, after, one_off } = start_job
    withJob(state, name, answer, (workload) => {
      const job = workload.document
      const owned = problemOfOwned(state, name)
      if (owned !== undefined) return answer.refused(conflict(`${name} ${owned}.`))
      const refusal = refusalOfRun(name, job, after)
      if (refusal !== undefined) return answer.refused(refusal)
      const read = documentOfRun(job, given)
      if (!read.ok) return answer.refused(invalid(read.error))
      const document = read.value
      const problem = problemOfFiles(state.files, name, document)
      if (problem !== undefined) return answer.refused(invalid(`job.${name} ${problem}`))
      const run = startRun(state, workload, defined({ env, document, after, one_off }), caller)
      answer.save(workload, () => ({ start_job: briefly(state, job, run) }))
    })
  },

  RETRY_RUN(state, { retry_run }, answer) {
    withRun(state, retry_run, answer, (workload, run) => {
      const job = workload.document
      const refusal = refusalOfRetry(state, job, run)
      if (refusal !== undefined) return answer.refused(refusal)
      retryRun(run)
      giveTurns(job, state.cx.now())
      answer.save(workload, () => ({ retry_run: briefly(state, job, run) }))
    })
  },

  UPDATE_RUN(state, { update_run }, answer) {
    withRun(state, update_run, answer, (workload, run) => {
      const job = workload.document
      const { settings, retry = false } = update_run
      const refusal = retry ? refusalOfRetry(state, job, run) : undefined
      if (refusal !== undefined) return answer.refused(refusal)
      if (!retry && !isActive(run))
        return answer.refused(notFound('active run', `${job.name} ${run.number}`))
      const changed = withSettings(run, settings)
      if (!changed.ok) return answer.refused(invalid(changed.error))
      if (changed.value.mem !== run.document.mem) forgetPlan(state.placement, workload.record)
      changeDocument(run, sharedDocument(job, changed.value, job.runs[job.runs.indexOf(run) - 1]))
      if (retry) retryRun(run)
      giveTurns(job, state.cx.now())
      answer.save(workload, () => ({ update_run: briefly(state, job, run) }))
    })
  },

  FOLLOW_RUNS(state, { follow_runs: { name, one_off, keeps_id } }, answer, caller) {
    withJob(state, name, answer, (workload) => {
      const job = workload.document
      const lookUp = lookUpIn(state)
      if (job.paused || job.document.after.length === 0) {
        const problem = job.paused
          ? `${name} is paused, so it follows no runs. Resume it first.`
          : `${name} follows no other job.`
        return answer.refused(conflict(problem))
      }
      if (one_off) job.one_off = true
      const member = memberOf(caller)
      if (one_off && member !== undefined) followOnlyOwn(job, member, lookUp)
      const run = followLastRuns(job, lookUp, state.cx.now())
      if (keeps_id && run === undefined) job.promised = job.number + 1
      giveTurns(job, state.cx.now())
      const awaited = parentsOf(job.document)
        .filter((parent) => run === undefined && !job.ready.some((each) => each.job === parent))
        .map((parent) => {
          const last = currentRun(job, parent, lookUp)
          return { job: parent, ...(last && briefly(state, lookUp(parent) as Job, last)) }
        })
      const next = { next_id: runIdOf(job.name, job.created_ms, job.number + 1) }
      answer.save(workload, () => ({
        follow_runs: { ...(run ? briefly(state, job, run) : next), awaited, last_run: job.number },
      }))
    })
  },

  PAUSE_JOB(state, { pause_job: { name, paused } }, answer) {
    withJob(state, name, answer, (workload) => {
      workload.document.paused = paused
      answer.save(workload)
    })
  },

  STOP_RUN(state, { stop_run }, answer, caller) {
    const { indexes } = stop_run
    const stop = (workload: JobWorkload, run: Run) => {
      const refusal = indexes && refusalOfIndexes(workload.document, run, indexes)
      if (refusal !== undefined) return answer.refused(refusal)
      delete run.stopper
      Object.assign(run, defined({ stopper: memberOf(caller) }))
      if (indexes === undefined) endRun(run, 'stopped', stoppedText(run), state.cx.now())
      else stopElements(run, indexes, state.cx.now())
      if (!isActive(run)) workload.wakeChildren()
      answer.save(workload)
    }
    withRun(state, stop_run, answer, stop, 'active run')
  },
}

interface RunOptions {
  readonly env: Readonly<Record<string, string>>
  /** Default: the job's. */
  readonly document?: JobDocument
  readonly after?: readonly Dependency[]
  readonly one_off?: boolean
  /** Default: by hand, or after the runs that it waits for. */
  readonly cause?: string
}

/** Why a job, which need not exist yet, takes no such run. */
export function refusalOfRun(
  name: string,
  job: Job | undefined,
  after: readonly Dependency[] = [],
): Failure | undefined {
  // A team could learn the state of another's work by waiting for it.
  const foreign = after.find(({ id }) => !isRunInRole(id, roleOfName(name)))
  if (foreign !== undefined)
    return invalid(`${foreign.id} is not the id of a run in the role of ${name}`)
  const problem = job && problemOfQueue(job)
  return problem === undefined ? undefined : conflict(`The queue of ${name} is full: ${problem}.`)
}

/** The caller saves the job. */
export function startRun(
  state: JobsState,
  workload: JobWorkload,
  { after, one_off, ...given }: RunOptions,
  caller: Caller | undefined,
): Run {
  const job = workload.document
  if (one_off) job.one_off = true
  const nowMs = state.cx.now()
  const round = roundToRepair(job)
  const cause = after === undefined ? 'by hand' : causeAfter(after)
  const request = { cause, ...given, by_hand: true, ...(round && { round }) }
  const run = requestRun(job, { ...request, submitter: caller?.principal }, nowMs)
  if (after !== undefined) run.after = after
  if (settleDependencies(job, lookUpIn(state), nowMs)) workload.wakeChildren()
  giveTurns(job, nowMs)
  return run
}

function withJob(
  state: JobsState,
  name: string,
  answer: Answer,
  then: (workload: JobWorkload) => void,
): void {
  const workload = jobOf(state, name)
  if (workload !== undefined) then(workload)
  else answer.refused(notFound('job', name))
}

function withRun(
  state: JobsState,
  { name, run: number, id }: { readonly name: string; readonly run: number; readonly id?: string },
  answer: Answer,
  then: (workload: JobWorkload, run: Run) => void,
  kind: 'run' | 'active run' = 'run',
): void {
  withJob(state, name, answer, (workload) => {
    const { runs, created_ms } = workload.document
    const run = runs.find((each) => each.number === number && (kind === 'run' || isActive(each)))
    if (id !== undefined && id !== runIdOf(name, created_ms, number))
      answer.refused(notFound(kind, id))
    else if (run === undefined) answer.refused(notFound(kind, `${name} ${number}`))
    else then(workload, run)
  })
}

function memberOf(caller: Caller | undefined): string | undefined {
  return caller && isInTeam(caller) ? caller.principal : undefined
}

function isRunInRole(id: string, role: string | undefined): boolean {
  const { name } = parseRunId(id) ?? {}
  return name !== undefined && roleOfName(name) === role
}

function refusalOfRetry(state: JobsState, job: Job, run: Run): Failure | undefined {
  const { owner, released_ms } = run.keyed ?? {}
  const which = `${run.number} of ${job.name}`
  if (owner !== undefined && released_ms !== undefined) {
    const advice =
      owner.kind === 'entity' ? ' If the entity is stuck, run "meseta entity retry".' : ''
    const problem = `The ${owner.kind} no longer waits for ${job.name}, so it would not get the result.${advice}`
    return conflict(problem)
  }
  if (run.state === 'finished' || (isActive(run) && run.elements.failed === 0))
    return conflict(`Run ${which} is ${run.state}, and has no failed tasks.`)
  if (problemOfFiles(state.files, job.name, run.document) !== undefined)
    return conflict(`The files of run ${which} have made room for newer ones. Submit it again.`)
  const obstacle = obstacleTo(run, lookUpIn(state))
  if (obstacle !== undefined) {
    const advice = 'Retry the steps before it first, or submit it again.'
    return conflict(`Run ${which} cannot start: ${obstacle}. ${advice}`)
  }
  return isActive(run) ? undefined : refusalOfRun(job.name, job)
}

function refusalOfIndexes(job: Job, run: Run, indexes: readonly number[]): Failure | undefined {
  const { count } = run.elements
  const which = `run ${run.number} of ${job.name}`
  if (run.document.together)
    return conflict(`The tasks of ${which} run together, so stop the whole run.`)
  const beyond = indexes.find((index) => index >= count)
  if (beyond === undefined) return undefined
  return invalid(`${which} has the tasks 0 to ${count - 1}, not ${beyond}`)
}

/** With only its first tasks, because answers to changes are stored. */
export function briefly(state: JobsState, job: Job, run: Run, sees?: SeesFramework) {
  return { run: new RunDescriber(state.placement, sees, 0).describe(job, run) }
}

/** `0 3 * * * Europe/Paris`, `after fit` or `once, after fit` */
function triggerOf(job: Job): string | undefined {
  const { schedule, after, zone } = job.document
  if (schedule !== undefined) return zone === 'UTC' ? schedule : `${schedule} ${zone}`
  if (after.length === 0) return undefined
  return `${followsOnce(job) ? 'once, ' : ''}after ${after.map(({ job }) => job).join(', ')}`
}

function jobState(state: JobsState, workload: JobWorkload, describer: RunDescriber): JobState {
  const job = workload.document
  const { name, owner, author, document, paused, runs } = job
  const submitters = [...new Set(runs.flatMap((run) => submitterOf(run) ?? []))]
  const { description, schedule } = document
  const [next] = paused ? [] : nextDueTimes(workload.schedule, state.cx.now(), 1)
  const last = runs.at(-1)
  const succeededMs = lastSuccessMs(job, runs)
  const { running, waiting, ...ended } = countRuns(job, runs)
  const parents = awaitedParents(job, lookUpIn(state))
  return {
    name,
    ...defined({ owner, author }),
    ...describeFormerDefaults(workload),
    ...(submitters.length > 0 && { submitters }),
    created: job.created_ms / 1000,
    ...(schedule !== undefined && { scheduled: true }),
    ...defined({ trigger: ownedRunOf(job)?.cause ?? triggerOf(job) }),
    paused,
    ...defined({
      description,
      next,
      last: last && describer.describe(job, last),
      running,
      waiting,
    }),
    ...loginsState(runs.flatMap(({ members }) => members)),
    ...(job.runs.some(isStopping) && { stopping: true }),
    ...(followsOnce(job) && { follows_once: true }),
    ...(hasFollowed(job) && { has_followed: true }),
    ...(parents.length > 0 && { waits_for: parents }),
    ended,
    ...(succeededMs !== undefined && { succeeded: succeededMs / 1000 }),
  }
}
