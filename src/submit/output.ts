/** The output of a task that has just been launched, for which the master is asked. */

import { GetTasks } from '../../protocol/operator/index.ts'
import { isTerminal } from '../../protocol/v1/status.ts'
import type { Task } from '../../protocol/v1/task.ts'
import { commandError } from '../base/command-error.ts'
import { sandboxPath } from '../client/task.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import { followFile, readAt } from '../cluster/sandbox.ts'
import type { Terminal } from '../terminal/terminal.ts'

/** How often to look up a followed task, to notice its end. */
const lookMs = 500
/** How long a followed task may be unknown to the master. */
const retryTimeoutMs = 10_000

/** Prints the output of a task; with `follow` until it has ended. */
export async function followTask(
  client: ClusterClient,
  taskId: string,
  { follow, stderr }: { readonly follow: boolean; readonly stderr: boolean },
  terminal: Pick<Terminal, 'out' | 'note'>,
): Promise<void> {
  // The master may not know the task yet, although the scheduler has recorded it, or another is being elected.
  const untilMs = performance.now() + (follow ? retryTimeoutMs : 0)
  const find = () =>
    taskOf(client, taskId).catch((error) => {
      if (performance.now() >= untilMs) throw error
    })
  let task = await find()
  while (task === undefined && performance.now() < untilMs) {
    await new Promise((resolve) => setTimeout(resolve, lookMs))
    task = await find()
  }
  if (task === undefined) throw commandError('NOT_FOUND', { kind: 'task', id: taskId })
  const known = task
  const path = `${sandboxPath(task)}/${stderr ? 'stderr' : 'stdout'}`
  const file = { client, agentId: task.agent_id.value, path }
  let ended = !follow || isTerminal(task.state)
  if (ended && (await readAt(file, 0)) === undefined) {
    throw commandError('NOT_FOUND', { kind: 'file', id: `${path} on ${task.agent_id.value}` })
  }
  const look = setInterval(async () => {
    const now = await taskOf(client, taskId).catch(() => known)
    // A task that the master has forgotten has ended.
    if (now === undefined || isTerminal(now.state)) ended = true
  }, lookMs)
  try {
    await followFile({ ...file, write: terminal.out, warn: terminal.note, ended: () => ended })
  } finally {
    clearInterval(look)
  }
}

async function taskOf(client: ClusterClient, taskId: string): Promise<Task | undefined> {
  const { get_tasks: listed } = await client.master(GetTasks)
  const all = [...listed.tasks, ...listed.unreachable_tasks, ...listed.completed_tasks]
  return all.find(({ task_id }) => task_id.value === taskId)
}
