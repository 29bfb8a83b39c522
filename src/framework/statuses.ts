/**
 * Passes statuses of tasks and operations to the author of a framework: records them, calls the
 * callback, and acknowledges them once they were processed.
 */
import { isTerminal, type OperationStatus, type TaskStatus } from '../../protocol/v1/status.ts'
import { defined } from '../base/defined.ts'
import type { Context } from '../runtime/index.ts'
import type { TaskUpdate } from './callbacks.ts'
import type { SchedulerState } from './scheduler-state.ts'
import { askAboutTask } from './upkeep.ts'

/** The pause before a callback that has failed gets the status again. */
const REPEAT_MS = 10_000
/** Later deadlines need no timer, because missing tasks are reconciled regularly. */
const DEADLINE_MS_MAX = 3_600_000

export function takeStatus(state: SchedulerState, given: TaskStatus, cx: Context): void {
  const { driver, tasks } = state
  const status = tasks.withKnownEnd(given)
  // Its acknowledgement was lost. The author would take it for the end of the new task.
  if (tasks.isEndOfFormer(status)) {
    driver.acknowledge(status)
    return
  }
  driver.files.note(status)
  if (driver.hasRawStatuses) takeRawStatus(state, status, cx)
  else takeNews(state, status, cx)
}

function takeRawStatus(state: SchedulerState, status: TaskStatus, cx: Context): void {
  const { driver } = state
  record(state, status, cx)
  const processed = state.options.callbacks.update?.(status, driver)
  const task = status.task_id.value
  whenProcessed(processed, { task }, () => driver.acknowledge(status), cx)
}

function takeNews(state: SchedulerState, status: TaskStatus, cx: Context): void {
  const { driver, tasks, reported } = state
  const taskId = status.task_id.value
  const verdict = reported.record(status, cx.monotonic())
  if (verdict.type === 'await') tasks.awaitEnd(status, cx.monotonic())
  else record(state, status, cx)
  if (status.state === 'TASK_UNKNOWN' && !reported.isTaken(taskId)) tasks.forget(taskId)
  // The master keeps the kill for the agent's return, which a later instance could not know to do.
  const isUnwanted = verdict.type === 'kill' || reported.isGivenUp(taskId)
  if (isUnwanted && !tasks.isKilled(taskId))
    driver.kill(taskId, defined({ agentId: status.agent_id?.value }))
  // Only the master's answer makes a task lost, because the news of its return may have been lost.
  const leftMs = reported.deadlineOf(taskId) - cx.monotonic()
  if (leftMs < DEADLINE_MS_MAX)
    cx.after(`deadline ${taskId}`, Math.max(0, leftMs), () => askAboutTask(state, taskId, cx))
  if (verdict.type === 'tell') tell(state, verdict.status, cx)
  // A repetition is safe to acknowledge only when the author has processed the original.
  else if (!state.unprocessed.has(taskId)) driver.acknowledge(status)
}

function record({ tasks, driver }: SchedulerState, status: TaskStatus, cx: Context): void {
  tasks.heard(status, cx.monotonic())
  const kill = tasks.killToRepeat(status)
  if (kill !== undefined) driver.kill(status.task_id.value, kill)
}

/** Calls `update` until it has succeeded, and then acknowledges the status. */
export function tell(state: SchedulerState, status: TaskUpdate, cx: Context): void {
  const { driver, unprocessed } = state
  const task = status.task_id.value
  const count = (change: number) => {
    const sum = (unprocessed.get(task) ?? 0) + change
    if (sum === 0) unprocessed.delete(task)
    else unprocessed.set(task, sum)
  }
  const done = () => {
    count(-1)
    driver.acknowledge(status)
  }
  const repeat = () => {
    const isCurrent = isTerminal(status.state) || state.reported.states.get(task) === status.state
    if (isCurrent && !driver.ended) driver.asTurn(attempt)
    else done()
  }
  const attempt = () => {
    const processed = state.options.callbacks.update?.(status, driver)
    const later = () => cx.after(`repeat ${cx.newId()}`, REPEAT_MS, repeat)
    whenProcessed(processed, { task }, done, cx, later)
  }
  count(1)
  attempt()
}

export function takeOperationStatus(
  state: SchedulerState,
  status: OperationStatus,
  cx: Context,
): void {
  const { driver } = state
  state.operations.heard(status, cx.monotonic())
  const processed = state.options.callbacks.operation?.(status, driver)
  const operation = status.operation_id?.value
  whenProcessed(processed, { operation }, () => driver.acknowledgeOperation(status), cx)
}

/** Acknowledges the status when the callback has succeeded. */
function whenProcessed(
  processed: void | Promise<void>,
  subject: Record<string, unknown>,
  acknowledge: () => void,
  cx: Context,
  onFailure?: () => void,
): void {
  if (!(processed instanceof Promise)) {
    acknowledge()
    return
  }
  cx.job(
    () => processed,
    (outcome) => {
      if (outcome.ok) acknowledge()
      else {
        const reason = String(outcome.error)
        cx.log('error', 'failed to process a status update', { ...subject, reason })
        onFailure?.()
      }
    },
  )
}
