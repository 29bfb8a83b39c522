/** `meseta job logs` */
import { setTimeout as pause } from 'node:timers/promises'
import { GetTasks } from '../../../../protocol/operator/index.ts'
import type { Task } from '../../../../protocol/v1/task.ts'
import type { RunState } from '../../../../protocol/work/index.ts'
import { partTaskId, splitTaskId } from '../../../../protocol/work/names.ts'
import { parseRunId } from '../../../../protocol/work/run-ids.ts'
import { CommandError, commandError, usage } from '../../../base/command-error.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import * as option from '../../../settings/option.ts'
import { advisedName, describeJob, roleSetting, withinLogin } from '../../../submit/client.ts'
import { failedFirst, isActive, waitingAdvice, withoutTasks } from '../../../submit/job-listings.ts'
import { waitForParents } from '../../../submit/job-wait.ts'
import { oneOffService } from '../../../submit/one-off-service.ts'
import { tasksOfRun } from '../../../submit/sandboxes.ts'
import { printTask, printTasks } from '../../../submit/task-output.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import { clusterCommand } from '../../options/cluster-command.ts'
import { hasIndex, logSettings, requirePart, withPart, withSinceMs } from '../../options/logs.ts'
import { type FoundJob, findJob } from './finding.ts'
import { printOneOff } from './one-off.ts'

const ATTEMPTS_SHOWN = 5
const LOOK_MS = 500

export const jobLogs = clusterCommand({
  name: 'logs',
  operands: '<name> [run] [index]',
  summary: 'Print the output of a run.',
  about:
    'The id of a run stands for the name and the run. Without an index, it shows task 0, but on a terminal the first task that has failed. The output is readable for as long as the agent keeps the sandbox.',
  examples: [
    ['meseta job logs backup', 'the last run'],
    ['meseta job logs backup 17 --stderr', 'standard error of run 17'],
    ['meseta job logs render 3 --all', 'both streams of all tasks of run 3'],
  ],
  shared: roleSetting,
  own: {
    ...logSettings,
    all: option.flag('both streams of all tasks of the run, each line with a prefix', {
      short: 'a',
    }),
  },
  async run({ client: connected, options: all, operands: [given = '', ...numbers], terminal }) {
    const client = withinLogin(connected, all)
    const options = withSinceMs(all)
    const isId = parseRunId(given) !== undefined
    if (isId && numbers.length > 1) throw usage(`after the id ${given}, give only an index`)
    const [number, index] = isId ? [undefined, numbers[0]] : numbers
    const service = isId ? undefined : await oneOffService(client, given)
    if (service !== undefined) return printOneOff(client, service, index, options, terminal)
    let found = await findJob(client, given, [number], { terminal })
    const { name } = found
    if (options.part !== '') requirePart(name, options.part, [found])
    if (options.follow && found.isAwaited) {
      const failed = await waitForParents(client, name, 0, terminal)
      if (failed !== undefined) return failed
      found = await findJob(client, given, [], { terminal })
    }
    const chosen = chosenRun(found)
    const run = options.follow ? await withTask(client, name, chosen, terminal) : chosen
    if (run.tasks.length === 0) {
      const { problem, advice } = withoutTasks(name, run)
      throw new CommandError('NOT_FOUND', problem, advice)
    }
    const [latest = run] = found.runs
    if (
      found.numbers.length === 0 &&
      latest.number !== run.number &&
      isActive(latest) &&
      found.has([latest])
    )
      terminal.note(`showing run ${run.number}, because ${withoutTasks(name, latest).problem}`)
    const failed = run.failed_tasks?.[0]
    // Scripts rely on task 0.
    const shown = index ?? String((terminal.live ? failed?.index : undefined) ?? 0)
    const wanted = index ?? (options.all ? '' : shown)
    const filter = /^\d{1,9}$/.test(wanted) ? { index: Number(wanted) } : {}
    const list = async () => {
      const now = await current(client, name, run)
      const isLive = now?.state === 'waiting' || now?.state === 'running'
      const listed = now === undefined ? [] : await tasksOfRun(client, name, now, filter)
      const tasks = listed.map((task) => withPart(options.part)({ ...task, isLive }))
      return { tasks: tasks.filter(hasIndex(index)), isOver: !isLive }
    }
    const source = { client, terminal, list }
    const first = await list()
    const task = first.tasks.find(hasIndex(shown))
    if (options.all && first.tasks.length > 0)
      return printTasks(source, first, failedFirst(first.tasks), options)
    if (task === undefined) throw missingTask(name, run, shown)
    const count = run.progress.count
    if (index === undefined && count > 1) {
      const advice = `. To see it: meseta job logs ${advisedName(client, name)} ${run.number} ${failed?.index}`
      if (failed)
        terminal.note(
          `task ${failed.index} has failed on ${failed.hostname}${task.index === failed.index ? '' : advice}`,
        )
      terminal.note(`showing task ${shown} of ${count} tasks; --all shows them all`)
    }
    await noteEarlierAttempts(client, run, task.task_id, terminal)
    return printTask(source, task, options)
  },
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

/** The run that the user has named, or else the latest that has a task. @throws CommandError NOT_FOUND */
function chosenRun(found: FoundJob): RunState {
  const { runs } = found
  const started = runs.filter(({ tasks }) => tasks.length > 0)
  // The earliest of several waiting runs is next, and the others only wait for it.
  return found.one([...new Set([...started, ...runs.filter(isActive).reverse(), ...runs])])
}

/** Resolves with the run when it has a task, or has ended without one. */
async function withTask(
  client: ClusterClient,
  name: string,
  run: RunState,
  terminal: Terminal,
): Promise<RunState> {
  const waits = (each: RunState) => each.tasks.length === 0 && isActive(each)
  if (waits(run)) terminal.note(`waiting, because ${withoutTasks(name, run).problem}`)
  let now: RunState | undefined = run
  while (now !== undefined && waits(now)) {
    await pause(LOOK_MS)
    now = await current(client, name, run)
  }
  if (now !== undefined) return now
  throw commandError('NOT_FOUND', { kind: 'run', id: run.id })
}

function missingTask(name: string, run: RunState, index: string): CommandError {
  const waits = isActive(run) && /^\d+$/.test(index) && Number(index) < run.progress.count
  if (!waits) return commandError('NOT_FOUND', { kind: 'task', id: index })
  const problem = `task ${index} of run ${run.number} of ${name} has not started yet`
  return new CommandError('NOT_FOUND', problem, waitingAdvice)
}

async function current(
  client: ClusterClient,
  name: string,
  { id }: RunState,
): Promise<RunState | undefined> {
  return (await describeJob(client, name)).runs.find((each) => each.id === id)
}
