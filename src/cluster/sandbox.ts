/** Reading files of a task's sandbox from its agent. */
import { posix } from 'node:path'
import { FollowFile } from '../../protocol/operator/index.ts'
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
  const name = posix.basename(path)
  const skipped = (bytes: number) => {
    offset += bytes
    warn?.(
      `warning: ${bytes} bytes of ${name} are missing here, because the agent rotated them away; --output-max or output_max keeps more`,
    )
  }
  const restarted = () => {
    offset = 0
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
      return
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

/** Requests parts of files from an agent. */
export function followCall({
  client,
  agentId,
}: Pick<FollowOptions, 'client' | 'agentId'>): FollowCall {
  return async (request) => {
    const follow_file = { ...request, across_rotations: true }
    return (await client.agent(agentId, FollowFile, { follow_file })).follow_file
  }
}
