/** `meseta task`: current and past tasks. */

import Type from 'typebox'
import { KillTask } from '../../../../protocol/operator/index.ts'
import { enteredAt, isTerminal } from '../../../../protocol/v1/status.ts'
import type { Task } from '../../../../protocol/v1/task.ts'
import { hostNames } from '../../../cluster/agents.ts'
import { type ClusterClient, withCluster } from '../../../cluster/connection.ts'
import { frameworkCandidates } from '../../../cluster/frameworks.ts'
import { idFilter, namesIn } from '../../../cluster/ids.ts'
import { firstTaskAdvice } from '../../../cluster/login.ts'
import { allTasks, briefTasks, elementOf, findTask, findTasks } from '../../../cluster/tasks.ts'
import { UsageReader } from '../../../cluster/usage.ts'
import { exitStatusOf, sandboxPath, usageOf } from '../../../sandbox/task.ts'
import * as option from '../../../settings/option.ts'
import {
  connectionSettings,
  outputSettings,
  watchSettings,
  yesSetting,
} from '../../../settings/shared-settings.ts'
import { roleSetting } from '../../../submit/client.ts'
import { checkFailureLines, checkFailureOf } from '../../../submit/failed-checks.ts'
import { amountsText } from '../../../terminal/amounts.ts'
import {
  type Listing,
  printFacts,
  printOrWatch,
  renderJson,
  renderListing,
} from '../../../terminal/listing.ts'
import { paintState, taskStateOf } from '../../../terminal/states.ts'
import { usageFacts } from '../../../terminal/task-usage.ts'
import { oncePerLine, type Terminal } from '../../../terminal/terminal.ts'
import { age, timestamp } from '../../../terminal/times.ts'
import { clusterCommand } from '../../options/cluster-command.ts'
import { command, noun } from '../../options/command.ts'
import { attachCommand } from './attach.ts'
import { execCommand } from './exec.ts'
import { logsCommand } from './logs.ts'

/** Period over which cpu usage is measured. */
const usageMs = 500

const ls = command({
  name: 'ls',
  summary: 'List the tasks.',
  examples: [
    ['meseta task ls', 'tasks that have not ended'],
    ['meseta task ls --all --framework 3f', 'all tasks of a framework, including ended ones'],
    ['meseta task ls --state failed --sort started', 'failed tasks, latest first'],
  ],
  shared: { ...connectionSettings, ...outputSettings, ...watchSettings },
  own: {
    all: option.flag('include ended tasks', { short: 'a' }),
    framework: option.text('only of this framework: name, id, or a prefix of the id', 'ID'),
    agent: option.text('only on this agent: host name, id, or a prefix of the id', 'ID'),
    state: option.list('only in this state, including ended tasks: running, failed, ...', 'STATE'),
    sort: Type.Optional(
      Type.Enum(['started', 'changed', 'state', 'id'], {
        description: 'sort key; times are sorted latest first',
      }),
    ),
  },
  run: ({ options, terminal }) => {
    const states = namesIn(options.state).map(taskStateOf)
    const isShown = ({ state }: Task) =>
      states.length > 0 ? states.includes(state) : options.all || !isTerminal(state)
    // With --watch the filters are applied again and again.
    const warn = oncePerLine(terminal)
    return withCluster(options, (client) =>
      printOrWatch(options, terminal, async () => {
        const read = options.output === 'wide' || options.output === 'json' ? allTasks : briefTasks
        const [hosts, tasks] = await Promise.all([hostNames(client), read(client)])
        const isMeant = await filterOf(client, options, tasks, hosts, warn)
        const shown = tasks.filter((task) => isShown(task) && isMeant(task))
        if (options.sort !== undefined) shown.sort(orders[options.sort])
        const ended = options.all || states.length > 0 ? 0 : tasks.filter(isMeant).length
        const empty = emptyText(tasks.length, ended, firstTaskAdvice(options))
        return renderListing(listing(terminal, hosts, empty), shown, options.output, terminal)
      }),
    )
  },
})

