/** `meseta job logs` for a service that runs once. */
import { setTimeout as pause } from 'node:timers/promises'
import { commandError } from '../../../base/command-error.ts'
import type { ClusterClient } from '../../../cluster/connection.ts'
import { tasksOfOneOff } from '../../../submit/one-off-service.ts'
import { type OutputOptions, printTask, printTasks } from '../../../submit/task-output.ts'
import type { Terminal } from '../../../terminal/terminal.ts'
import { hasIndex, withPart } from '../../options/logs.ts'

const LOOK_MS = 500

export async function printOneOff(
  client: ClusterClient,
  name: string,
  index: string | undefined,
  options: OutputOptions & { readonly all: boolean; readonly part: string },
  terminal: Terminal,
) {
  const list = async () => {
    const { tasks, isOver } = await tasksOfOneOff(client, name)
    return { tasks: tasks.map(withPart(options.part)).filter(hasIndex(index)), isOver }
  }
  const source = { client, terminal, list }
  for (; ; await pause(LOOK_MS)) {
    const first = await list()
    if (options.all) return printTasks(source, first, first.tasks, options)
    const task = first.tasks.find(hasIndex(index ?? '0'))
    if (task !== undefined) return printTask(source, task, options)
    if (!options.follow || first.isOver)
      throw commandError('NOT_FOUND', { kind: 'task', id: index ?? '0' })
  }
}
