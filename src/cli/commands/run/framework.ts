/** The framework that `meseta run` subscribes as. `--plan` asks what it would be offered. */
import { userInfo } from 'node:os'
import type { FrameworkInfo } from '../../../../protocol/v1/framework.ts'
import type { RunOptions } from './options.ts'

/** How long tasks survive the loss of the broker or the master while this program reconnects. */
const failoverSeconds = 15

/**
 * The name of the calling user, or their number if the system has no name for it, as in some
 * containers.
 */
export function callerName(): string {
  try {
    return userInfo().username
  } catch {
    return String(process.getuid?.())
  }
}

export function frameworkOf(
  { user, role, revocable, gpus }: Pick<RunOptions, 'user' | 'role' | 'revocable' | 'gpus'>,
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
      ...(gpus > 0 ? [{ type: 'GPU_RESOURCES' as const }] : []),
      ...(revocable ? [{ type: 'REVOCABLE_RESOURCES' as const }] : []),
    ],
  }
}
