/** Reads and prints why health checks fail. */
import { ReadFile } from '../../protocol/operator/index.ts'
import type { ClusterClient } from '../cluster/connection.ts'
import { ignoreRefusal } from '../cluster/refusals.ts'
import { type CheckFailure, readCheckFailure } from '../sandbox/check-failure.ts'
import { idOf, type Sandbox } from '../sandbox/task-files.ts'
import { age } from '../terminal/times.ts'
import type { SuspectTask } from '../workloads/unhealthy-tasks.ts'
import { lookForSandbox } from './sandboxes.ts'

export interface FailedCheck extends CheckFailure {
  /** The id of the main task, or of a sidecar. */
  readonly task_id: string
  readonly index: number
  /** The task was killed for it. */
  readonly killed: boolean
}

/** Undefined if its last check has passed, or the caller cannot read its files. */
export function checkFailureOf(
  client: ClusterClient,
  { agentId, path }: Sandbox,
  taskId: string,
): Promise<CheckFailure | undefined> {
  return readCheckFailure(
    path,
    taskId,
    async (read_file) => (await client.agent(agentId, ReadFile, { read_file })).read_file,
  ).catch(ignoreRefusal)
}

export async function failedChecks(
  client: ClusterClient,
  tasks: readonly SuspectTask[],
): Promise<FailedCheck[]> {
  const all = await Promise.all(
    tasks.map(async (task) => {
      const { index, killed } = task
      const sandbox = await lookForSandbox(client, task).catch(ignoreRefusal)
      const failure = sandbox && (await checkFailureOf(client, sandbox, idOf(task)))
      return failure ? [{ task_id: idOf(task), index, killed, ...failure }] : []
    }),
  )
  return all.flat()
}

/** The problem, and the lines of the output. */
export function checkFailureLines({ problem, since, output }: CheckFailure): string[] {
  return [`${problem}; first seen ${age(since * 1000)} ago`, ...output.map((line) => `  ${line}`)]
}

export function renderFailedCheck(check: FailedCheck): string {
  const title = `${check.killed ? 'Last health' : 'Health'} check of ${check.task_id}`
  return `${title}: ${checkFailureLines(check).join('\n')}\n`
}
