/** Messages from the agent to the actors of its executors. */
import { EndExecutor, SendEvent } from '../../../protocol/agent/container.ts'
import type * as api from '../../../protocol/agent/executor.ts'
import type { Context } from '../../../src/runtime/index.ts'
import { moveExecutor } from '../books.ts'
import { isLive } from '../phases.ts'
import type { AgentState, Executor } from '../state.ts'

/** Sends an event to the executor's program. */
export function event(executor: Executor, body: api.Event, cx: Context): void {
  if (executor.pid !== undefined) cx.send(executor.pid, SendEvent, { event: body })
}

/**
 * Ends an executor and its tasks. One that was never started is removed at once. Its own grace
 * period applies, unless `maxGraceMs` is shorter.
 */
export function end(state: AgentState, executor: Executor, cx: Context, maxGraceMs?: number): void {
  if (!isLive(executor)) return
  const { pid } = executor
  moveExecutor(state, executor, pid === undefined ? 'terminated' : 'terminating')
  if (pid === undefined) return
  cx.send(pid, EndExecutor, maxGraceMs === undefined ? {} : { max_grace_ms: maxGraceMs })
}
