/**
 * The orderly end of the agent's process. By default tasks continue, and are recovered at the next
 * start. With `kill_tasks_on_stop`, or if the host shuts down, they end first. The agent then accepts no new ones, and waits
 * until the schedulers have acknowledged all ends, or until there has been no acknowledgement for a
 * while. Undelivered statuses are on disk, and are sent after the next start.
 */
import type { Context, ExitReason } from '../../../src/runtime/index.ts'
import { closeStore } from '../meter/index.ts'
import { endAllLaunched, isAnyAlive } from '../operator/launched/lifecycle.ts'
import type { AgentOptions } from '../options.ts'
import { isLive } from '../phases.ts'
import { type AgentState, executorsOf } from '../state.ts'
import { shutDownExecutor } from '../tasks/kill.ts'
import { end } from '../tasks/orders.ts'
import { isHostShuttingDown } from './host-shutdown.ts'

/** How long to wait for one more acknowledgement after all tasks have ended, ms. */
const lastAcknowledgementMs = 2000
/** Time for all that does not wait for a task: the last acknowledgements, and closing the store, ms. */
const closingMs = 10_000

/** Maximum time for an agent to stop, ms. */
export function stopMs(options: AgentOptions): number {
  return options.stop_grace_max_ms + closingMs
}

/** The node goes down. */
export function stop(state: AgentState, cx: Context): void {
  // It is already ending because its master told it to leave.
  if (state.phase === 'TERMINATING') return
  giveUpLater(cx)
  if (state.options.kill_tasks_on_stop) {
    beginEnding(state, cx)
    return
  }
  cx.job(
    () => isHostShuttingDown(cx.ports),
    (outcome) => {
      if (state.phase === 'TERMINATING' || state.stop !== undefined) return
      if (!outcome.ok || !outcome.value) return close(state, cx)
      cx.log('info', 'the host is shutting down: stopping its tasks')
      beginEnding(state, cx)
    },
  )
}

/** A recovery or a disk that hangs must not hold up the stop for as long as a task may. */
function giveUpLater(cx: Context): void {
  cx.after('give up', closingMs, () => cx.stop())
}

function beginEnding(state: AgentState, cx: Context): void {
  state.stop = 'ENDING'
  // Before recovery has finished it is not known what must end.
  if (state.phase !== 'RECOVERING') cx.raise({ type: 'END_TASKS' })
}

/** Each task has its own grace period, limited by the agent's. */
export function endTasks(state: AgentState, cx: Context): void {
  cx.cancel('give up')
  const mostMs = state.options.stop_grace_max_ms
  for (const { executors, terminating } of [...state.frameworks.values()]) {
    for (const executor of [...executors.values()]) {
      if (!terminating) shutDownExecutor(state, executor, cx, mostMs)
      else if (executor.pid !== undefined) end(state, executor, cx, mostMs)
    }
  }
  endAllLaunched(state, cx)
  state.moved = true
}

/** A leaving agent ends when nothing is left, or when no more acknowledgements arrive. */
export function endStop(state: AgentState, cx: Context): void {
  if (state.phase === 'TERMINATING') {
    if (executorsOf(state).length > 0 || state.stop === 'CLOSING') return
    state.stop = 'CLOSING'
    cx.job(
      () => closeStore(state),
      () => cx.raise({ type: 'GONE' }),
    )
  } else if (state.stop === 'ENDING' || state.stop === 'REPORTING') {
    if (isAnyAlive(state) || executorsOf(state).some(isLive)) return
    if (state.stop === 'ENDING') giveUpLater(cx)
    state.stop = 'REPORTING'
    if (state.frameworks.size === 0) close(state, cx)
    else cx.after('farewell', lastAcknowledgementMs, () => close(state, cx))
  }
}

/** The store comes first: anything not written by then does not count. */
export function close(state: AgentState, cx: Context, reason?: ExitReason): void {
  state.stop = 'CLOSING'
  cx.cancel('farewell')
  cx.job(
    () => closeStore(state),
    () => cx.stop(undefined, reason),
  )
}
