/** The progress of `meseta run`: a live line on a terminal, plain lines in a pipe. */

import type { TaskProgress } from '../../../framework/index.ts'
import { exitStatusOf } from '../../../sandbox/task.ts'
import { LiveLines } from '../../../terminal/live.ts'
import { paintState } from '../../../terminal/states.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import { age } from '../../../terminal/times.ts'

export interface Progress {
  changed(task: TaskProgress): void
  /** Prints the summary. */
  finish(all: readonly TaskProgress[]): void
}

/** Shortest time between two redraws of the line, ms. */
const drawMs = 100

/** For several tasks: counts on a terminal, a line for each ended task in a pipe. */
export function countingProgress(terminal: Terminal, tasks: number): Progress {
  const startedMs = Date.now()
  const states = new Map<TaskProgress, string>()
  const counts = new Map<string, number>([['WAITING', tasks]])
  const live = terminal.live ? new LiveLines(terminal) : undefined
  let timer: NodeJS.Timeout | undefined

  const add = (state: string, by: number) => counts.set(state, (counts.get(state) ?? 0) + by)
  const draw = () => {
    timer = undefined
    const parts = [...counts].filter(([, count]) => count > 0)
    const text = parts.map(([state, count]) => `${count} ${wordOf(state)}`).join(', ')
    live?.draw([`${text}  ${age(startedMs)}`.slice(0, terminal.columns() - 1)])
  }
  return {
    changed(task) {
      add(states.get(task) ?? 'WAITING', -1)
      states.set(task, task.state)
      add(task.state, 1)
      if (live !== undefined) timer ??= setTimeout(draw, drawMs)
      else if (task.done) terminal.note(endOf(task, terminal))
    },
    finish(all) {
      clearTimeout(timer)
      live?.clear()
      if (live !== undefined) {
        const failed = all.filter(({ state }) => state !== 'TASK_FINISHED')
        for (const task of failed.slice(0, listedMax)) terminal.note(endOf(task, terminal))
        if (failed.length > listedMax) terminal.note(`and ${failed.length - listedMax} more`)
      }
      const ends = Map.groupBy(all, ({ state }) => state)
      const text = [...ends].map(([state, tasks]) => `${tasks.length} ${state}`).join(', ')
      terminal.out(`${all.length} tasks in ${age(startedMs)}: ${text}\n`)
    },
  }
}

/** Number of failed tasks that are named at the end. */
const listedMax = 20
/**
 * For tasks whose output is their progress. Only failures are reported, on standard error.
 */
export function quietProgress(terminal: Terminal): Progress {
  return {
    changed({ state, status }) {
      if (state === 'TASK_STARTING' && status?.message) terminal.note(status.message)
    },
    finish(all) {
      for (const task of all)
        if (task.state !== 'TASK_FINISHED') terminal.note(endOf(task, terminal))
    },
  }
}

function endOf(
  { spec, taskId, state, status, hostname }: TaskProgress,
  terminal: Terminal,
): string {
  const exit = exitStatusOf(status)
  const shown = state === 'WAITING' ? 'was never launched' : paintState(state, terminal)
  return [
    `${taskId ?? spec.name} ${shown}`,
    ...(hostname === undefined ? [] : [`on ${hostname}`]),
    ...(exit === undefined ? [] : [`(exit ${exit})`]),
    ...(state === 'TASK_FINISHED' || !status?.message ? [] : [`- ${status.message}`]),
  ].join(' ')
}

function wordOf(state: string): string {
  return state.replace('TASK_', '').toLowerCase()
}
