/** The framework that `meseta run` subscribes as. `--plan` asks what it would be offered. */

import type { FrameworkInfo } from '../../../protocol/v1/framework.ts'
import { CommandError } from '../../base/command-error.ts'
import { callerName } from '../../cluster/unix-user.ts'
import type { CallError } from '../../framework/index.ts'
import type { RunOptions } from './options.ts'

/**
 * How long tasks survive the loss of the broker or the master while this program reconnects. That covers a
 * reboot of a server. If the program is killed, its tasks go on for as long.
 */
const failoverSeconds = 600

export { callerName }

export function frameworkOf(
  { user, role, revocable }: Pick<RunOptions, 'user' | 'role' | 'revocable'>,
  name: string,
): FrameworkInfo {
  return {
    name: `run ${name}`,
    user: user || callerName(),
    roles: [role],
    failover_timeout: failoverSeconds,
    checkpoint: true,
    capabilities: [
      { type: 'MULTI_ROLE' },
      { type: 'PARTITION_AWARE' },
      { type: 'RESERVATION_REFINEMENT' },
      { type: 'SHARED_RESOURCES' },
      // Without it, an agent that has GPUs would offer nothing at all.
      { type: 'GPU_RESOURCES' },
      ...(revocable ? [{ type: 'REVOCABLE_RESOURCES' as const }] : []),
    ],
  }
}

/** @param work what the framework was for, such as `run` */
export function tornDown(work: string): CommandError {
  return new CommandError(
    'FRAMEWORK_REMOVED',
    `the framework of this ${work} was torn down`,
    'Its tasks were killed. That happens after minutes without a connection, or with "meseta framework teardown".',
  )
}

/** The error that ended a command's framework, in words for its user. */
export function frameworkError({ code, message, advice }: CallError, work: string): CommandError {
  return code === 'FRAMEWORK_REMOVED' ? tornDown(work) : new CommandError(code, message, advice)
}