const orders = {
  started: (a: Task, b: Task) => timeOf(b, 0) - timeOf(a, 0),
  changed: (a: Task, b: Task) => timeOf(b, -1) - timeOf(a, -1),
  state: (a: Task, b: Task) => compare(a.state, b.state),
  id: (a: Task, b: Task) => compare(a.task_id.value, b.task_id.value),
}

const compare = new Intl.Collator('en', { numeric: true }).compare

/** When a task got its first or its last status. */
function timeOf({ statuses }: Task, which: 0 | -1): number {
  return (which === 0 ? enteredAt(statuses?.[0]) : statuses?.at(-1)?.timestamp) ?? 0
}

const info = clusterCommand({
  name: 'info',
  operands: '<id>',
  summary: 'Show one task, what it used, and the history of its states.',
  examples: [
    ['meseta task info web-3', 'instance 3 of the service web'],
    ['meseta task info shop/web', 'the only instance of a service in the role shop'],
  ],
  shared: { ...outputSettings, ...roleSetting },
  async run({ client, options, operands, terminal }) {
    const task = await findTask(client, operands[0]!)
    if (options.output === 'name') return terminal.out(`${task.task_id.value}\n`)
    const failed_check = await failedCheckOf(client, task)
    if (options.output === 'json')
      return terminal.out(renderJson({ ...task, ...(failed_check && { failed_check }) }))
    const hosts = await hostNames(client, task.agent_id.value)
    const usage = await usageText(client, task)
    const used = usageOf(task)
    printFacts(terminal, [
      ['id', task.task_id.value],
      ['name', task.name],
      ['framework', task.framework_id.value],
      ['agent', hostOf(task, hosts)],
      ['state', paintState(task.state, terminal)],
      ['exit', exitOf(task) || '-'],
      ['resources', amountsText(task.resources)],
      ...(usage === undefined ? [] : [['in use', usage] as const]),
      ...(used === undefined ? [] : usageFacts(used)),
      ...(failed_check
        ? [['health check', checkFailureLines(failed_check).join('\n')] as const]
        : []),
      ['sandbox', sandboxPath(task)],
      ['history', historyOf(task)],
    ])
  },
})

const kill = clusterCommand({
  name: 'kill',
  operands: '<id...>',
  summary: 'Kill tasks.',
  about:
    'On a terminal, it asks before it acts on a prefix of an id, unless you give --yes. A prefix must contain the whole name of a service or job. A service replaces a killed task, and a job retries it.',
  examples: [
    ['meseta task kill web-3 web-4', 'two tasks'],
    ['meseta task kill web', 'the only task of web'],
  ],
  shared: { ...yesSetting, ...roleSetting },
  own: {
    grace_ms: option.integer(
      "time between SIGTERM and SIGKILL, in milliseconds; -1: the task's own setting",
      -1,
      { minimum: -1, placeholder: 'MS' },
    ),
  },
  async run({ client, options, operands, terminal }) {
    const policy = { grace_period: { nanoseconds: options.grace_ms * 1e6 } }
    for (const task of await findTasks(client, operands, { yes: options.yes, terminal })) {
      const { framework_id, task_id, state } = task
      if (isTerminal(state)) {
        terminal.out(`${task_id.value} has already ended (${state})\n`)
        continue
      }
      await client.master(KillTask, {
        kill_task: {
          framework_id,
          task_id,
          ...(options.grace_ms >= 0 && { kill_policy: policy }),
        },
      })
      const when =
        state === 'TASK_UNREACHABLE' ? 'will be killed when its agent is back' : 'is being killed'
      terminal.out(`${task_id.value} ${when}\n`)
      const { job, run, index } = elementOf(task) ?? {}
      if (job !== undefined)
        terminal.note(
          `Its job counts that as a failure, and may retry it. To end it for good: meseta job stop ${job} ${run} --index ${index}`,
        )
    }
  },
})

export const taskCommand = noun('task', 'Inspect and control tasks.', [
  ls,
  info,
  logsCommand,
  execCommand,
  attachCommand,
  kill,
])

/**
 * The tasks that `--framework` and `--agent` select. Tasks may refer to frameworks and agents that
 * the master no longer lists.
 * @param warn gets a line for an unknown framework or agent
 */
