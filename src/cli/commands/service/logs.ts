/** `meseta service logs` */

import Type from 'typebox'
import { GetTasks } from '../../../../protocol/operator/index.ts'
import { GetInstances, GetService, GetVersions } from '../../../../protocol/work/index.ts'
import { idPrefixOf } from '../../../../protocol/work/names.ts'
import { CommandError, commandError, usage } from '../../../base/command-error.ts'
import { type ClusterClient, withCluster } from '../../../cluster/connection.ts'
import { resolveTask } from '../../../cluster/tasks.ts'
import { connectionSettings } from '../../../settings/shared-settings.ts'
import { callScheduler, roleSetting } from '../../../submit/client.ts'
import { resolveWorkload } from '../../../submit/names.ts'
import { type ListedTask, printTask, printTasks } from '../../../submit/task-output.ts'
import { command } from '../../options/command.ts'
import {
  hasIndex,
  type IndexedTask,
  logSettings,
  requirePart,
  withPart,
} from '../../options/logs.ts'

type ServiceTask = IndexedTask & { readonly hasFailed?: boolean }

export const serviceLogs = command({
  name: 'logs',
  operands: '<name> [index]',
  summary: 'Print the output of one instance, or of all.',
  about:
    'With --all, each line begins with its task and its stream, and --follow continues across restarts and updates.',
  examples: [
    ['meseta service logs web', 'the first instance'],
    ['meseta service logs web --all --follow', 'follow all instances, both streams'],
    ['meseta service logs web 2 --follow', 'follow instance 2 until it ends'],
    ['meseta service logs web 2 --previous --stderr', 'why instance 2 failed last time'],
    ['meseta service logs web --part migrate', 'an init task or sidecar'],
  ],
  shared: { ...connectionSettings, ...roleSetting },
  own: {
    ...logSettings,
    all: Type.Boolean({
      description: 'both streams of all instances; with an index, of that instance',
      default: false,
      short: 'a',
    }),
    previous: Type.Boolean({
      description: 'the task of the instance that failed last',
      default: false,
    }),
    task: Type.String({
      description: 'a task that "meseta service info" lists',
      default: '',
      placeholder: 'ID',
    }),
  },
  run: ({ options, operands: [given = '', index], terminal }) => {
    const { all, previous, task: taskId } = options
    if ([all, previous, taskId !== ''].filter(Boolean).length > 1)
      throw usage('give only one of --all, --previous and --task')
    return withCluster(options, async (client) => {
      const name = await resolveWorkload(client, 'service', given)
      if (options.part !== '') {
        const call = { get_versions: { name } }
        const { versions } = (await callScheduler(client, GetVersions, call)).get_versions
        requirePart(name, options.part, versions)
      }
      const list = async () => {
        const tasks = (await tasksOfService(client, name)).map(withPart(options.part))
        return { tasks: tasks.filter(hasIndex(index)), isOver: false }
      }
      const source = { client, terminal, list }
      const first = await list()
      if (all) {
        const shown = currentOf(first.tasks)
        if (shown.length > 0 || options.follow) return printTasks(source, first, shown, options)
      }
      const task =
        taskId !== ''
          ? resolveTask(taskId, first.tasks.map(withId))
          : previous
            ? lastFailed(name, first.tasks)
            : (firstInstance(first.tasks) ??
              withPart(options.part)(await lastEnded(client, name, index ?? '0')))
      return printTask(source, task, options)
    })
  },
})

/** The recent failures, oldest first, then the completed instances, and then the live ones. */
async function tasksOfService(client: ClusterClient, name: string): Promise<ServiceTask[]> {
  // In this order, so that a task that ends in between is not missed.
  const { get_instances } = await callScheduler(client, GetInstances, { get_instances: { name } })
  const { get_service } = await callScheduler(client, GetService, { get_service: { name } })
  const { failures = [], completed = [] } = get_service
  const ended = new Set([...failures, ...completed].map(({ task_id }) => task_id))
  return [
    ...failures.map((task) => ({ ...task, isLive: false, hasFailed: true })),
    ...completed.map((task) => ({ ...task, isLive: false })),
    ...get_instances.instances
      .filter(({ task_id }) => !ended.has(task_id))
      .map((task) => ({ ...task, isLive: true })),
  ]
}

/** The live tasks, and the last ended one of each instance that has none. */
function currentOf(tasks: readonly IndexedTask[]): IndexedTask[] {
  const last = new Map(tasks.map((task) => [task.index, task]))
  return tasks
    .filter((task) => task.isLive || last.get(task.index) === task)
    .sort((a, b) => a.index - b.index)
}

function firstInstance(tasks: readonly IndexedTask[]): IndexedTask | undefined {
  const current = currentOf(tasks)
  const { index } = current.find(({ isLive }) => isLive) ?? current[0] ?? {}
  return current.findLast((task) => task.index === index)
}

function lastFailed(name: string, tasks: readonly ServiceTask[]): IndexedTask {
  const task = tasks.findLast(({ hasFailed }) => hasFailed)
  if (task !== undefined) return task
  const next = `To see its recent failures: meseta service info ${name}`
  throw new CommandError('NOT_FOUND', `found no recent failure of ${name}`, next)
}

/** The scheduler does not list instances that were stopped, but the master may remember them. */
async function lastEnded(client: ClusterClient, name: string, index: string): Promise<ListedTask> {
  const { completed_tasks } = (await client.master(GetTasks)).get_tasks
  const task = completed_tasks.findLast(
    (each) => each.name === name && each.task_id.value.startsWith(`${idPrefixOf(name)}-${index}-`),
  )
  if (task === undefined) throw commandError('NOT_FOUND', { kind: 'instance', id: index })
  const agent_id = task.agent_id.value
  return { task_id: task.task_id.value, agent_id, hostname: agent_id, isLive: false }
}

function withId(task: IndexedTask) {
  return { ...task, id: task.task_id }
}
