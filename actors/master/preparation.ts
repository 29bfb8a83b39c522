/**
 * Work that a master does before it leads. Message checks are compiled on first use. For returning
 * agents that takes a quarter of a second, which is too long for a new leader: it gets messages
 * from all of them at once and must extend its lease at the same time.
 */
import { agentToMaster } from '../../protocol/agent/index.ts'
import { masterCalls } from '../../protocol/operator/index.ts'
import { schedulerCalls } from '../../protocol/scheduler/index.ts'
import type { Message } from '../../protocol/schemas/message.ts'
import { type Context, inSlices } from '../../src/runtime/index.ts'

/** By then a single master leads, and has answered the waiting calls. */
const AFTER_MS = 3000

/** Compiles all checks, one per step. */
export function prepare(cx: Context): void {
  const messages: readonly Message[] = [...agentToMaster, ...schedulerCalls, ...masterCalls]
  cx.after('prepare', AFTER_MS, () => inSlices(compile(messages), cx))
}

function* compile(messages: readonly Message[]): Generator<void, void> {
  for (const { check } of messages) {
    check(undefined)
    yield
  }
}
