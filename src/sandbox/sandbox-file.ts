/**
 * Reads a file of a sandbox from its agent. Several parts are requested at once, and the next one
 * when the reader has consumed one. Works over any transport.
 */

import { type FollowFile, followFileBytesMax as partBytes } from '../../protocol/operator/index.ts'
import type { Payload, Reply } from '../../protocol/schemas/message.ts'

/** Sends a FOLLOW_FILE to the agent. */
export type FollowCall = (
  request: Payload<typeof FollowFile>['follow_file'],
) => Promise<Reply<typeof FollowFile>['follow_file']>

export interface Reading {
  readonly path: string
  /** Default 0. */
  readonly offset?: number
  /**
   * Called at the end of the file: whether to wait for more until the task has ended. Default: no.
   */
  readonly follows?: () => boolean
  /** The task whose end is the end of the file; default: its executor. */
  readonly taskId?: string
  /** Called when the file has shrunk, before it is read again from its start. */
  readonly restarted?: () => void
  /** Called with the number of bytes that a rotation removed before they were read. */
  readonly skipped?: (bytes: number) => void
}

/** Number of parts requested at the same time. */
const aheadMax = 4
/** Maximum time that a call waits at the end of the file, ms. */
const waitMs = 2000

/**
 * The parts of a file, in order.
 * @throws what `call` rejects with. Another reading may continue where this one stopped.
 */
export async function* readParts(
  call: FollowCall,
  { path, offset = 0, follows = () => false, taskId, restarted, skipped }: Reading,
): AsyncGenerator<Uint8Array, void> {
  const task = taskId === undefined ? {} : { task_id: { value: taskId } }
  let ahead: Array<{ readonly length: number; readonly answer: ReturnType<FollowCall> }> = []
  let reached = offset
  let next = offset
  let size = 0
  let most = partBytes
  const ask = (length: number, wait_ms: number) => {
    const answer = call({ path, offset: next, length, wait_ms, ...task })
    // A request that is no longer needed may fail silently.
    answer.catch(() => undefined)
    ahead.push({ length, answer })
    next += length
  }
  for (;;) {
    while (next < size && ahead.length < aheadMax) ask(Math.min(most, size - next), 0)
    const waits = ahead.length === 0 && follows()
    if (ahead.length === 0) ask(most, waits ? waitMs : 0)
    const { length, answer } = ahead.shift()!
    const part = await answer
    const { data } = part
    size = part.size
    const gap = Math.max(0, part.offset - reached)
    if (gap > 0) skipped?.(gap)
    if (data.length > 0) yield data
    reached += gap + data.length
    if (data.length === length && gap === 0) continue
    if (data.length === 0 && size <= reached && (part.ended || !waits)) return
    // A truncated file starts anew.
    if (size < reached) {
      reached = 0
      restarted?.()
    }
    // The agent returns less at a time than was requested.
    else if (data.length > 0 && reached < size) most = data.length
    // The parts requested after this one no longer follow it.
    ahead = []
    next = reached
  }
}

/** The offset at which the last `lines` lines of a file begin. An unfinished line counts. */
export async function offsetOfLast(call: FollowCall, path: string, lines: number): Promise<number> {
  const { size, first = 0 } = await call({ path, offset: 0, length: 0 })
  if (lines === 0) return size
  let left = lines
  let most = partBytes
  for (let end = size; end > first;) {
    const start = Math.max(first, end - most)
    const { data, offset } = await call({ path, offset: start, length: end - start })
    // The file was rotated or truncated in the meantime.
    if (offset > start) return offset
    if (data.length === 0) return 0
    if (data.length < end - start) {
      most = data.length
      continue
    }
    // The line feed at the very end does not begin a line.
    for (let at = data.length - 1; at >= 0; at--) {
      if (data[at] === 10 && start + at < size - 1 && --left === 0) return start + at + 1
    }
    end = start
  }
  return first
}
