/** Calls about jobs. */
import { failure } from '../../../protocol/errors.ts'
import type { JobState, RunState } from '../../../protocol/work.ts'
import { entries } from '../../../src/paging/index.ts'
import { existingJob, maySee } from '../api/access.ts'
import type { Answer, Handlers } from '../api/handlers.ts'
import { explainPlacementFailure } from '../placement/failures.ts'
import { removeWorkload, type SchedulerState } from '../state.ts'
import { countRuns, endRun, isActive, lastSuccessMs, type Run, requestRun } from './reconciler.ts'
import { JobWorkload, jobOf, nextDueTimes } from './workload.ts'

type Types = 'GET_JOBS' | 'GET_JOB' | 'START_JOB' | 'PAUSE_JOB' | 'STOP_RUN' | 'REMOVE_JOB'

const NEXT_SHOWN = 5

export const jobCalls: Handlers<Types> = {
  GET_JOBS(state, _call, answer, caller) {
    const all = [...state.workloads.values()]
      .filter((workload) => workload instanceof JobWorkload)
      .filter((workload) => maySee(caller, existingJob(workload.document)))
      .sort((a, b) => (a.record < b.record ? -1 : 1))
    answer.listed({ get_jobs: { jobs: entries(all, (workload) => jobState(state, workload)) } })
  },

  GET_JOB(state, { get_job: { name } }, answer) {
    withJob(state, name, answer, (workload) => {
      const { document, runs, paused } = workload.document
      const next = paused ? [] : nextDueTimes(workload.schedule, state.cx.now(), NEXT_SHOWN)
      const summary = runs.map((run) => runState(state, name, run)).reverse()
      answer.done({ get_job: { job: jobState(state, workload), document, next, runs: summary } })
    })
  },

  START_JOB(state, { start_job: { name, env = {} } }, answer) {
    withJob(state, name, answer, (workload) => {
      const nowMs = state.cx.now()
      const run = requestRun(workload.document, nowMs, 'by hand', env, nowMs)
      answer.save(workload, () => ({ start_job: { run: runState(state, name, run) } }))
    })
  },

  PAUSE_JOB(state, { pause_job: { name, paused } }, answer) {
    withJob(state, name, answer, (workload) => {
      workload.document.paused = paused
      answer.save(workload)
    })
  },

  STOP_RUN(state, { stop_run: { name, run: number } }, answer) {
    withJob(state, name, answer, (workload) => {
      const run = workload.document.runs.find((each) => each.number === number && isActive(each))
      if (run === undefined) {
        answer.refused(failure('NOT_FOUND', { kind: 'active run', id: `${name} ${number}` }))
        return
      }
      endRun(run, 'stopped', 'stopped by an operator', state.cx.now())
      answer.save(workload)
    })
  },

  REMOVE_JOB(state, { remove_job: { name } }, answer) {
    withJob(state, name, answer, (workload) =>
      removeWorkload(state, workload, answer.removing(workload.record)),
    )
  },
}

function withJob(
  state: SchedulerState,
  name: string,
  answer: Answer,
  then: (workload: JobWorkload) => void,
): void {
  const workload = jobOf(state, name)
  if (workload !== undefined) then(workload)
  else answer.refused(failure('NOT_FOUND', { kind: 'job', id: name }))
}

function jobState(state: SchedulerState, workload: JobWorkload): JobState {
  const { name, owner, document, paused, runs } = workload.document
  const { description, schedule, after, zone } = document
  const trigger = schedule === undefined ? after.map(({ job }) => job).join(', ') : schedule
  const place = schedule === undefined ? 'after ' : ''
  const where = schedule === undefined || zone === 'UTC' ? '' : ` ${zone}`
  const [next] = paused ? [] : nextDueTimes(workload.schedule, state.cx.now(), 1)
  const last = runs.at(-1)
  const succeededMs = lastSuccessMs(workload.document, runs)
  return {
    name,
    ...(owner !== undefined && { owner }),
    ...(description !== undefined && { description }),
    ...(trigger !== '' && { trigger: `${place}${trigger}${where}` }),
    paused,
    ...(next !== undefined && { next }),
    ...(last && { last: runState(state, name, last) }),
    ended: countRuns(
      workload.document,
      runs.filter((run) => !isActive(run)),
    ),
    ...(succeededMs !== undefined && { succeeded: succeededMs / 1000 }),
  }
}

function runState(state: SchedulerState, job: string, run: Run): RunState {
  const { number, due_ms, cause, begun_ms, ended_ms, failures, tasks, members } = run
  const present = members.map(({ index, task_id, host }) => ({ index, task_id, host }))
  const isLive = (index: number) => present.some((task) => task.index === index)
  const all = [...tasks.filter(({ index }) => !isLive(index)), ...present]
  const isWaiting = isActive(run) && members.length === 0
  const reason =
    (isWaiting ? explainPlacementFailure(state, `${job}-${number}`) : undefined) ?? run.reason
  return {
    number,
    due: due_ms / 1000,
    cause,
    state: run.state,
    ...(begun_ms !== undefined && { begun: begun_ms / 1000 }),
    ...(ended_ms !== undefined && { ended: ended_ms / 1000 }),
    ...(reason !== undefined && { reason }),
    failures,
    tasks: all
      .sort((a, b) => a.index - b.index)
      .map(({ index, task_id, host }) => ({ index, task_id, hostname: host })),
  }
}
