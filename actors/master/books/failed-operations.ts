/**
 * Operations without an id that have failed. No status tells their framework, and the event ERROR
 * would end its scheduler. So the log and GET_FRAMEWORKS tell its author.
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
  const failure = { type, message: clipped(problem), timeMs: cx.now() }
  const recent = framework.failedOperations.filter(
    ({ timeMs }) => failure.timeMs - timeMs < LOG_WINDOW_MS,
  )
  if (recent.length < FAILURES_MAX) {
    const fields = { framework: framework.id, operation: type, problem: failure.message }
    cx.log('warn', 'an operation without an id has failed', fields)
  }
  open(framework).failedOperations = [
    ...framework.failedOperations.slice(1 - FAILURES_MAX),
    failure,
  ]
}
