/** Jobs, runs and their tasks as tables and sentences. */
import type { JobState, RunSettings, RunState, RunTask } from '../../protocol/work/index.ts'
import { sizeText } from '../terminal/amounts.ts'
import type { Listing } from '../terminal/listing.ts'
import { usageColumns } from '../terminal/task-usage.ts'
import { age, durationText, timestamp } from '../terminal/times.ts'
import type { JobDocument } from '../workloads/spec.ts'
import { warnBeforeOf } from '../workloads/time-limit.ts'

export function isActive({ state }: RunState): boolean {
  return state === 'waiting' || state === 'running'
}

/** `run 3 of backup is waiting: waits for run 2 to end` */
export function runSentence(name: string, run: RunState): string {
  const again =
    run.state === 'running' && run.reasons?.some(({ code }) => code === 'TASK_FAILED')
      ? ', after a failure'
      : ''
  return `run ${run.number} of ${name} ${stateText(run)}${again}${run.reason ? `: ${run.reason}` : ''}`
}

export function stateText({ state }: RunState): string {
  return state === 'failed' ? 'has failed' : `is ${state}`
}

/** In the same order otherwise. A task that waits for its retry follows those that have failed for good. */
export function failedFirst<T extends Pick<RunTask, 'index'> & Partial<RunTask>>(
  tasks: readonly T[],
): T[] {
  const rank = ({ state, failures }: T) =>
    state === 'failed' ? 0 : state === 'waiting' && failures ? 1 : 2
  return tasks.toSorted((a, b) => rank(a) - rank(b))
}

/** Why a run has no task to show, and where to look if it still waits for one. */
export function withoutTasks(
  name: string,
  run: RunState,
): { readonly problem: string; readonly advice: string } {
  if (!isActive(run))
    return {
      problem: `${runSentence(name, run)}; it started no task`,
      advice: `To see all runs: meseta job info ${name}`,
    }
  return {
    problem: `run ${run.number} of ${name} has no task yet: ${run.reason ?? 'it waits for resources'}`,
    advice: waitingAdvice,
  }
}

export const waitingAdvice =
  '"meseta queue" shows what waits and why, and "meseta status" whether agents are missing.'

/** `7 of 12 finished, 1 failed, 2 running, 2 waiting` */
export function progressText(run: RunState): string {
  const { progress } = run
  const others = (['failed', 'stopped', 'running', 'waiting'] as const)
    .filter((state) => progress[state])
    .map(
      (state) =>
        `, ${progress[state]} ${state === 'running' && !isActive(run) ? 'stopping' : state}`,
    )
  return `${progress.finished} of ${progress.count} finished${others.join('')}`
}

/** `mem 2 GB, task_time_limit 1h, no time_limit` */
export function settingsText({ mem, parallelism, ...times }: RunSettings): string {
  const named = (name: string, value: number | undefined, text: (value: number) => string) =>
    value === undefined ? [] : value === 0 ? `no ${name}` : `${name} ${text(value)}`
  return [
    named('mem', mem, sizeText),
    named('task_time_limit', times.task_time_limit, secondsText),
    named('time_limit', times.time_limit, secondsText),
    parallelism === 0 ? 'unlimited parallelism' : named('parallelism', parallelism, String),
  ]
    .flat()
    .join(', ')
}

/** `1h for each task, with SIGUSR1 5m before; 8h for a run`; empty without limits. */
export function timeLimitsText(document: JobDocument): string {
  const { task_time_limit, warn_signal, time_limit } = document
  const warning =
    warn_signal && `, with ${warn_signal} ${secondsText(warnBeforeOf(document))} before`
  return [
    task_time_limit && `${secondsText(task_time_limit)} for each task${warning ?? ''}`,
    time_limit && `${secondsText(time_limit)} for a run`,
  ]
    .filter(Boolean)
    .join('; ')
}

function secondsText(seconds: number): string {
  return durationText(Math.round(seconds * 1000))
}

export const jobListing: Listing<JobState> = {
  empty: 'There are no jobs. Create one with "meseta job run" or "meseta apply".',
  name: ({ name }) => name,
  columns: [
    { title: 'NAME', value: ({ name }) => name },
    { title: 'RUNS', value: ({ trigger }) => trigger ?? 'on request' },
    {
      title: 'NEXT',
      value: ({ paused, next }) => (paused ? 'paused' : timestamp(next && next * 1000)),
    },
    {
      title: 'LAST',
      value: ({ last, running = 0, waiting = 0 }) =>
        running + waiting > 1 ? `${running} running, ${waiting} waiting` : (last?.state ?? '-'),
    },
    { title: 'OWNER', value: ({ owner }) => owner ?? '-', wide: true },
    { title: 'REASON', value: ({ last }) => last?.reason ?? '-' },
  ],
}

export const runListing: Listing<RunState> = {
  empty: 'It has not run yet.',
  name: ({ number }) => String(number),
  columns: [
    { title: 'RUN', value: ({ number }) => String(number), right: true },
    { title: 'DUE', value: ({ due }) => timestamp(due * 1000) },
    { title: 'CAUSE', value: ({ cause }) => cause },
    { title: 'STATE', value: ({ state }) => state },
    {
      title: 'TOOK',
      value: ({ begun, ended }) => (begun ? age(begun * 1000, ended && ended * 1000) : '-'),
      right: true,
    },
    { title: 'FAILURES', value: ({ failures }) => String(failures), right: true },
    {
      title: 'FINISHED',
      value: ({ progress }) => `${progress.finished}/${progress.count}`,
      right: true,
    },
    { title: 'SUBMITTER', value: ({ submitter }) => submitter ?? '-', wide: true },
    { title: 'ID', value: ({ id }) => id, wide: true },
    { title: 'REASON', value: ({ reason }) => reason ?? '-' },
  ],
}

export const taskListing: Listing<RunTask> = {
  empty: 'There are no such tasks.',
  name: ({ index }) => String(index),
  columns: [
    { title: 'INDEX', value: ({ index }) => String(index), right: true },
    { title: 'STATE', value: ({ state }) => state },
    { title: 'FAILURES', value: ({ failures }) => String(failures), right: true },
    {
      title: 'PREEMPTIONS',
      value: ({ preemptions = 0 }) => String(preemptions),
      right: true,
      wide: true,
    },
    { title: 'HOST', value: ({ hostname }) => hostname },
    { title: 'TASK', value: ({ task_id }) => task_id, wide: true },
    ...usageColumns,
    { title: 'ITEM', value: ({ item }) => item ?? '-' },
    { title: 'REASON', value: ({ reason }) => reason ?? '-' },
  ],
}
