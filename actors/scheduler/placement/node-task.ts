/** The task of a document with a `module`: `meseta start` of its agent. Pure. */
import { nodeNameOf } from '../../../protocol/work/names.ts'
import { healthOf, READY_FILE } from '../../../src/workloads/module.ts'
import type { TaskDocument } from '../../../src/workloads/spec.ts'
import type { PlacedTask } from './placed.ts'

const script = `exec "\${MESETA_COMMAND:?this agent is too old to run a module: upgrade it}" start "$@"`

/** Any other task stays as it is. */
export function withNodeCommand(placed: PlacedTask): TaskDocument {
  const { group, pendingTask, taskId, template, task, part } = placed
  const { module, storage } = template
  if (module === undefined || part !== undefined) return task
  // Without storage, an instance and its replacement run at the same time.
  const name = nodeNameOf(storage === undefined ? taskId : `${group.name}-${pendingTask.index}`)
  const options = ['--name', name, '--ready-file', READY_FILE]
  return {
    ...task,
    command: ['/bin/sh', '-c', script, 'meseta', ...options, `./${module}`],
    ...(group.run === undefined && { health: healthOf(template) }),
  }
}
