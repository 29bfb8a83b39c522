/** Reading files of a task's sandbox from its agent. */
import { posix } from 'node:path'
import { FollowFile, ReadFile } from '../../protocol/operator/index.ts'
import { CommandError } from '../base/command-error.ts'
import { type FollowCall, readParts } from '../sandbox/sandbox-file.ts'
import type { ClusterClient } from './connection.ts'

export interface FollowOptions {
  readonly client: ClusterClient
  readonly agentId: string
  readonly path: string
  /** Where to begin; default: at the start. */
  readonly offset?: number
  /** The task whose end is the end of the file; default: its executor. */
  readonly taskId?: string
  readonly write: (data: Uint8Array, offset: number) => unknown
  /**
   * Once this returns true, the rest is read and the reading ends. The agent also says when the
   * file is complete.
   */
  readonly ended: () => boolean
  /** Gets a warning for output that a rotation removed before it was read. */
  readonly warn?: (text: string) => void
}

/** Pause between two attempts while the file does not exist or the agent does not answer. */
const pauseMs = 200
/** How long to retry an agent that does not answer after the task's end. */
const retryTimeoutMs = 10_000

/**
 * Prints a file as it grows, and resolves once the task has ended and everything has been passed
 * on.
 * @throws CommandError if the rest cannot be read from the agent
 */
export async function followFile({ write, ended, warn, ...file }: FollowOptions): Promise<void> {
  const { path, taskId } = file
  const call = followCall(file)
  let { offset = 0 } = file
  let troubleMs: number | undefined
  let hasWarned = false
  const name = posix.basename(path)
  const skipped = (bytes: number) => {
    offset += bytes
    warn?.(
      `warning: ${bytes} bytes of ${name} are missing here, because the agent rotated them away; --output-max or output_max keeps more`,
    )
  }
  // A task that an agent of release 0.3 started leaves no note of its rotations. Checked at the end
  // too, because a new file may outgrow the offset between two reads.
  const checkRotation = async () => {
    if (warn === undefined || hasWarned) return
    const look = (path: string) => call({ path, offset: 0, length: 0 }).catch(() => undefined)
    if ((await look(`${path}.1`)) === undefined) return
    if ((await look(path))?.first !== undefined || hasWarned) return
    hasWarned = true
    warn(
      `warning: output may have been skipped, because the agent rotated ${name} (--task-output-max); the sandbox has the previous part in ${name}.1`,
    )
  }
  const restarted = () => {
    offset = 0
    void checkRotation()
  }
  for (;;) {
    // Checked before the file is read, so that output written in between is read now.
    const last = ended()
    try {
      const reading = {
        path,
        offset,
        restarted,
        skipped,
        follows: () => !ended(),
        ...(taskId && { taskId }),
      }
      for await (const data of readParts(call, reading)) {
        await write(data, offset)
        offset += data.length
        troubleMs = undefined
      }
      return await checkRotation()
    } catch (error) {
      if (!(error instanceof CommandError) || error.code === 'DENIED') throw error
      // The task has not started, or its sandbox is gone.
      if (error.code === 'NOT_FOUND') {
        if (last) return
      } else {
        troubleMs ??= performance.now()
        if (last && performance.now() - troubleMs > retryTimeoutMs) throw error
      }
    }
    await new Promise((resolve) => setTimeout(resolve, pauseMs))
  }
}

/** Requests parts of files from an agent; an older agent is asked in the way that it knows. */
export function followCall({
  client,
  agentId,
}: Pick<FollowOptions, 'client' | 'agentId'>): FollowCall {
  let isOld = false
  const readFile: FollowCall = async ({ path, offset, length, wait_ms = 0 }) => {
    const read_file = { path, offset, ...(length !== undefined && { length }) }
    const { read_file: part } = await client.agent(agentId, ReadFile, { read_file })
    if (part.data.length === 0 && wait_ms > 0)
      await new Promise((resolve) => setTimeout(resolve, pauseMs))
    return { ...part, offset, ended: false }
  }
  return async (request) => {
    if (isOld) return readFile(request)
    try {
      const follow_file = { ...request, across_rotations: true }
      return (await client.agent(agentId, FollowFile, { follow_file })).follow_file
    } catch (error) {
      if (!(error instanceof CommandError) || error.code !== 'INVALID_MESSAGE') throw error
      isOld = true
      return readFile(request)
    }
  }
}