async function filterOf(
  client: ClusterClient,
  { framework, agent }: { readonly framework: string; readonly agent: string },
  tasks: readonly Task[],
  hosts: ReadonlyMap<string, string>,
  warn: (line: string) => void,
): Promise<(task: Task) => boolean> {
  const frameworks = framework === '' ? [] : await frameworkCandidates(client)
  const agents = [...hosts].map(([id, hostname]) => ({ id, names: [hostname] }))
  const inTasks = (key: 'framework_id' | 'agent_id') =>
    tasks.map((task) => ({ id: task[key].value }))
  const ofFramework = idFilter(
    'framework',
    framework,
    [...frameworks, ...inTasks('framework_id')],
    warn,
  )
  const onAgent = idFilter('agent', agent, [...agents, ...inTasks('agent_id')], warn)
  return ({ framework_id, agent_id }) => ofFramework(framework_id.value) && onAgent(agent_id.value)
}

/** Printed instead of an empty list. New users often look for tasks that have just ended. */
function emptyText(all: number, ended: number, advice: string): string {
  if (all === 0) return `There are no tasks. ${advice}`
  if (ended === 0) return 'No task matches.'
  return `No task is running. To see the ${ended} that ended: meseta task ls --all`
}

async function failedCheckOf(client: ClusterClient, task: Task) {
  const { health_check, statuses, state, agent_id, task_id } = task
  const isHealthy = statuses?.at(-1)?.healthy === true
  if (health_check === undefined || isHealthy || state === 'TASK_UNREACHABLE') return undefined
  return checkFailureOf(client, { agentId: agent_id.value, path: sandboxPath(task) }, task_id.value)
}

/** The usage of a running task, or of its executor with all tasks; undefined if unknown. */
async function usageText(client: ClusterClient, task: Task): Promise<string | undefined> {
  if (isTerminal(task.state) || task.state === 'TASK_UNREACHABLE') return undefined
  const reader = new UsageReader(client)
  const look = async () =>
    (await reader.look([task.agent_id.value])).find(
      ({ frameworkId, executorId }) =>
        frameworkId === task.framework_id.value &&
        executorId === (task.executor_id?.value ?? task.task_id.value),
    )
  if ((await look())?.memoryMb === undefined) return undefined
  await new Promise((resolve) => setTimeout(resolve, usageMs))
  const { cpus, memoryMb, processes } = (await look()) ?? {}
  if (cpus === undefined || memoryMb === undefined) return undefined
  return `cpus:${cpus.toFixed(2)}; mem:${memoryMb.toFixed(0)}; processes:${processes}`
}

function hostOf({ agent_id }: Task, hosts: ReadonlyMap<string, string>): string {
  return hosts.get(agent_id.value) ?? agent_id.value
}

function ageOf({ statuses }: Task): string {
  const since = enteredAt(statuses?.[0])
  return age(since && since * 1000)
}

function exitOf({ statuses }: Task): string {
  return String(exitStatusOf(statuses?.at(-1)) ?? '')
}

function historyOf({ statuses = [] }: Task): string {
  const lines = statuses.map(({ state, timestamp: at, message, reason }) =>
    [timestamp(at === undefined ? undefined : at * 1000), state, reason, message]
      .filter((part) => part !== undefined && part !== '')
      .join('  '),
  )
  return lines.join('\n') || '-'
}

function listing(
  terminal: Terminal,
  hosts: ReadonlyMap<string, string>,
  empty: string,
): Listing<Task> {
  return {
    empty,
    name: ({ task_id }) => task_id.value,
    columns: [
      { title: 'ID', value: ({ task_id }) => task_id.value },
      { title: 'STATE', value: ({ state }) => state, paint: (text) => paintState(text, terminal) },
      { title: 'EXIT', value: exitOf, right: true },
      { title: 'AGENT', value: (task) => hostOf(task, hosts) },
      {
        title: 'AGE',
        value: ageOf,
        right: true,
      },
      { title: 'FRAMEWORK', value: ({ framework_id }) => framework_id.value },
      { title: 'RESOURCES', value: ({ resources }) => amountsText(resources), wide: true },
      { title: 'MESSAGE', value: ({ statuses }) => statuses?.at(-1)?.message ?? '', wide: true },
    ],
  }
}
