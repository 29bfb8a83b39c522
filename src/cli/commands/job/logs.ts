/** `meseta job logs` */
import { setTimeout as pause } from 'node:timers/promises'
import Type from 'typebox'
import { GetTasks } from '../../../../protocol/operator/index.ts'
import type { Task } from '../../../../protocol/v1/task.ts'
import { GetJob, type RunState } from '../../../../protocol/work/index.ts'
import { partTaskId, splitTaskId } from '../../../../protocol/work/names.ts'
import { CommandError, commandError } from '../../../base/command-error.ts'
import { type ClusterClient, withCluster } from '../../../cluster/connection.ts'
import { connectionSettings } from '../../../settings/shared-settings.ts'
import { callScheduler, roleSetting } from '../../../submit/client.ts'
import { isActive, waitingAdvice, withoutTasks } from '../../../submit/job-listings.ts'
import { resolveWorkload } from '../../../submit/names.ts'
import { tasksOfRun } from '../../../submit/sandboxes.ts'
import { printTask, printTasks } from '../../../submit/task-output.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import { command } from '../../options/command.ts'
import { hasIndex, logSettings, requirePart, withPart } from '../../options/logs.ts'
import { runAmong } from './finding.ts'

const ATTEMPTS_SHOWN = 5
const LOOK_MS = 500

export const jobLogs = command({
  name: 'logs',
  operands: '<name> [run] [index]',
  summary: 'Print the output of a run.',
  about: 'The output is readable for as long as the agent keeps the sandbox.',
  examples: [
    ['meseta job logs backup', 'the last run'],
    ['meseta job logs backup 17 --stderr', 'standard error of run 17'],
    ['meseta job logs render 3 --all', 'both streams of all tasks of run 3'],
  ],
  shared: { ...connectionSettings, ...roleSetting },
  own: {
    ...logSettings,
    all: Type.Boolean({
      description: 'both streams of all tasks of the run, each line with a prefix',
      default: false,
      short: 'a',
    }),
  },
  run: ({ options, operands: [given = '', number, index], terminal }) =>
    withCluster(options, async (client) => {
      const name = await resolveWorkload(client, 'job', given)
      if (options.part !== '') {
        const { get_job } = await callScheduler(client, GetJob, { get_job: { name } })
        requirePart(name, options.part, [get_job])
      }
      if (options.follow) await awaitTask(client, name, number, terminal)
      const runs = await runsOf(client, name)
      const run = chosenRun(name, runs, number)
      if (run.tasks.length === 0) {
        const { problem, advice } = withoutTasks(name, run)
        throw new CommandError('NOT_FOUND', problem, advice)
      }
      const [latest = run] = runs
      if (number === undefined && latest !== run && isActive(latest))
        terminal.note(`showing run ${run.number}, because ${withoutTasks(name, latest).problem}`)
      const wanted = index ?? (options.all ? '' : '0')
      const filter = /^\d{1,9}$/.test(wanted) ? { index: Number(wanted) } : {}
      const list = async () => {
        const now = (await runsOf(client, name)).find((each) => each.number === run.number)
        const isLive = now?.state === 'waiting' || now?.state === 'running'
        const listed = now === undefined ? [] : await tasksOfRun(client, name, now, filter)
        const tasks = listed.map((task) => withPart(options.part)({ ...task, isLive }))
        return { tasks: tasks.filter(hasIndex(index)), isOver: !isLive }
      }
      const source = { client, terminal, list }
      const first = await list()
      const task = first.tasks.find(hasIndex(index ?? '0'))
      if (options.all && first.tasks.length > 0)
        return printTasks(source, first, first.tasks, options)
      if (task === undefined) throw missingTask(name, run, index ?? '0')
      const count = run.progress?.count ?? 1
      if (index === undefined && count > 1)
        terminal.note(`showing task 0 of ${count} tasks; --all shows them all`)
      await noteEarlierAttempts(client, run, task.task_id, terminal)
      return printTask(source, task, options)
    }),
})

/** A run records only the last attempt of each task. The master lists the others for a while. */
async function noteEarlierAttempts(
  client: ClusterClient,
  run: RunState,
  taskId: string,
  terminal: Terminal,
): Promise<void> {
  if (run.failures + (run.preemptions ?? 0) === 0) return
  const { task_id: last, part } = splitTaskId(taskId)
  const withoutSuffix = (id: string) => id.replace(/-[0-9a-f]{8}$/, '')
  // The output can be read without a master.
  const listed = await client.master(GetTasks).catch(() => undefined)
  const endOf = ({ statuses }: Task) => statuses?.at(-1)?.timestamp ?? 0
  const earlier = (listed?.get_tasks.completed_tasks ?? [])
    .filter(
      ({ task_id: { value } }) => value !== last && withoutSuffix(value) === withoutSuffix(last),
    )
    // A job that was removed may have had the same name.
    .filter((task) => endOf(task) >= run.due)
    .sort((a, b) => endOf(a) - endOf(b))
    .slice(-ATTEMPTS_SHOWN)
    .map(({ task_id: { value } }) => (part === undefined ? value : partTaskId(value, part)))
  if (earlier.length > 0)
    terminal.note(
      `This is the last attempt. For earlier ones: meseta task logs ${earlier.join(' ')}`,
    )
}

/** The run with this number, or else the latest that has a task. @throws CommandError NOT_FOUND */
function chosenRun(name: string, runs: readonly RunState[], number?: string): RunState {
  const started = runs.filter(({ tasks }) => tasks.length > 0)
  // The earliest of several waiting runs is next, and the others only wait for it.
  const candidates = [...new Set([...started, ...runs.filter(isActive).reverse(), ...runs])]
  return runAmong(candidates, 'run', name, number)
}

/** Resolves when the run has a task, or has ended without one. */
async function awaitTask(
  client: ClusterClient,
  name: string,
  number: string | undefined,
  terminal: Terminal,
): Promise<void> {
  for (let isFirst = true; ; isFirst = false) {
    const run = chosenRun(name, await runsOf(client, name), number)
    if (run.tasks.length > 0 || !isActive(run)) return
    if (isFirst) terminal.note(`waiting, because ${withoutTasks(name, run).problem}`)
    await pause(LOOK_MS)
  }
}

function missingTask(name: string, run: RunState, index: string): CommandError {
  const waits = isActive(run) && /^\d+$/.test(index) && Number(index) < (run.progress?.count ?? 0)
  if (!waits) return commandError('NOT_FOUND', { kind: 'task', id: index })
  const problem = `task ${index} of run ${run.number} of ${name} has not started yet`
  return new CommandError('NOT_FOUND', problem, waitingAdvice)
}

/** The latest first. */
async function runsOf(client: ClusterClient, name: string): Promise<RunState[]> {
  return (await callScheduler(client, GetJob, { get_job: { name } })).get_job.runs
}
