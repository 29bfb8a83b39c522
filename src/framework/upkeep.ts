/**
 * Periodic work of a subscribed scheduler: checks that the master is alive, and reconciles tasks
 * and operations whose updates may be lost.
 */

import { backoff } from '../base/time.ts'
import type { Context } from '../runtime/index.ts'
import type { SchedulerState } from './scheduler-state.ts'

export const RECONCILE_FIRST_MS = 1000
const RECONCILE_MAX_MS = 60_000
const GATHER_MS = 10
/** Maximum number of tasks in one call, at about 100 bytes each of a broker's 1 MiB. */
const RECONCILE_PART = 1000
/** Number of missing heartbeats after which the master is considered lost. */
const HEARTBEATS_MISSED = 3

export function startUpkeep(state: SchedulerState, cx: Context): void {
  watchHeartbeat(state, cx)
  state.driver.repeatRequest()
  askAboutAll(state, cx)
  state.oldTasks?.ask()
  const { silenceMs = 15_000 } = state.options
  const look = () => {
    state.tasks.markSilentUnreconciled(cx.monotonic(), silenceMs)
    if (!state.driver.hasRawStatuses) state.tasks.markKilledUnreconciled()
    state.operations.markSilentUnreconciled(cx.monotonic(), silenceMs)
    if (state.tasks.unreconciled().length + state.operations.unreconciled().length > 0)
      reconcile(state, cx)
    cx.after('silence', silenceMs, look)
  }
  cx.after('silence', silenceMs, look)
}

function askAboutAll(state: SchedulerState, cx: Context): void {
  state.tasks.markAllUnreconciled()
  state.operations.markAllUnreconciled()
  state.reconcileMs = RECONCILE_FIRST_MS
  reconcile(state, cx)
  const { reconcileEveryMs = 900_000 } = state.options
  cx.after('ask about all', reconcileEveryMs, () => askAboutAll(state, cx))
}

/** Questions that become due together share a call. The next subscription asks anyway. */
export function askAboutTask(state: SchedulerState, taskId: string, cx: Context): void {
  if (state.driver.streamId === undefined) return
  state.tasks.markUnreconciled(taskId)
  state.reconcileMs = RECONCILE_FIRST_MS
  cx.after('reconcile', GATHER_MS, () => reconcile(state, cx))
}

/**
 * A new master does not know the tasks of an agent that has not returned. When it gives up on that
 * agent, it answers the open questions about them, whose pauses have grown long by then.
 * No master reports the loss of a task that had ended, even if its final status is lost with the agent.
 */
export function askAboutAgent(state: SchedulerState, agentId: string, cx: Context): void {
  const hasSilentTasks = state.tasks.markAgentUnreconciled(agentId)
  if (!hasSilentTasks && state.reconcileMs === RECONCILE_FIRST_MS) return
  state.reconcileMs = RECONCILE_FIRST_MS
  cx.after('reconcile', 0, () => reconcile(state, cx))
}

export function watchHeartbeat(state: SchedulerState, cx: Context): void {
  state.heardMs = cx.monotonic()
  awaitSilence(state, cx)
}

/** Events only note their time, which is much cheaper than setting the timer again. */
function awaitSilence(state: SchedulerState, cx: Context): void {
  const { heardMs, heartbeatMs } = state
  const leftMs = heardMs + HEARTBEATS_MISSED * heartbeatMs - cx.monotonic()
  cx.after('heartbeat', Math.max(0, leftMs), () => {
    if (state.heardMs > heardMs) awaitSilence(state, cx)
    else cx.raise({ type: 'LOST', reason: 'the master is silent' })
  })
}

/** Repeats its questions with growing pauses until all are answered. */
function reconcile(state: SchedulerState, cx: Context): void {
  const tasks = state.tasks.unreconciled()
  const operations = state.operations.unreconciled()
  if (tasks.length + operations.length === 0) {
    state.reconcileMs = RECONCILE_FIRST_MS
    return
  }
  const framework_id = { value: state.frameworkId }
  // In this turn. In a later one, the acknowledgement of a task's end could overtake the question,
  // and the master would answer TASK_GONE for a task that has finished.
  state.driver.asTurn(() => {
    for (const part of parts(tasks)) state.driver.askAbout(part)
    for (const part of parts(operations)) {
      const reconcile_operations = { operations: part }
      state.driver.call({ type: 'RECONCILE_OPERATIONS', framework_id, reconcile_operations })
    }
  })
  cx.after('reconcile', state.reconcileMs, () => reconcile(state, cx))
  state.reconcileMs = backoff(state.reconcileMs, RECONCILE_MAX_MS)
}

/** A single message might be too large. */
function parts<T>(all: readonly T[]): T[][] {
  const count = Math.ceil(all.length / RECONCILE_PART)
  return Array.from({ length: count }, (_, index) =>
    all.slice(index * RECONCILE_PART, (index + 1) * RECONCILE_PART),
  )
}
