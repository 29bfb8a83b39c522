/**
 * Passes statuses of tasks and operations to the author of a framework: records them, calls the
 * callback, and acknowledges them once they were processed.
 */
import type { OperationStatus, TaskStatus } from '../../protocol/v1/status.ts'
import type { Context } from '../runtime/index.ts'
import type { SchedulerState } from './scheduler-state.ts'

export function takeStatus(state: SchedulerState, given: TaskStatus, cx: Context): void {
  const { driver } = state
  const status = state.tasks.withKnownEnd(given)
  // Its acknowledgement was lost. The author would take it for the end of the new task.
  if (state.tasks.isEndOfFormer(status)) {
    driver.acknowledge(status)
    return
  }
  state.tasks.heard(status, cx.monotonic())
  const kill = state.tasks.killToRepeat(status)
  if (kill !== undefined) driver.kill(status.task_id.value, kill)
  const processed = state.options.callbacks.update?.(status, driver)
  const task = status.task_id.value
  whenProcessed(processed, { task }, () => driver.acknowledge(status), cx)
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

/** Acknowledges the status when the callback has succeeded. After a failure it is repeated. */
function whenProcessed(
  processed: void | Promise<void>,
  subject: Record<string, unknown>,
  acknowledge: () => void,
  cx: Context,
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
      }
    },
  )
}
