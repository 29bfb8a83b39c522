/**
 * Finds the files of a task from the scheduler's record of it. A master forgets ended tasks when it
 * restarts and when newer ones replace them, but their sandboxes remain on the agents.
 */

import type { AgentInfo } from '../../protocol/v1/agent.ts'
import { partTaskId } from '../../protocol/work/names.ts'
import { type FollowCall, readParts } from './sandbox-file.ts'
import { sandboxPath } from './task.ts'

/** What the scheduler of services and jobs remembers of a task. */
export interface RecordedTask {
  readonly task_id: string
  /** The oldest stored records lack it. */
  readonly agent_id?: string | undefined
  readonly hostname: string
  /** An init task or sidecar of it, in place of the main task. */
  readonly part?: string | undefined
}

export interface Sandbox {
  readonly agentId: string
  readonly path: string
}

/** What a search needs to ask the cluster. */
export interface SandboxSearch {
  /** The ids that the scheduler's framework has had, the latest first. */
  frameworks(): Promise<readonly string[]>
  agents(): Promise<readonly AgentInfo[]>
  /** Rejects with an error whose code is NOT_FOUND if the agent has no such directory. */
  list(sandbox: Sandbox): Promise<unknown>
}

/** Output without line breaks must not make a summary arbitrarily long. */
const lastBytesMax = 16 * 1024

/** Of the main task, or of its part. */
export function idOf({ task_id, part }: Pick<RecordedTask, 'task_id' | 'part'>): string {
  return part === undefined ? task_id : partTaskId(task_id, part)
}

/**
 * Undefined if the sandbox does not exist.
 * @throws what `list` rejects with, if an agent that may have the sandbox does not answer
 */
export async function searchSandbox(
  { task_id, agent_id, hostname, part }: RecordedTask,
  search: SandboxSearch,
): Promise<Sandbox | undefined> {
  const onHost = async () =>
    (await search.agents()).flatMap((each) => (each.hostname === hostname && each.id?.value) || [])
  const agents = agent_id ? [agent_id] : await onHost()
  let trouble: unknown
  for (const framework of await search.frameworks()) {
    for (const agentId of agents) {
      const path = sandboxPath({ framework_id: { value: framework }, task_id: { value: task_id } })
      const sandbox = { agentId, path }
      try {
        const listed = (await search.list(sandbox)) as Listed
        if (part === undefined && !isOfGroup(listed)) return sandbox
        const nested = { agentId, path: `${path}/tasks/${idOf({ task_id, part })}` }
        await search.list(nested)
        return nested
      } catch (error) {
        if ((error as { code?: unknown }).code !== 'NOT_FOUND') trouble ??= error
      }
    }
  }
  if (trouble !== undefined) throw trouble
  return undefined
}

/** The sandbox that encloses the sandbox of a task with init tasks or sidecars. */
export function groupSandboxOf(
  { agentId, path }: Sandbox,
  task: RecordedTask,
): Sandbox | undefined {
  const nested = `/tasks/${idOf(task)}`
  return path.endsWith(nested) ? { agentId, path: path.slice(0, -nested.length) } : undefined
}

interface Listed {
  readonly list_files?: { readonly file_infos?: ReadonlyArray<{ readonly path: string }> }
}

/** The executor of a task group writes no output. Its tasks have their own sandboxes. */
function isOfGroup(listed: Listed | undefined): boolean {
  const names = (listed?.list_files?.file_infos ?? []).map(({ path }) => path.split('/').at(-1))
  return names.includes('tasks') && !names.includes('stdout')
}

/** The last lines of a file, without their line breaks. */
export async function lastLines(call: FollowCall, path: string, count: number): Promise<string[]> {
  const { size } = await call({ path, offset: 0, length: 0 })
  const offset = Math.max(0, size - lastBytesMax)
  const parts: Uint8Array[] = []
  let length = 0
  for await (const part of readParts(call, { path, offset })) {
    parts.push(part)
    length += part.length
    if (offset + length >= size) break
  }
  const lines = Buffer.concat(parts).toString().split(/\r?\n/)
  if (lines.at(-1) === '') lines.pop()
  return lines.slice(Math.max(0, lines.length - count))
}
