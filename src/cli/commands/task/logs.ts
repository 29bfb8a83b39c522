/** `meseta task logs`: prints the output of tasks, and follows it. */

import Type from 'typebox'
import { isTerminal } from '../../../../protocol/v1/status.ts'
import type { Task } from '../../../../protocol/v1/task.ts'
import { CommandError, commandError } from '../../../base/command-error.ts'
import { type FollowCall, offsetOfLast } from '../../../client/sandbox-file.ts'
import { sandboxPath } from '../../../client/task.ts'
import { type ClusterClient, withCluster } from '../../../cluster/connection.ts'
import { idsIn, resolveId } from '../../../cluster/ids.ts'
import { followCall, followFile } from '../../../cluster/sandbox.ts'
import { allTasks, candidatesOf, currentTask, withRole } from '../../../cluster/tasks.ts'
import { connectionSettings } from '../../../settings/shared-settings.ts'
import { PrefixedLines } from '../../../terminal/prefixed-lines.ts'
import { parseDuration } from '../../../terminal/times.ts'
import { command } from '../../options/command.ts'

/**
 * How often to look up a followed task. Its agent reports the end sooner, unless that message is
 * lost.
 */
const lookMs = 5000

export const logsCommand = command({
  name: 'logs',
  operands: '<id...>',
  summary: 'Print the output of one or more tasks.',
  about: 'With several tasks, each line is prefixed with the id of its task.',
  examples: [
    ['meseta task logs web-3', 'standard output so far'],
    ['meseta task logs -f web-3', 'follow it until the task ends'],
    ['meseta task logs --stderr web-3', 'standard error'],
    ['meseta task logs -f web-3 web-4', 'follow two tasks'],
    ['meseta task logs --tail 100 -f web-3', 'the last 100 lines, then new ones'],
    ['meseta task logs --since 10m web-3', 'output of the last ten minutes'],
  ],
  shared: connectionSettings,
  own: {
    follow: Type.Boolean({
      description: 'follow the output until the task ends',
      default: false,
      short: 'f',
    }),
    stderr: Type.Boolean({
      description: 'print standard error instead of standard output',
      default: false,
    }),
    tail: Type.Integer({
      description: 'number of last lines to print; -1: all',
      default: -1,
      minimum: -1,
      placeholder: 'LINES',
    }),
    since: Type.String({
      description: 'only output of this last period, as in 10m; it may start some seconds earlier',
      default: '',
      placeholder: 'DURATION',
    }),
  },
  run: ({ options, operands, terminal }) => {
    const { since, tail, stderr, follow } = options
    const part = {
      ...{ name: stderr ? 'stderr' : 'stdout', follow, tail },
      ...((follow || (tail < 0 && since === '')) && { warn: terminal.note }),
      sinceMs: since === '' ? 0 : Date.now() - parseDuration(since, '--since'),
    }
    return withCluster(options, async (client) => {
      const all = await allTasks(client)
      const given = operands.map((each) => withRole(all, each))
      const candidates = candidatesOf(all, given)
      const tasks = idsIn(given, candidates).map((id) => resolveId('task', id, candidates).task)
      const [only, ...more] = tasks
      if (only !== undefined && more.length === 0)
        return print(client, only, part, (data) => terminal.out(data))
      const width = Math.max(...tasks.map(({ task_id }) => task_id.value.length))
      await Promise.all(
        tasks.map(async (task) => {
          const lines = new PrefixedLines(
            terminal.color.dim(`${task.task_id.value.padEnd(width)} | `),
          )
          await print(client, task, part, (data) => terminal.out(lines.add(data)))
          terminal.out(lines.rest())
        }),
      )
    })
  },
})

interface Part {
  readonly name: string
  readonly follow: boolean
  readonly tail: number
  readonly sinceMs: number
  readonly warn?: (text: string) => void
}

async function print(
  client: ClusterClient,
  task: Task,
  { name, follow, tail, sinceMs, warn }: Part,
  write: (data: Uint8Array) => void,
): Promise<void> {
  const path = `${sandboxPath(task)}/${name}`
  const file = { client, agentId: task.agent_id.value, path, taskId: task.task_id.value }
  let ended = !follow || isTerminal(task.state)
  const offset = await offsetOf(followCall(file), path, tail, sinceMs).catch((error) => {
    if (!(error instanceof CommandError) || error.code !== 'NOT_FOUND') throw error
    if (!ended) return 0
    throw commandError('NOT_FOUND', { kind: 'file', id: `${path} on ${task.agent_id.value}` })
  })
  const look = setInterval(async () => {
    const now = await currentTask(client, task).catch(() => task)
    // A task that the master has forgotten has ended.
    if (now === undefined || isTerminal(now.state)) ended = true
  }, lookMs)
  try {
    await followFile({ ...file, offset, write, ended: () => ended, ...(warn && { warn }) })
  } finally {
    clearInterval(look)
  }
}

/**
 * The offset at which the requested part of a file begins.
 * @throws CommandError NOT_FOUND if there is no such file
 */
async function offsetOf(
  call: FollowCall,
  path: string,
  tail: number,
  sinceMs: number,
): Promise<number> {
  const first = await call({ path, offset: 0, length: 0, since: sinceMs / 1000 })
  return tail < 0 ? first.offset : Math.max(first.offset, await offsetOfLast(call, path, tail))
}
