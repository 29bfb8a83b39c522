/** Calls about jobs. */
import { failure } from '../../../protocol/errors.ts'
import type { JobState, RunState } from '../../../protocol/work.ts'
import { entries } from '../../../src/paging/index.ts'
import { maySee, presentJob } from '../api/access.ts'
import type { Answer, Handlers } from '../api/calls.ts'
import { objectionsTo } from '../placement/failures.ts'
import { type Desk, leave } from '../state.ts'
import { end, isActive, lastSuccessMs, type Run, request, totals } from './reconciler.ts'
import { JobWork, jobOf, nextOf } from './workload.ts'

type Types = 'GET_JOBS' | 'GET_JOB' | 'START_JOB' | 'PAUSE_JOB' | 'STOP_RUN' | 'REMOVE_JOB'

const NEXT_SHOWN = 5

export const jobCalls: Handlers<Types> = {
  GET_JOBS(desk, _call, answer, caller) {
    const all = [...desk.work.values()]
      .filter((work) => work instanceof JobWork)
      .filter((work) => maySee(caller, presentJob(work.document)))
      .sort((a, b) => (a.record < b.record ? -1 : 1))
    answer.listed({ get_jobs: { jobs: entries(all, (work) => jobState(desk, work)) } })
  },

  GET_JOB(desk, { get_job: { name } }, answer) {
    withJob(desk, name, answer, (work) => {
      const { document, runs, paused } = work.document
      const next = paused ? [] : nextOf(work.schedule, desk.cx.now(), NEXT_SHOWN)
      const told = runs.map((run) => runState(desk, name, run)).reverse()
      answer.done({ get_job: { job: jobState(desk, work), document, next, runs: told } })
    })
  },

  START_JOB(desk, { start_job: { name, env = {} } }, answer) {
    withJob(desk, name, answer, (work) => {
      const nowMs = desk.cx.now()
      const run = request(work.document, nowMs, 'by hand', env, nowMs)
      answer.changed(work, () => ({ start_job: { run: runState(desk, name, run) } }))
    })
  },

  PAUSE_JOB(desk, { pause_job: { name, paused } }, answer) {
    withJob(desk, name, answer, (work) => {
      work.document.paused = paused
      answer.changed(work)
    })
  },

  STOP_RUN(desk, { stop_run: { name, run: number } }, answer) {
    withJob(desk, name, answer, (work) => {
      const run = work.document.runs.find((each) => each.number === number && isActive(each))
      if (run === undefined) {
        answer.refused(failure('NOT_FOUND', { kind: 'active run', id: `${name} ${number}` }))
        return
      }
      end(run, 'stopped', 'stopped by an operator', desk.cx.now())
      answer.changed(work)
    })
  },

  REMOVE_JOB(desk, { remove_job: { name } }, answer) {
    withJob(desk, name, answer, (work) => leave(desk, work, answer.removing(work.record)))
  },
}

function withJob(desk: Desk, name: string, answer: Answer, then: (work: JobWork) => void): void {
  const work = jobOf(desk, name)
  if (work !== undefined) then(work)
  else answer.refused(failure('NOT_FOUND', { kind: 'job', id: name }))
}

function jobState(desk: Desk, work: JobWork): JobState {
  const { name, owner, document, paused, runs } = work.document
  const { description, schedule, after, zone } = document
  const trigger = schedule === undefined ? after.map(({ job }) => job).join(', ') : schedule
  const place = schedule === undefined ? 'after ' : ''
  const where = schedule === undefined || zone === 'UTC' ? '' : ` ${zone}`
  const [next] = paused ? [] : nextOf(work.schedule, desk.cx.now(), 1)
  const last = runs.at(-1)
  const succeededMs = lastSuccessMs(work.document, runs)
  return {
    name,
    ...(owner !== undefined && { owner }),
    ...(description !== undefined && { description }),
    ...(trigger !== '' && { trigger: `${place}${trigger}${where}` }),
    paused,
    ...(next !== undefined && { next }),
    ...(last && { last: runState(desk, name, last) }),
    ended: totals(
      work.document,
      runs.filter((run) => !isActive(run)),
    ),
    ...(succeededMs !== undefined && { succeeded: succeededMs / 1000 }),
  }
}

function runState(desk: Desk, job: string, run: Run): RunState {
  const { number, due_ms, cause, state, begun_ms, ended_ms, failures, tasks, members } = run
  const present = members.map(({ index, task_id, host }) => ({ index, task_id, host }))
  const isLive = (index: number) => present.some((task) => task.index === index)
  const all = [...tasks.filter(({ index }) => !isLive(index)), ...present]
  const isWaiting = isActive(run) && members.length === 0
  const reason = (isWaiting ? objectionsTo(desk, `${job}-${number}`) : undefined) ?? run.reason
  return {
    number,
    due: due_ms / 1000,
    cause,
    state,
    ...(begun_ms !== undefined && { begun: begun_ms / 1000 }),
    ...(ended_ms !== undefined && { ended: ended_ms / 1000 }),
    ...(reason !== undefined && { reason }),
    failures,
    tasks: all
      .sort((a, b) => a.index - b.index)
      .map(({ index, task_id, host }) => ({ index, task_id, hostname: host })),
  }
}
