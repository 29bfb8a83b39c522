/**
 * Operations without an id that have failed. No status tells their framework, and the event ERROR
 * would end its scheduler. So the log and GET_FRAMEWORKS tell its author. GET_FRAMEWORKS also lists
 * refused launches here, because their tasks never enter the books.
 */
import { clipped } from '../../../protocol/sizes.ts'
import type { OperationType } from '../../../protocol/v1/offer.ts'
import type { Context } from '../../../src/runtime/index.ts'
import type { Framework } from './state.ts'
import { open } from './write.ts'

/** Number of failures that each framework shows. It also limits the lines logged in `LOG_WINDOW_MS`. */
const FAILURES_MAX = 10
const LOG_WINDOW_MS = 1000

export function recordFailedOperation(
  framework: Framework,
  type: OperationType,
  problem: string,
  cx: Context,
): void {
  const recent = framework.failedOperations.filter(
    ({ timeMs }) => cx.now() - timeMs < LOG_WINDOW_MS,
  )
  if (recent.length < FAILURES_MAX) {
    const fields = { framework: framework.id, operation: type, problem: clipped(problem) }
    cx.log('warn', 'an operation without an id has failed', fields)
  }
  listFailedOperation(framework, type, problem, cx)
}

/** Only lists it: for a launch, whose framework gets a status. */
export function listFailedOperation(
  framework: Framework,
  type: OperationType,
  problem: string,
  cx: Context,
): void {
  open(framework).failedOperations = [
    ...framework.failedOperations.slice(1 - FAILURES_MAX),
    { type, message: clipped(problem), timeMs: cx.now() },
  ]
}
