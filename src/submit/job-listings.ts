/** Jobs, runs and their tasks as tables and sentences. */
import type { JobState, RunState, RunTask } from '../../protocol/work/index.ts'
import type { Listing } from '../terminal/listing.ts'
import { age, timestamp } from '../terminal/times.ts'

export function isActive({ state }: RunState): boolean {
  return state === 'waiting' || state === 'running'
}

/** `run 3 of backup is waiting: waits for run 2 to end` */
export function runSentence(name: string, { number, state, reason }: RunState): string {
  return `run ${number} of ${name} is ${state}${reason ? `: ${reason}` : ''}`
}

/** `7 of 12 finished, 1 failed, 2 running, 2 waiting` */
export function progressText({ progress }: RunState): string {
  if (progress === undefined) return '-'
  const others = (['failed', 'running', 'waiting'] as const)
    .filter((state) => progress[state] > 0)
    .map((state) => `, ${progress[state]} ${state}`)
  return `${progress.finished} of ${progress.count} finished${others.join('')}`
}

export const jobListing: Listing<JobState> = {
  empty: 'There are no jobs. Create one with "meseta job run" or "meseta apply".',
  name: ({ name }) => name,
  document: (job) => job,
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
  document: (run) => run,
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
      value: ({ progress }) => (progress ? `${progress.finished}/${progress.count}` : '-'),
      right: true,
    },
    { title: 'REASON', value: ({ reason }) => reason ?? '-' },
  ],
}

export const taskListing: Listing<RunTask> = {
  empty: 'There are no such tasks.',
  name: ({ index }) => String(index),
  document: (task) => task,
  columns: [
    { title: 'INDEX', value: ({ index }) => String(index), right: true },
    { title: 'STATE', value: ({ state }) => state },
    { title: 'FAILURES', value: ({ failures }) => String(failures), right: true },
    { title: 'HOST', value: ({ hostname }) => hostname },
    { title: 'TASK', value: ({ task_id }) => task_id, wide: true },
    { title: 'ITEM', value: ({ item }) => item ?? '-' },
    { title: 'REASON', value: ({ reason }) => reason ?? '-' },
  ],
}
