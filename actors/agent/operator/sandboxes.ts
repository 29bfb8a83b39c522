/** Answers GET_SANDBOXES from the disk. */

import { type GetSandboxes, sandboxesListedMax } from '../../../protocol/operator/index.ts'
import type { Payload } from '../../../protocol/schemas/message.ts'
import type { Disk } from '../../../src/runtime/index.ts'
import { agentPath } from '../disk/paths.ts'
import { type AgentState, agentId } from '../state.ts'

export async function sandboxesOf(
  state: AgentState,
  { framework_ids, prefix }: Payload<typeof GetSandboxes>['get_sandboxes'],
  disk: Disk,
) {
  const root = agentPath(state.options.work_dir, agentId(state))
  const namesIn = (path: string) => disk.list(root + path).catch((): string[] => [])
  const sandboxes: Array<{ executor_id: string; path: string; created: number }> = []
  // Only names from the disk become parts of a path.
  for (const framework of (await namesIn('/frameworks')).filter((id) =>
    framework_ids.includes(id),
  )) {
    const executors = `/frameworks/${framework}/executors`
    for (const executor_id of (await namesIn(executors)).filter((id) => id.startsWith(prefix))) {
      const path = `${executors}/${executor_id}/runs/latest`
      const link = await disk.stat(root + path).catch(() => undefined)
      if (link !== undefined) sandboxes.push({ executor_id, path, created: link.mtimeMs / 1000 })
    }
  }
  return { sandboxes: sandboxes.sort((a, b) => a.created - b.created).slice(-sandboxesListedMax) }
}
