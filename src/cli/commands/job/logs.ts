/** `meseta job logs` */
import Type from 'typebox'
import { GetJob, type RunState } from '../../../../protocol/work/index.ts'
import { commandError } from '../../../base/command-error.ts'
import { type ClusterClient, withCluster } from '../../../cluster/connection.ts'
import { notFound } from '../../../cluster/ids.ts'
import { connectionSettings } from '../../../settings/shared-settings.ts'
import { callScheduler, roleSetting } from '../../../submit/client.ts'
import { tasksOfRun } from '../../../submit/sandboxes.ts'
import { printTask, printTasks } from '../../../submit/task-output.ts'
import { command } from '../../options/command.ts'
import { hasIndex, logSettings, requirePart, withPart } from '../../options/logs.ts'
import { resolveWorkload } from '../../workloads/names.ts'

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
      const runs = (await runsOf(client, name)).filter(({ tasks }) => tasks.length > 0)
      const run = runs.find((each) => number === undefined || String(each.number) === number)
      const known = runs.map((each) => ({ id: String(each.number) }))
      if (run === undefined) throw notFound('run with output', number ?? name, known)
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
      if (task === undefined) throw commandError('NOT_FOUND', { kind: 'task', id: index ?? '0' })
      return printTask(source, task, options)
    }),
})

/** The latest first. */
async function runsOf(client: ClusterClient, name: string): Promise<RunState[]> {
  return (await callScheduler(client, GetJob, { get_job: { name } })).get_job.runs
}
