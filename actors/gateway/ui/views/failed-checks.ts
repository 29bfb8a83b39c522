/** Why the health checks of a service fail, for those who may read the output of its tasks. */

import { ReadFile } from '../../../../protocol/operator/index.ts'
import { readCheckFailure } from '../../../../src/sandbox/check-failure.ts'
import { idOf } from '../../../../src/sandbox/task-files.ts'
import type { FailedCheckRow } from '../../../../src/ui/view-models/index.ts'
import type { SuspectTask } from '../../../../src/workloads/unhealthy-tasks.ts'
import { agentCaller } from '../../cluster/ask-agent.ts'
import { ignoring } from '../../http/responses.ts'
import { sandboxOf } from '../task-output.ts'
import type { Page } from './sources.ts'

export async function failedChecks(
  tasks: readonly SuspectTask[],
  page: Page,
): Promise<FailedCheckRow[]> {
  const rowsOf = async (task: SuspectTask): Promise<FailedCheckRow[]> => {
    const sandbox = await sandboxOf(task, page)
    if (sandbox === undefined) return []
    const ask = agentCaller(sandbox.agentId, page.context)
    const failure = await readCheckFailure(
      sandbox.path,
      idOf(task),
      async (read_file) => (await ask(ReadFile, { read_file })).read_file,
    ).catch(ignoring())
    if (!failure) return []
    const { problem, since, output } = failure
    return [{ task: idOf(task), killed: task.killed, problem, since: since * 1000, output }]
  }
  return (await Promise.all(tasks.map(rowsOf))).flat()
}
