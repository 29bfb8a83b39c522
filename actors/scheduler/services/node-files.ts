/** Reads the files in which the nodes of services with a replicated state report to the scheduler. */

import { ReadFile } from '../../../protocol/operator/index.ts'
import { attempt } from '../../../src/base/attempt.ts'
import { sandboxPath } from '../../../src/sandbox/task.ts'
import { partsOf } from '../../../src/workloads/parts.ts'
import { ask } from '../core/requests.ts'
import type { Core } from '../core/state.ts'
import type { TaskRecord } from '../core/task-records.ts'
import { type Service, versionOf } from './service.ts'

const FILE_BYTES_MAX = 4096

/**
 * Calls `then` only if the agent sends the file. A task can write anything into its sandbox, so the
 * value must be checked. It is undefined if the file is not JSON.
 */
export function readNodeFile(
  { cx, driver }: Core,
  service: Service,
  task: TaskRecord,
  file: string,
  then: (value: unknown) => void,
  length = FILE_BYTES_MAX,
): void {
  const template = versionOf(service, task.version)?.template
  if (template?.state_replicas === undefined) return
  const executor = sandboxPath({
    framework_id: { value: driver.frameworkId },
    task_id: { value: task.task_id },
  })
  const sandbox = partsOf(template).length > 0 ? `${executor}/tasks/${task.task_id}` : executor
  const read_file = { path: `${sandbox}/${file}`, offset: 0, length }
  ask(cx, { agent: task.agent_id }, ReadFile, { read_file }, (answer) => {
    if (!answer?.ok) return
    then(attempt(() => JSON.parse(new TextDecoder().decode(answer.value.read_file.data))))
  })
}
