/** `meseta task attach`: connects to the input and output of a task's own command. */

import { isTerminal } from '../../../../protocol/v1/status.ts'
import type { Task } from '../../../../protocol/v1/task.ts'
import { exitCodes } from '../../../base/command-error.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import { inputOf, typeInto, windowInfo } from '../../../cluster/exec.ts'
import { containerOf, currentTask, findRunningTask } from '../../../cluster/tasks.ts'
import { exitStatusOf, sandboxPath } from '../../../sandbox/task.ts'
import * as option from '../../../settings/option.ts'
import { roleSetting } from '../../../submit/client.ts'
import { printStreams } from '../../../submit/task-output.ts'
import { clusterCommand } from '../../options/cluster-command.ts'

export const attachCommand = clusterCommand({
  name: 'attach',
  operands: '<id>',
  summary: "Connect to the input and output of a task's command.",
  about:
    'The task must have been started with open input. Exits with the exit code of the task. To detach, press Ctrl-P Ctrl-Q, or Ctrl-C if the task has no terminal.',
  examples: [['meseta task attach shell-3', 'join a running shell']],
  shared: roleSetting,
  own: {
    tail: option.integer('number of earlier lines to show first', 10, {
      minimum: 0,
      placeholder: 'LINES',
    }),
  },
  async run({ client, options, operands, terminal }) {
    const task = await findRunningTask(client, operands[0]!)
    const target = { client, agentId: task.agent_id.value }
    const write = inputOf({ ...target, containerId: containerOf(task) })
    const hasTerminal = task.container?.tty_info !== undefined
    if (hasTerminal) await write({ tty_info: windowInfo() })
    const typing = typeInto(write, { terminal: hasTerminal, closes: false })
    try {
      const sandbox = { agentId: target.agentId, path: sandboxPath(task) }
      const stream = { tail: options.tail, taskId: task.task_id.value, ended: () => false }
      const shown = printStreams(client, sandbox, stream, { ...terminal, note() {} })
      if ((await Promise.race([shown, typing.trouble, typing.left])) === 'left') return
      return await exitCodeOf(task, client)
    } finally {
      typing.stop()
    }
  },
})

/** The final status arrives a moment after the last output. */
async function exitCodeOf(task: Task, client: ClusterClient): Promise<number> {
  for (;;) {
    const now = await currentTask(client, task)
    if (now === undefined) return exitCodes.failure
    if (isTerminal(now.state)) return exitStatusOf(now.statuses?.at(-1)) ?? exitCodes.failure
    await new Promise((resolve) => setTimeout(resolve, pauseMs))
  }
}

const pauseMs = 200
